/**
 * TLS without the stream machinery of Node.js: epoll and Node's own OpenSSL, called through `node:ffi`.
 * Node.js still listens, connects and closes sockets. OpenSSL does all cryptography and verification.
 *
 * Start with `ssl-socket.ts`.
 */
import { builtinModules } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import type { Credentials } from '../credentials.ts';
import type { TlsStack } from '../tls-stack.ts';

/** The stack, or the reason why this process cannot use it. */
export async function loadFfiStack(credentials: Credentials): Promise<TlsStack | string> {
  const isKnown = process.platform === 'linux' && ['x64', 'arm64'].includes(process.arch);
  if (!isKnown) return 'it needs Linux on x86-64 or ARM64';
  if (!isMainThread) return 'it needs the main thread';
  if (!builtinModules.includes('node:ffi')) return `Node.js ${process.version} has no node:ffi`;
  try {
    return (await import('./stack.ts')).ffiStack(credentials);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
