/**
 * The options, shared by several benchmarks, that select the servers to compare with:
 *
 *     --server PATH             the program of another server that takes Redis' settings, such as a
 *                               Valkey that you have built. May be given several times. Without it:
 *                               `redis-server`
 *     --io-threads N            starts each of them a second time, with so many I/O threads
 *     --against-checkout PATH   another checkout of cachectl, with its dependencies installed; it is built
 *
 * All run in turn on the servers' core. I/O threads may use all cores but the client's. With two
 * cores that is the same core, so only their CPU time is meaningful.
 */
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { median } from '../../src/tools/load/index.ts';
import {
  CLIENT_CORE,
  type Contender,
  MEMORY,
  fill,
  packageOf,
  startNode,
  startNodeOf,
  startPinned,
} from './redis-servers.ts';
import { rangeText } from './rounds.ts';

export const peerOptions = {
  server: { type: 'string', multiple: true },
  'io-threads': { type: 'string' },
  'against-checkout': { type: 'string' },
} as const;

export interface PeerFlags {
  readonly server?: readonly string[] | undefined;
  readonly 'io-threads'?: string | undefined;
  readonly 'against-checkout'?: string | undefined;
}

/** Starts all servers, ours first, with the same keys. */
export async function startAll(
  flags: PeerFlags,
  keyCount: number,
  valueBytes: number,
): Promise<readonly Contender[]> {
  const { 'io-threads': threads, 'against-checkout': checkout } = flags;
  const contenders = [await startNode('cachectl')];
  try {
    if (checkout !== undefined) {
      const { folder, name } = await builtCheckout(checkout);
      contenders.push(await startNodeOf(folder, name));
    }
    for (const program of flags.server ?? ['redis-server']) {
      contenders.push(await startServer(program));
      if (threads !== undefined) contenders.push(await startServer(program, threads));
    }
    for (const { port } of contenders) await fill(port, keyCount, valueBytes);
    return contenders;
  } catch (error) {
    await stopAll(contenders);
    throw error;
  }
}

export async function stopAll(contenders: readonly Contender[]): Promise<void> {
  await Promise.all(contenders.map((contender) => contender.stop()));
}

/** Rotates the order in each round, so that a slow period affects all alike. */
export function inTurn<Item>(items: readonly Item[], round: number): readonly Item[] {
  const first = round % items.length;
  return [...items.slice(first), ...items.slice(0, first)];
}

/**
 * Our median as a ratio to the best median of the others, with the range of the rounds' ratios.
 *
 * @param scores by server and round, ours first
 * @param best picks the best of several scores
 */
export function ratioToBest(
  [ours, ...others]: ReadonlyArray<readonly number[]>,
  best = Math.max,
): { readonly ratio: number; readonly each: readonly number[]; readonly text: string } {
  const medians = others.map((rounds) => median(rounds));
  const peer = others[medians.indexOf(best(...medians))];
  const ratio = median(ours) / median(peer);
  const each = ours.map((score, round) => score / peer[round]);
  return { ratio, each, text: `${ratio.toFixed(2)} ${rangeText(each)}` };
}

async function startServer(program: string, ioThreads?: string): Promise<Contender> {
  const cores = Array.from({ length: availableParallelism() }, (_, core) => core);
  const threads =
    ioThreads === undefined
      ? undefined
      : {
          flags: ['--io-threads', ioThreads, '--io-threads-do-reads', 'yes'],
          cores: cores.filter((core) => core !== CLIENT_CORE),
        };
  const contender = await startPinned(
    'redis',
    (port) => [
      program,
      ...['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no'],
      ...['--maxmemory', MEMORY, ...(threads?.flags ?? [])],
    ],
    threads?.cores,
  );
  const suffix = ioThreads === undefined ? '' : `, ${ioThreads} I/O threads`;
  return { ...contender, name: `${contender.name}${suffix}` };
}

/** Builds another checkout, and returns its package's folder and its name in a table. */
export async function builtCheckout(path: string): Promise<Record<'folder' | 'name', string>> {
  const revision = execFileSync('git', ['-C', path, 'rev-parse', '--short', 'HEAD']);
  return { folder: await packageOf(resolve(path)), name: `cachectl ${String(revision).trim()}` };
}
