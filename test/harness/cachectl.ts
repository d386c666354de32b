/** The real command, started as a process. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { installed, setup } from '../../scripts/test-program.ts';

export const cachectlBin = join(installed, 'bin', 'cachectl.js');
await setup();

export interface Started extends AsyncDisposable {
  readonly process: ChildProcess;
  /** Resolves with the first line on stdout that matches; rejects where the process ends before. */
  line(pattern: RegExp): Promise<RegExpExecArray>;
  /** Resolves when the process has ended. */
  ended(): Promise<{ exit: number | null; out: string; words: string }>;
}

const passedOn = () =>
  Object.fromEntries(['PATH', 'HOME', 'XDG_STATE_HOME'].map((name) => [name, process.env[name]]));

export function startCachectl(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Started {
  const child = spawn(process.execPath, [cachectlBin, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...passedOn(), ...environment },
  });
  let out = '';
  let words = '';
  child.stdout.on('data', (chunk) => (out += String(chunk)));
  child.stderr.on('data', (chunk) => (words += String(chunk)));
  const closed = once(child, 'close');
  const ended = async () => {
    await closed;
    return { exit: child.exitCode, out, words };
  };
  let isClosed = false;
  void closed.then(() => (isClosed = true));
  /** Up to where lines have been looked at. */
  let read = 0;
  const line = async (pattern: RegExp): Promise<RegExpExecArray> => {
    for (;;) {
      for (let end = out.indexOf('\n', read); end !== -1; end = out.indexOf('\n', read)) {
        const match = pattern.exec(out.slice(read, end));
        read = end + 1;
        if (match !== null) return match;
      }
      if (isClosed) throw new Error(`no line on stdout matches ${String(pattern)}:\n${words}`);
      await Promise.race([closed, once(child.stdout, 'data')]);
    }
  };
  const dispose = async () => {
    child.kill('SIGKILL');
    await closed;
  };
  return { process: child, line, ended, [Symbol.asyncDispose]: dispose };
}

/** Sends bytes to a port of 127.0.0.1 and gives what comes back, up to a length or to what matches. */
export async function exchange(port: number, bytes: string, end: number | RegExp): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(bytes);
  let reply = '';
  for await (const chunk of socket) {
    reply += String(chunk);
    if (typeof end === 'number' ? reply.length >= end : end.test(reply)) break;
  }
  return reply;
}
