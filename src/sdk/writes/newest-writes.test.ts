/** Write notes from several processes, on a simulated node. */
import { expect, test } from 'vitest';
import type { Reply } from '../../base/resp/index.ts';
import type { Ask } from '../nodes/call.ts';
import { LeaseProtocol } from '../reads/lease-protocol.ts';
import { Caller } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import { type NewestWrite, NewestWrites, type OwnWrite } from './newest-writes.ts';

/** The `NewestWrites` of a separate process. */
function connect(world: SdkWorld): NewestWrites {
  const { router } = new Caller(world);
  world.run(50);
  const ask: Ask = (key, args) =>
    new Promise<Reply>((resolve, reject) => {
      router.call(key, args, 250, resolve, reject);
    });
  return new NewestWrites(world.runtime, new LeaseProtocol(world.runtime.clock, ask));
}

function writeOf(world: SdkWorld, message: string): OwnWrite {
  const sinceUs = world.runtime.clock.monotonicUs();
  const ageMs = (): number => (world.runtime.clock.monotonicUs() - sinceUs) / 1000;
  return { bytes: Buffer.from(message), count: undefined, seen: [], ageMs };
}

const wordsOf = ({ bytes }: NewestWrite): string => Buffer.from(bytes ?? '').toString();

test.each([[[0, 1]], [[1, 0]]])(
  'of two writes that are noted late and concurrently, the later one wins: %j',
  async (order) => {
    const world = new SdkWorld();
    const notes = [connect(world), connect(world)];
    const writes = [writeOf(world, 'first')];
    await world.pass(10);
    writes.push(writeOf(world, 'second'));
    await world.pass(300);
    const compareAll = (): Promise<NewestWrite[]> =>
      world.settled(Promise.all(order.map((one) => notes[one].compare('k', writes[one]))));
    const found = await compareAll();
    expect(wordsOf(found[order.indexOf(1)])).toBe('second');
    expect((await compareAll()).map(wordsOf)).toEqual(['second', 'second']);
  },
);

test('a delayed note does not override a later one', async () => {
  const world = new SdkWorld();
  const [own, other] = [connect(world), connect(world)];
  await world.settled(own.add('k', Buffer.from('first')));
  world.node.pause();
  const late = own.add('k', Buffer.from('late'));
  await expect(world.settled(late)).rejects.toMatchObject({ code: 'ERR_CACHECTL_TIMEOUT' });
  const last = writeOf(world, 'last');
  world.node.resume();
  await world.pass(10);
  const count = await world.settled(other.add('k', last.bytes));
  await world.pass(200);
  expect(wordsOf(await world.settled(own.compare('k', { ...last, count })))).toBe('last');
});

test("a late deletion does not mistake an earlier deletion's note for its own", async () => {
  const world = new SdkWorld();
  const [own, other] = [connect(world), connect(world)];
  await world.settled(other.add('k', undefined));
  await world.pass(20);
  const value = writeOf(world, 'value');
  await world.pass(20);
  const deletion = { ...writeOf(world, ''), bytes: undefined };
  await world.pass(300);
  expect((await world.settled(own.compare('k', deletion))).bytes).toBeUndefined();
  expect((await world.settled(other.compare('k', value))).bytes).toBeUndefined();
});

test('an earlier write is not resurrected when a failover loses the latest note', async () => {
  const world = new SdkWorld();
  const own = connect(world);
  await world.settled(own.add('k', Buffer.from('first')));
  // By the new primary's clock, the note looks newer than the write.
  const last = { ...writeOf(world, 'last'), count: 2, seen: own.seen('k'), ageMs: () => 5000 };
  expect(wordsOf(await world.settled(own.compare('k', last)))).toBe('last');
});
