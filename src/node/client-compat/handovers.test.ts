import { beforeEach, expect, test } from 'vitest';
import { asShardId } from '../../model/index.ts';
import { Handovers } from './handovers.ts';
import { idOf, mapOf } from '../cluster/test-support.ts';

const SECOND_US = 1_000_000;
const [SELF, OTHER] = [idOf('a'), idOf('b')];
const [FIRST, SECOND] = [asShardId(0), asShardId(1)];

let handovers: Handovers;

beforeEach(() => (handovers = new Handovers(SELF)));

/** Hands the shards over to the other node, one planned switchover at a time. */
function handOver(atUs: number, epoch: number, ...held: readonly [boolean, boolean]): void {
  const before = mapOf(epoch, [SELF, held[0] ? SELF : OTHER]);
  const after = mapOf(epoch + 1, [held[1] ? SELF : OTHER, OTHER]);
  const shards = after.shards.map((shard, id) => {
    const known = before.shards[id];
    return shard.primary === known.primary ? known : { ...shard, handedOver: known.epoch };
  });
  handovers.mapChanged(before, { ...after, shards }, atUs);
}

test('pipelining clients are forwarded until a series of switchovers ends', () => {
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

test('other clients are redirected at once after one switchover, with a delay in a series', () => {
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

test('a new handover does not resume forwarding for an old one', () => {
  handOver(0, 2, true, true);
  handOver(100 * SECOND_US, 3, false, false);
  expect(handovers.isRecent(FIRST, 100 * SECOND_US)).toBe(true);
  expect(handovers.isRecent(SECOND, 100 * SECOND_US)).toBe(false);
});

test('a failover ends forwarding', () => {
  handOver(0, 2, true, true);
  const before = mapOf(3, [SELF, OTHER]);
  const after = mapOf(4, [SELF, idOf('c')]);
  handovers.mapChanged(before, after, SECOND_US);
  expect(handovers.isRecent(SECOND, SECOND_US)).toBe(false);
});
