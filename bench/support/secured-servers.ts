/** The built package and its peers, each with a plaintext port and a TLS port, on the servers' core. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { Redis } from 'ioredis';
import { installed, setup as buildPackage } from '../../scripts/test-program.ts';
import { createCertificate } from '../../src/cli/tls/certificate-directory.ts';
import { freePort } from '../../test/harness/redis-server.ts';
import { type Contender, MEMORY, packageOf, startNodeOf, startPinned } from './redis-servers.ts';

export interface SecuredServer extends Contender {
  /** The TLS port, and the options that redis-benchmark needs for it. */
  readonly tls: { readonly port: number; readonly options: readonly string[] };
  /** Removes all keys. */
  flush(): Promise<void>;
}

/**
 * @param programs servers that take the settings of Redis
 * @param checkout another checkout of cachectl, with its dependencies installed
 * @returns ours first
 */
export async function startSecured(
  programs: readonly string[],
  checkout: string | undefined,
): Promise<AsyncDisposable & { readonly servers: readonly SecuredServer[] }> {
  await buildPackage();
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-bench-'));
  const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((name) =>
    join(directory, name),
  );
  const servers: SecuredServer[] = [];
  const add = async (start: (tlsPort: number) => Promise<Contender>): Promise<void> => {
    const port = await freePort();
    const server = await start(port);
    const tls = { port, options: ['--tls', '--cacert', ca] };
    servers.push({ ...server, tls, flush: () => flush(server.port) });
  };
  const addNode = (folder: string, name: string): Promise<void> =>
    add((port) =>
      startNodeOf(
        folder,
        name,
        ...['--tls-listen', `127.0.0.1:${port}`],
        ...['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca],
      ),
    );
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const hosts = ['127.0.0.1'];
    await createCertificate({ name: 'cluster', hosts, days: 1, isOfClient: false, directory });
    await addNode(installed, 'cachectl');
    if (checkout !== undefined)
      await addNode(await packageOf(checkout), basename(resolve(checkout)));
    for (const program of programs) {
      await add((tlsPort) =>
        startPinned('redis', (port) => [
          ...[program, '--port', `${port}`, '--tls-port', `${tlsPort}`, '--bind', '127.0.0.1'],
          ...['--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', ca],
          ...['--tls-auth-clients', 'no', '--save', '', '--appendonly', 'no'],
          ...['--maxmemory', MEMORY],
        ]),
      );
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { servers, [Symbol.asyncDispose]: stop };
}

async function flush(port: number): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  try {
    await client.flushall();
  } finally {
    client.disconnect();
  }
}
