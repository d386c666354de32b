import { expect, test } from 'vitest';
import { asEpoch, asShardId, shardSlots, type Epoch, type Shard } from '../model/index.ts';
import { LostWrites } from './lost-writes.ts';

/** The home slots of the namespaces `a` and `b`, which are in shards 0 and 1. */
const SLOTS: Record<string, number> = { a: 0, b: 16_000, all: -1 };

/** Runs the steps of one client, and returns the results of its `WAIT`s. */
function resultsOf(steps: string): number[] {
  const lostWrites = new LostWrites();
  const client = { proxy: { writes: undefined }, domain: { slot: 0 } };
  let epoch = asEpoch(1);
  const copies = { primary: null, replicas: [], learners: [], epoch };
  const shards = shardSlots(2).map((slots, id): Shard => ({
    id: asShardId(id),
    ...slots,
    ...copies,
  }));
  const publish = (): void => lostWrites.mapChanged({ epoch, shards: [...shards] });
  const renew = (id: number, cause: (from: Epoch) => Partial<Shard>): void => {
    epoch = asEpoch(epoch + 1);
    shards[id] = { ...shards[id], epoch, ...cause(shards[id].epoch) };
    publish();
  };
  const results: number[] = [];
  const actions: Record<string, (...given: string[]) => unknown> = {
    login: (name) => (client.domain.slot = SLOTS[name]),
    write: () => lostWrites.wrote(client, epoch),
    wait: (wanted, counted) =>
      results.push(lostWrites.resultOf(client, Number(counted), Number(wanted))),
    failover: (id) => renew(Number(id), () => ({})),
    switchover: (id) => renew(Number(id), (from) => ({ handedOver: from })),
    restart: (id) => renew(Number(id), (from) => ({ resumed: { from, at: epoch } })),
  };
  publish();
  for (const [name, ...given] of steps.split(', ').map((step) => step.split(' ')))
    actions[name](...given);
  return results;
}

// `wait 2 1` asks for two replicas, and the primaries count one.
test.each([
  ['write, wait 2 1, failover 0, wait 2 2, wait 2 2', [1, 1, 1]],
  ['write, wait 1 1, failover 0, wait 2 2', [1, 1]],
  ['write, wait 2 1, write, failover 0, wait 1 2', [1, 0]],
  ['write, wait 2 2, failover 0, write, wait 2 2', [2, 2]],
  ['write, failover 0, write, wait 1 1, write, wait 1 1', [0, 1]],
  ['write, restart 0, wait 1 1', [0]],
  ['write, switchover 0, failover 1, wait 1 1', [1]],
  ['write, login b, wait 1 1, failover 0, login a, wait 1 1', [1, 0]],
  ['write, login b, write, login a, failover 1, wait 1 1', [0]],
  ['login all, write, failover 1, wait 1 1', [0]],
  ['failover 0, wait 1 1', [1]],
])('%s: %j', (steps, results) => {
  expect(resultsOf(steps)).toEqual(results);
});
