/** How long a flood keeps the node from its sockets. Here every clock read takes time. */
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { BusyNotice } from '../cluster/busy-notice.ts';
import { tenantOf } from '../cluster/test-support.ts';

/** A command reads the clock twice. */
const TICK_US = 2;
const COMMAND_US = 2 * TICK_US;
const floodOf = (...request: string[]): string[][] => Array.from({ length: 3000 }, () => request);
const FLOOD = floodOf('GET', 'none');

/** The most requests of a flood that are read before any of them is answered. */
function longestTurn(
  world: NodeWorld,
  flood: readonly string[][],
  eachMs = (): void => {},
): number {
  const { turn, stats } = world.cacheNode;
  const park = turn.park.bind(turn);
  const first = stats.commands;
  let [longest, before] = [0, first];
  using _ = vi.spyOn(turn, 'park').mockImplementation((output) => {
    longest = Math.max(longest, stats.commands - before);
    before = stats.commands;
    park(output);
  });
  world.send(...flood);
  for (let ms = 0; ms < 100; ms++) {
    eachMs();
    world.run(1);
  }
  expect(stats.commands - first).toBeGreaterThanOrEqual(flood.length);
  return longest;
}

/** A node on which a second tenant has just sent a request. */
function besideQuiet(): { world: NodeWorld; askQuietly: () => void } {
  const world = new NodeWorld({ tickUs: TICK_US });
  world.pushTenants(2, [tenantOf('default', 0), tenantOf('quiet', 1)]);
  world.request('PING');
  world.run(50);
  const quiet = world.connect('node', ['AUTH', 'quiet', 'any']);
  world.run(50);
  const askQuietly = (): void => quiet.send(['GET', 'none']);
  askQuietly();
  world.run(50);
  return { world, askQuietly };
}

test('turns are short beside a quiet tenant, and long again once it is idle', () => {
  const { world, askQuietly } = besideQuiet();
  // From now on all commands are timed.
  world.request('CONFIG', 'SET', 'latency-monitor-threshold', '1000');
  world.run(5);
  expect(longestTurn(world, FLOOD, askQuietly) * COMMAND_US).toBeLessThan(60);
  for (let request = 0; request < 2500; request++) {
    world.request('PING');
    world.run(1);
  }
  expect(world.cacheNode.turn.isShared).toBe(false);
  expect(longestTurn(world, FLOOD) * COMMAND_US).toBeGreaterThan(500);
});

test.each([
  ['executed', FLOOD],
  ['rejected', floodOf('GET')],
  ['unknown', floodOf('NOTHING')],
  ['queued', [['MULTI'], ...FLOOD]],
])('requests that are %s end a turn beside a quiet tenant', (_, flood) => {
  const { world, askQuietly } = besideQuiet();
  expect(longestTurn(world, flood, askQuietly)).toBeLessThan(150);
});

test('turns stay short between the requests of a quiet tenant, however many turns there are', () => {
  const { world } = besideQuiet();
  for (let batch = 0; batch < 1100; batch++) {
    world.request('PING');
    world.run(0.1);
  }
  expect(longestTurn(world, FLOOD)).toBeLessThan(150);
});

const DIGEST = '0123456789abcdef';
const inTransactions = (request: string[]): string[][] =>
  Array.from({ length: 500 }, () => [['MULTI'], request, ['EXEC']]).flat();

test.each([
  ['queued commands', 200, 100, [['MULTI'], ...FLOOD.slice(0, 1500)]],
  ['short transactions', 200, 100, inTransactions(['GET', 'none'])],
  ['short transactions that are slow', 10_000, 6, inTransactions(['GET', 'none']).slice(0, 90)],
  ['digests in DELEX', 2000, 12, inTransactions(['DELEX', 'key', 'IFDEQ', DIGEST]).slice(0, 90)],
  ['digests in SET', 2000, 12, floodOf('SET', 'key', 'v', 'IFDEQ', DIGEST).slice(0, 90)],
])('%s end a turn on a node with one tenant too', (_, requestUs, requestsMax, flood) => {
  const world = new NodeWorld({ tickUs: TICK_US });
  const { clock } = world.cacheNode.runtime;
  const { stats } = world.cacheNode;
  const [read, first] = [clock.monotonicUs.bind(clock), stats.commands];
  vi.spyOn(clock, 'monotonicUs').mockImplementation(
    () => read() + requestUs * (stats.commands - first),
  );
  expect(longestTurn(world, flood)).toBeLessThanOrEqual(requestsMax);
});

test('a quick command that copies a huge name ends its turn, and can send a busy notice', () => {
  const world = new NodeWorld({ tickUs: TICK_US });
  const ask = world.mainClient.asker(200);
  const ids = Array.from({ length: 12 }, (_, at) => `${at + 1}-1`);
  for (const id of ids) ask('XADD', 's', id, 'a', 'b');
  ask('XGROUP', 'CREATE', 's', 'g', '0');
  ask('XREADGROUP', 'GROUP', 'g', 'c'.repeat(300_000), 'STREAMS', 's', '>');
  const { runtime, stats } = world.cacheNode;
  const [read, first] = [runtime.clock.monotonicUs.bind(runtime.clock), stats.commands];
  vi.spyOn(runtime.clock, 'monotonicUs').mockImplementation(
    () => read() + 5000 * (stats.commands - first),
  );
  using continues = vi.spyOn(BusyNotice.prototype, 'workContinues');
  const flood = ids.map((id) => ['XACK', 's', 'g', id]);
  expect(longestTurn(world, flood)).toBeLessThanOrEqual(6);
  expect(continues).toHaveBeenCalled();
});
