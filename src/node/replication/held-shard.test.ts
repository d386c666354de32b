import { expect, test } from 'vitest';
import { asEpoch } from '../../model/index.ts';
import { BacklogPool } from './backlog.ts';
import { HeldShard } from './held-shard.ts';
import { mapOf } from '../cluster/test-support.ts';

test("a primary's average write size excludes data replicated from earlier primaries", () => {
  const [shard] = mapOf(1, [null]).shards;
  const held = new HeldShard(shard, 'replica', new BacklogPool(1024, () => {}));
  const write = (bytes: number): void => {
    held.backlog.skip(bytes);
    held.writes++;
  };
  held.backlog.skip(400_000_000);
  held.lead(asEpoch(2), 0);
  expect(held.bytesAWrite).toBe(0);
  write(100);
  write(200);
  expect(held.bytesAWrite).toBe(150);
  held.lead(asEpoch(3), 0);
  expect(held.bytesAWrite).toBe(150);

  held.follow('replica', asEpoch(4));
  held.backlog.skip(1_000_000);
  expect(held.bytesAWrite).toBe(0);
  held.lead(asEpoch(5), 0);
  write(10);
  expect(held.bytesAWrite).toBe(10);
});
