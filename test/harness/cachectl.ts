/** Runs the real CLI as a process. Every wait has a timeout, which prints the process's output. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { installed, setup } from '../../scripts/test-program.ts';
import { EFFORT } from './effort.ts';
import { stateReporters, withDeadline } from './until.ts';

export const cachectlBin = join(installed, 'bin', 'cachectl.js');
await setup();

/** Just below the test timeout. Benchmark commands take longer. */
const TIMEOUT_MS = process.env['VITEST'] === undefined ? 3_600_000 : 280_000 * EFFORT;
const INHERITED = ['PATH', 'HOME', 'XDG_STATE_HOME', 'NODE_COMPILE_CACHE', 'CACHECTL_JIT_WARM_UP'];
const TAIL_LENGTH = 1000;

export interface Ran {
  readonly exit: number | null;
  /** Standard output. */
  readonly out: string;
  readonly stderr: string;
  /** Standard output followed by standard error. */
  readonly output: string;
  /** Standard output, not decoded. */
  readonly bytes: Buffer;
}

export interface Started extends AsyncDisposable {
  readonly process: ChildProcess;
  /** Standard error so far. */
  readonly log: string;
  /** The next line on standard output that matches. Rejects if the process exits first. */
  line(pattern: RegExp): Promise<RegExpExecArray>;
  ended(): Promise<Ran>;
}

export interface StartedNode extends Started {
  readonly port: number;
  /** `host:port` */
  readonly address: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

interface Options {
  readonly cwd?: string | undefined;
  /** The path of the command. Default: this build's. */
  readonly program?: string;
  /** Standard input. Default: empty. */
  readonly input?: string | Uint8Array;
}

/** Runs a command to completion, without a terminal. */
export async function cachectl(
  args: readonly string[],
  environment: Environment = {},
  options: Options = {},
): Promise<Ran> {
  await using command = startCachectl(args, environment, options);
  return await command.ended();
}

/** Disposing it kills the process. */
export function startCachectl(
  args: readonly string[],
  environment: Environment = {},
  { cwd, program = cachectlBin, input }: Options = {},
): Started {
  const inherited = Object.fromEntries(INHERITED.map((name) => [name, process.env[name]]));
  const child = spawn(process.execPath, [program, ...args], {
    cwd,
    env: { ...inherited, ...environment },
  });
  // A command may exit without reading its input.
  child.stdin.on('error', () => {}).end(input);
  const chunks: Buffer[] = [];
  const decoder = new StringDecoder();
  let out = '';
  let message = '';
  child.stdout.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    out += decoder.write(chunk);
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (message += chunk));
  const report = () =>
    `$ cachectl ${args.join(' ')}\n${out.slice(-TAIL_LENGTH)}${message.slice(-TAIL_LENGTH)}`;
  stateReporters.add(report);
  let isClosed = false;
  const closed = once(child, 'close').finally(() => {
    isClosed = true;
    stateReporters.delete(report);
  });
  /** The start of the first line that has not been examined. */
  let read = 0;
  const line = async (pattern: RegExp): Promise<RegExpExecArray> => {
    for (;;) {
      for (let end = out.indexOf('\n', read); end !== -1; end = out.indexOf('\n', read)) {
        const match = pattern.exec(out.slice(read, end));
        read = end + 1;
        if (match !== null) return match;
      }
      if (isClosed) throw new Error(`no line on stdout matches ${String(pattern)}:\n${message}`);
      await Promise.race([closed, once(child.stdout, 'data')]);
    }
  };
  return {
    process: child,
    get log() {
      return message;
    },
    line: async (pattern) => withDeadline(`a line matches ${pattern}`, line(pattern), TIMEOUT_MS),
    async ended() {
      await withDeadline(`cachectl ${args.join(' ')} exits`, closed, TIMEOUT_MS);
      return {
        exit: child.exitCode,
        out,
        stderr: message,
        output: out + message,
        bytes: Buffer.concat(chunks),
      };
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}

/** Starts a standalone node on a free port, and waits until it serves. */
export async function startNode(...flags: readonly string[]): Promise<StartedNode> {
  const node = startCachectl(['node', 'start', '--listen', '127.0.0.1:0', ...flags]);
  const [, address, port] = await node.line(/ serves (127\.0\.0\.1:(\d+))/);
  return Object.assign(node, { address, port: Number(port) });
}

/** Sends bytes to a port of 127.0.0.1, and reads the reply up to a length or a regex match. */
export async function exchange(port: number, bytes: string, end: number | RegExp): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  let reply = '';
  socket.setTimeout(TIMEOUT_MS, () => socket.destroy(new Error(`the reply ends after '${reply}'`)));
  socket.write(bytes);
  for await (const chunk of socket) {
    reply += String(chunk);
    if (typeof end === 'number' ? reply.length >= end : end.test(reply)) break;
  }
  return reply;
}
