/** One round of redis-benchmark against one server, and the server's CPU time for it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { readCpuTime } from '../../src/tools/load/index.ts';
import { CLIENT_CORE } from './redis-servers.ts';

const ARGUMENT_BYTES_MAX = 1000;

export type Command = 'GET' | 'SET';

export interface Load {
  /** A test that redis-benchmark has built in, or a whole request. */
  readonly command: Command | readonly string[];
  readonly pipeline: number;
  readonly connections: number;
  readonly valueBytes: number;
  readonly keyCount: number;
  readonly requests: number;
  /** Further options of redis-benchmark. */
  readonly options?: readonly string[];
}

export interface Sample {
  readonly operationsPerSecond: number;
  /** The server's user CPU time per operation. */
  readonly userUs: number;
  /** The same, in the kernel. */
  readonly systemUs: number;
}

export async function measure(
  server: { readonly port: number; readonly pid: number },
  load: Load,
): Promise<Sample> {
  const requests = Math.ceil(load.requests / load.pipeline) * load.pipeline;
  const before = readCpuTime(server.pid);
  const output = await redisBenchmark(server.port, { ...load, requests });
  const after = readCpuTime(server.pid);
  if (before === undefined || after === undefined) {
    throw new Error(`the server on port ${server.port} (process ${server.pid}) has ended`);
  }
  return {
    operationsPerSecond: operationsPerSecond(output),
    userUs: ((after.userMs - before.userMs) * 1000) / requests,
    systemUs: ((after.systemMs - before.systemMs) * 1000) / requests,
  };
}

async function redisBenchmark(port: number, load: Load): Promise<string> {
  const flags: ReadonlyArray<readonly [string, string | number]> = [
    ['-h', '127.0.0.1'],
    ['-p', port],
    ['-c', load.connections],
    ['-P', load.pipeline],
    ['-d', load.valueBytes],
    ['-r', load.keyCount],
    ['-n', load.requests],
  ];
  const { asked, input } = askedBy(load);
  const options = [...flags.flat().map(String), ...(load.options ?? []), '--csv', ...asked];
  const child = spawn('taskset', ['-c', `${CLIENT_CORE}`, 'redis-benchmark', ...options]);
  // If it fails before reading its input, the exit code reports that.
  child.stdin.on('error', () => {}).end(input);
  const [output, message] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  if (child.exitCode !== 0) throw new Error(`redis-benchmark failed on port ${port}: ${message}`);
  return output;
}

/** A long last argument is passed on standard input. */
function askedBy({ command }: Load): { asked: readonly string[]; input?: string } {
  if (typeof command === 'string') return { asked: ['-t', command.toLowerCase()] };
  const input = command.at(-1) ?? '';
  if (input.length <= ARGUMENT_BYTES_MAX) return { asked: command };
  return { asked: ['-x', ...command.slice(0, -1)], input };
}

/** The last line is `"GET","123456.78",...`: the request, its rate and six latencies. */
function operationsPerSecond(csv: string): number {
  const field = csv.trim().split('","').at(-7);
  // Infinite for a run of less than a millisecond.
  const rate = field === 'inf' ? Infinity : Number(field);
  if (!(rate > 0)) throw new Error(`redis-benchmark gave no rate: ${csv}`);
  return rate;
}
