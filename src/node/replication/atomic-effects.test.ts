import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { asShardId } from '../../model/index.ts';
import { withView } from '../../base/runtime/index.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';
import { EffectApplier } from './effect-applier.ts';

const KEYS = ['{t}a', '{t}b', '{t}c'];
/** Enough for followers to repeat a rename or a copy instead of being sent the elements. */
const LARGE = Array.from({ length: 80 }, (_, at) => `${at}`.padEnd(1000, 'x'));

const key = fc.constantFrom(...KEYS);
const request = fc.oneof(
  fc.tuple(fc.constantFrom('RENAME', 'RENAMENX'), key, key),
  fc.tuple(fc.constant('COPY'), key, key, fc.constant('REPLACE')),
  key.map((name) => ['RPUSH', name, ...LARGE]),
  fc.tuple(fc.constantFrom('RPUSH', 'LPUSH', 'SET'), key, fc.constantFrom('1', '2')),
  fc.tuple(fc.constantFrom('DEL', 'LPOP', 'PERSIST'), key),
  fc.tuple(fc.constant('PEXPIREAT'), key, fc.constant('99999999999999')),
);

function ask(world: NodeWorld, ...requests: ReadonlyArray<readonly string[]>): string {
  for (const each of requests) world.request(...each);
  world.run(20);
  return world.received.splice(0).join('');
}

const contentOf = (world: NodeWorld): string =>
  ask(
    world,
    ...KEYS.flatMap((name) => [
      ['LRANGE', name, '0', '-1'],
      ['GET', name],
      ['PEXPIRETIME', name],
    ]),
  );

function followedWorld(): NodeWorld {
  const world = new NodeWorld({ isReplicated: true });
  world.follow([0], FIRST_EPOCH);
  return world;
}

test('a follower receives any transaction in one piece, and ends up with the same keys', () => {
  const [primary, follower] = [followedWorld(), new NodeWorld()];
  const { engine, defaultDomain, cluster } = follower.cacheNode;
  const held = cluster?.replication.held(asShardId(0));
  if (held === undefined) throw new Error('the node holds the shard');
  const applier = new EffectApplier({
    spaces: {
      engine,
      all: () => [defaultDomain],
      numberOf: () => 0,
      numbered: () => defaultDomain,
      wasRemoved: () => false,
    },
    onApplied: () => {},
  });
  fc.assert(
    fc.property(fc.array(request, { minLength: 1, maxLength: 12 }), (requests) => {
      ask(primary, ['MULTI'], ...requests, ['EXEC']);
      const pieces = primary.sent('DATA', 0);
      primary.heard.length = 0;
      expect(pieces.length).toBeLessThanOrEqual(1);
      for (const piece of pieces) {
        const effects = withView(new Uint8Array(Buffer.from(piece[4], 'latin1')));
        applier.begin();
        applier.apply(held, effects, 0, effects.length);
        expect(held.isLacking).toBe(false);
        primary.ack(piece);
      }
      expect(contentOf(follower) === contentOf(primary)).toBe(true);
    }),
    { numRuns: 150 * EFFORT, endOnFailure: true },
  );
});

test('a large collection is renamed in a transaction without being sent again', () => {
  const world = followedWorld();
  ask(world, ['RPUSH', KEYS[0], ...LARGE]);
  world.heard.length = 0;
  const reply = ask(world, ['MULTI'], ['DEL', KEYS[1]], ['RENAME', KEYS[0], KEYS[1]], ['EXEC']);
  expect(reply).toContain('*2\r\n:0\r\n+OK\r\n');
  expect(world.sent('DATA', 0)[0][4].length).toBeLessThan(200);
});
