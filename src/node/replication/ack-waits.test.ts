import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asEpoch } from '../../model/index.ts';
import { AckWaits } from './ack-waits.ts';
import { BacklogPool } from './backlog.ts';
import { HeldShard } from './held-shard.ts';
import { idOf, mapOf } from '../cluster/test-support.ts';

const REPLICAS = ['b', 'c', 'd'].map(idOf);
const STRANGER = idOf('e');
const END = 1000;

/** A shard whose replicas have acknowledged these offsets. */
function shardWith(offsets: readonly number[]): HeldShard {
  const [shard] = mapOf(1, [idOf('a')], REPLICAS).shards;
  const held = new HeldShard(shard, 'primary', new BacklogPool(4096, () => {}));
  held.lead(asEpoch(1), 0);
  held.replicas = REPLICAS;
  held.backlog.skip(END);
  for (const [index, offset] of offsets.entries()) {
    held.follower(REPLICAS[index]).isCaughtUp = true;
    held.acked(REPLICAS[index], offset);
  }
  return held;
}

const offset = fc.integer({ min: 1, max: END });
const waits = fc.array(fc.record({ offset, count: fc.integer({ min: 1, max: 3 }) }), {
  minLength: 1,
  maxLength: 8,
});
const offsets = fc.tuple(offset, offset, offset);

test('after a switchover, a write is acknowledged if and only if enough replicas have it', () => {
  const successors = fc.constantFrom(undefined, STRANGER, ...REPLICAS);
  fc.assert(
    fc.property(offsets, waits, successors, (applied, asked, successor) => {
      const held = shardWith(applied);
      const ackWaits = new AckWaits();
      const reported: boolean[] = [];
      for (const [index, wait] of asked.entries()) {
        ackWaits.add(held.term, wait.offset, wait.count, (isAcked) => (reported[index] = isAcked));
      }
      ackWaits.end(held.stepDown(successor), successor !== undefined)?.();
      const right = asked.map((wait) => {
        if (successor === undefined) return false;
        const others = applied.filter(
          (at, index) => REPLICAS[index] !== successor && at >= wait.offset,
        );
        return others.length + 1 >= wait.count;
      });
      expect(reported).toEqual(right);
    }),
  );
});

test('each waiter is resolved exactly once, by replica acks or when the waits end', () => {
  fc.assert(
    fc.property(fc.array(offsets, { maxLength: 6 }), waits, (steps, asked) => {
      const held = shardWith([0, 0, 0]);
      const ackWaits = new AckWaits();
      // There are no waiters yet.
      ackWaits.acked(held.term);
      expect(ackWaits.end(held.term, false)).toBeUndefined();
      const reported = asked.map((): boolean[] => []);
      for (const [index, wait] of asked.entries()) {
        ackWaits.add(held.term, wait.offset, wait.count, (isAcked) =>
          reported[index].push(isAcked),
        );
      }
      const reached = [0, 0, 0];
      for (const step of steps) {
        for (const [index, at] of step.entries()) {
          reached[index] = Math.max(reached[index], at);
          held.acked(REPLICAS[index], reached[index]);
        }
        ackWaits.acked(held.term);
      }
      const term = held.stepDown(undefined);
      ackWaits.end(term, false)?.();
      expect(ackWaits.end(term, false)).toBeUndefined();
      const having = (at: number) => reached.filter((each) => each >= at).length;
      expect(reported).toEqual(asked.map((wait) => [having(wait.offset) >= wait.count]));
    }),
  );
});

test('a client is unblocked when enough replicas have its write, and not before', () => {
  fc.assert(
    fc.property(offsets, waits, (applied, asked) => {
      const held = shardWith(applied);
      const ackWaits = new AckWaits();
      const reported = asked.map(() => false);
      for (const [index, wait] of asked.entries()) {
        ackWaits.add(held.term, wait.offset, wait.count, (isAcked) => (reported[index] = isAcked));
      }
      ackWaits.acked(held.term);
      const having = (at: number) => applied.filter((reached) => reached >= at).length;
      expect(reported).toEqual(asked.map((wait) => having(wait.offset) >= wait.count));
    }),
  );
});
