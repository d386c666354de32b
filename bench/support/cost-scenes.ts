/** The cases of `costs.ts` with very many keys or channels, and with a second client. */
import { setTimeout as sleep } from 'node:timers/promises';
import { replyText } from '../../src/base/resp/index.ts';
import {
  manyKeysCases,
  manyKeysOf,
  smallValueRequests,
  type Words,
} from '../../test/conformance/costs.ts';
import type { CostClient } from './cost-cluster.ts';

export interface Scene {
  readonly title: string;
  /** Run first, and not measured. */
  readonly setup: () => Iterable<Words>;
  /** Returns the last error, or an empty string. `other` is a new client of the same tenant. */
  readonly run: (client: CostClient, other: CostClient) => Promise<string>;
}

const LIBRARY_BYTES = 2_000_000;
const POLL_MS = 20;
const POLLS_MAX = 1500;

async function untilInfo(client: CostClient, section: string, line: RegExp): Promise<void> {
  for (let polls = 0; polls < POLLS_MAX; polls++) {
    if (line.test(replyText((await client.ask(['INFO', section]))[0]) ?? '')) return;
    await sleep(POLL_MS);
  }
  throw new Error(`INFO ${section} never matched ${line}`);
}

/** One client blocks, and another then sends `writes`, the last of which wakes it. */
const waking =
  (blocking: () => Words, writes: () => Words[]): Scene['run'] =>
  async (client, other) => {
    const woken = other.send([blocking()]);
    await untilInfo(client, 'clients', /total_blocking_keys:[1-9]/);
    return (await client.send(writes())) || woken;
  };

/** @param last the command that ends the subscriptions; without one, the client disconnects */
const subscribing =
  (command: string, names: readonly string[], last?: string): Scene['run'] =>
  async (client, other) => {
    await other.skipReplies([command, ...names], names.length);
    if (last !== undefined) await other.skipReplies([last], names.length);
    other[Symbol.dispose]();
    await untilInfo(client, 'stats', /pubsub_channels:0\s+pubsub_patterns:0/);
    return '';
  };

/** Existing keys are a fifth of `size`, and channels or keys with values to write are half. */
export function scenes(size: number): Scene[] {
  const all = manyKeysOf(size);
  const [fifth, half] = [all.slice(0, size / 5), all.slice(0, size / 2)];
  const empty = (): Words[] => [['FLUSHALL']];
  const streams = (): Iterable<Words> => smallValueRequests('stream', fifth);
  const readGroup = ['XREADGROUP', 'GROUP', 'group', 'consumer'];
  const allOf = (id: string): string[] => ['STREAMS', ...fifth, ...fifth.map(() => id)];
  const add = ['XADD', fifth[0], '*', 'a', '1'];
  const drained = (): Words[] => [...streams(), [...readGroup, ...allOf('>')]];
  const library = `#!lua name=large\nlocal function f(a) ${'a=a+1 '.repeat(LIBRARY_BYTES / 6)} end
    redis.register_function('large', f)`;
  return [
    ...manyKeysCases(fifth).map(({ title, type, words }): Scene => ({
      title,
      setup: () => smallValueRequests(type, fifth),
      run: async (client) => client.send([words()]),
    })),
    {
      title: 'blpop, missing keys, woken after an mset of half of them',
      setup: empty,
      run: waking(
        () => ['BLPOP', ...all, '0'],
        () => [
          ['MSET', ...half.flatMap((key) => [key, '1'])],
          ['RPUSH', all[size - 1], 'a'],
        ],
      ),
    },
    {
      title: 'xread, existing keys, woken',
      setup: streams,
      run: waking(
        () => ['XREAD', 'BLOCK', '0', ...allOf('$')],
        () => [add],
      ),
    },
    {
      title: 'xreadgroup, existing keys, woken',
      setup: drained,
      run: waking(
        () => [...readGroup, 'BLOCK', '0', ...allOf('>')],
        () => [add],
      ),
    },
    {
      title: 'xreadgroup, existing keys, woken by a script that adds to all',
      setup: drained,
      run: waking(
        () => [...readGroup, 'BLOCK', '0', ...allOf('>')],
        () => [
          [
            ...['EVAL', "for _, key in ipairs(KEYS) do redis.call('XADD', key, '*', 'a', 1) end"],
            ...[`${fifth.length}`, ...fifth],
          ],
        ],
      ),
    },
    { title: 'subscribe, then disconnect', setup: empty, run: subscribing('SUBSCRIBE', half) },
    {
      title: 'psubscribe, then punsubscribe',
      setup: empty,
      run: subscribing('PSUBSCRIBE', half, 'PUNSUBSCRIBE'),
    },
    {
      title: 'function load, 2 MB',
      setup: empty,
      run: async (client) => client.send([['FUNCTION', 'LOAD', 'REPLACE', library]]),
    },
  ];
}
