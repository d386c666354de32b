import { beforeEach, expect, test } from 'vitest';
import { asShardId } from '../../model/index.ts';
import { Handovers } from './handovers.ts';
import { idOf, mapOf } from '../cluster/test-support.ts';

const SECOND_US = 1_000_000;
const [SELF, OTHER] = [idOf('a'), idOf('b')];
const [FIRST, SECOND] = [asShardId(0), asShardId(1)];

let handovers: Handovers;

beforeEach(() => (handovers = new Handovers(SELF)));

/** One shard after the other goes to the other node, by planned switches. */
function handOver(atUs: number, epoch: number, ...held: readonly [boolean, boolean]): void {
  const before = mapOf(epoch, [SELF, held[0] ? SELF : OTHER]);
  const after = mapOf(epoch + 1, [held[1] ? SELF : OTHER, OTHER]);
  const shards = after.shards.map((shard, id) => {
    const known = before.shards[id];
    return shard.primary === known.primary ? known : { ...shard, handedOver: known.epoch };
  });
  handovers.mapChanged(before, { ...after, shards }, atUs);
}

test('clients with pipelines learn of a row of switches at its end, and are carried until then', () => {
  handOver(0, 2, true, true);
  expect(handovers.isRecent(SECOND, 0)).toBe(true);
  expect(handovers.isRecent(FIRST, 0)).toBe(false);
  handOver(4 * SECOND_US, 3, false, false);
  expect(handovers.isCalm(6 * SECOND_US)).toBe(false);
  expect(handovers.isCalm(9 * SECOND_US)).toBe(true);
  for (const shard of [FIRST, SECOND]) {
    expect(handovers.isRecent(shard, 33 * SECOND_US)).toBe(true);
    expect(handovers.isRecent(shard, 34 * SECOND_US)).toBe(false);
  }
});

test('others learn of one switch at once, and in a row of them of each some seconds later', () => {
  handOver(0, 2, true, true);
  expect(handovers.shouldRedirect(SECOND, 0)).toBe(true);
  handOver(4 * SECOND_US, 3, false, false);
  const toldAt = (seconds: number): boolean[] =>
    [SECOND, FIRST].map((shard) => handovers.shouldRedirect(shard, seconds * SECOND_US));
  expect([4, 5, 9].map(toldAt)).toEqual([
    [false, false],
    [true, false],
    [true, true],
  ]);
  handovers.isShuttingDown = true;
  expect(toldAt(4)).toEqual([true, true]);
});

test('what was handed over long ago is not carried since another shard is', () => {
  handOver(0, 2, true, true);
  handOver(100 * SECOND_US, 3, false, false);
  expect(handovers.isRecent(FIRST, 100 * SECOND_US)).toBe(true);
  expect(handovers.isRecent(SECOND, 100 * SECOND_US)).toBe(false);
});

test('a failover ends it', () => {
  handOver(0, 2, true, true);
  const before = mapOf(3, [SELF, OTHER]);
  const after = mapOf(4, [SELF, idOf('c')]);
  handovers.mapChanged(before, after, SECOND_US);
  expect(handovers.isRecent(SECOND, SECOND_US)).toBe(false);
});
