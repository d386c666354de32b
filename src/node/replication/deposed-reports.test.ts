import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { FIRST_EPOCH, NodeWorld, OTHER } from '../../../test/harness/simulated/node.ts';
import { asShardId } from '../../model/index.ts';
import { mapOf } from '../cluster/test-support.ts';

/** Writes two keys, and then runs for several slices. */
const SLOW_SCRIPT = `
redis.call('SET', KEYS[1], 'v') redis.call('SET', KEYS[2], 'v')
for i = 1, 300000 do end
return 1`;

/** A primary with one follower, and a record of where each write ends in its stream. */
class Primary extends NodeWorld {
  readonly ends: number[] = [];
  readonly #replication = this.cacheNode.cluster?.replication ?? assert.fail();

  constructor() {
    super({ isReplicated: true, tickUs: 200 });
    this.follow([0], FIRST_EPOCH);
  }

  set(): void {
    this.request('SET', 'k', 'v');
    this.#untilWritten(1);
  }

  ackDuringScript(): void {
    this.request('EVAL', SLOW_SCRIPT, '2', '{t}a', '{t}b');
    const { defaultDomain } = this.cacheNode;
    this.until('the script is suspended', () => defaultDomain.isLocked);
    this.ackAll();
    this.#untilWritten(2);
  }

  ackAll(): void {
    const last = this.sent('DATA').at(-1);
    if (last !== undefined) this.ack(last);
    this.run(5);
  }

  /** The follower has lost its copy, and asks for a full sync. */
  restartFollower(): void {
    this.heard.length = 0;
    this.follow([0], 0);
    this.run(20);
  }

  depose() {
    this.push(mapOf(FIRST_EPOCH + 1, [OTHER]));
    this.run(20);
    return this.#replication.deposed.recent(0)[0];
  }

  #untilWritten(writes: number): void {
    this.until('it has replied', () => this.received.splice(0).length > 0);
    const { backlog } = this.#replication.held(asShardId(0)) ?? assert.fail();
    this.ends.push(...Array.from({ length: writes }, () => backlog.end));
    this.run(20);
  }
}

test('a deposed primary never reports fewer writes after an offset than it has made', () => {
  const step = fc.constantFrom('set', 'ackAll', 'ackDuringScript', 'restartFollower');
  fc.assert(
    fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), (steps) => {
      const primary = new Primary();
      for (const name of steps) primary[name]();
      for (const { offset, writes } of primary.depose().tails) {
        expect(writes).toBeGreaterThanOrEqual(primary.ends.filter((end) => end > offset).length);
      }
    }),
    {
      numRuns: 20 * EFFORT,
      examples: [[['set', 'ackDuringScript']], [['set', 'ackAll', 'restartFollower']]],
    },
  );
});

test('a deposed primary reports exactly the writes after the last acknowledgement', () => {
  const primary = new Primary();
  primary.set();
  primary.ackDuringScript();
  primary.set();
  expect(primary.depose().tails).toEqual([{ offset: primary.ends[0], writes: 3 }]);
});
