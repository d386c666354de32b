/** Requests and replies whose number of parts a client chooses. */
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const COUNT = 1500;

/** Each clock read takes so long that a command pauses after a few steps. */
class World extends NodeWorld {
  constructor() {
    super({ tickUs: 1500 });
  }

  ask(request: readonly string[]): string {
    const { replies } = this.mainClient;
    this.send(request);
    this.until(() => replies.length > 0);
    return replies.splice(0).join();
  }
}

const names = Array.from({ length: COUNT }, (_, at) => `n${10_000 + at}`);

test.each([
  ['XINFO GROUPS s', 'XGROUP CREATE s NAME 0'],
  ['XINFO CONSUMERS s g', 'XGROUP CREATECONSUMER s g NAME'],
  ['XPENDING s g', 'XCLAIM s g NAME 0 ID FORCE JUSTID'],
])('%s replies in steps, from a snapshot', (read, add) => {
  const world = new World();
  const other = world.connect('node', 'XGROUP CREATE s g 0 MKSTREAM'.split(' '));
  const requests = names.flatMap((name, at) => [
    `XADD s 1-${at} f v`,
    add.replace('NAME', name).replace('ID', `1-${at}`),
  ]);
  other.send(...requests.map((request) => request.split(' ')));
  world.until(() => other.replies.length > requests.length, 60_000);
  world.send(read.split(' '));
  world.stepUntil(0.5, () => world.cacheNode.engine.collections.store.snapshots.areTaken);
  other.send(['DEL', 's']);
  world.until(() => world.mainClient.replies.length > 0);
  expect(world.mainClient.replies[0].match(/n\d+/g)).toEqual(names);
});

test('a long BITFIELD is suspended, and has the result and the one event of a short one', () => {
  const world = new World();
  world.ask(['CONFIG', 'SET', 'notify-keyspace-events', 'KA']);
  const subscriber = world.connect('node', ['SUBSCRIBE', '__keyspace@0__:long']);
  const operations = names.map((_, at) => ['INCRBY', 'u13', `${(at * 7919) % 5000}`, `${at}`]);
  const parts = [operations.slice(0, COUNT / 2), operations.slice(COUNT / 2)];
  const wanted = parts.map((part) => world.ask(['BITFIELD', 'short', ...part.flat()])).join();
  const { atomic } = world.cacheNode;
  expect(world.ask(['BITFIELD', 'long', ...operations.flat()])).toBe(wanted);
  expect(world.cacheNode.atomic).not.toBe(atomic);
  expect(world.ask(['GET', 'long'])).toBe(world.ask(['GET', 'short']));
  expect(subscriber.replies.slice(1)).toEqual(['message,__keyspace@0__:long,setbit']);
});

test('BITFIELD may have more writes than a function can have arguments', () => {
  const count = 140_000;
  const world = new World();
  const writes = Array.from({ length: count }, () => ['SET', 'u8', '0', '1']).flat();
  expect(world.ask(['BITFIELD', 'key', ...writes])).toHaveLength(2 * count - 1);
});
