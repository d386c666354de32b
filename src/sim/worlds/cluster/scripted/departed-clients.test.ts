/** The pipeline of a client that has closed its connection behind long work precedes that client's later writes. */
import { expect, test } from 'vitest';
import { roomy } from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  spin,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const LIST = '{t}list';
const SETS = Array.from({ length: 1500 }, (_, at) => ['SET', `{t}${at}`, 'v']);

const PIPELINES: Record<string, Request[]> = {
  'a script': [evalOf(spin(100))],
  'two scripts': [evalOf(spin(1500)), evalOf(spin(100))],
  'a long read': [['LRANGE', LIST, '0', '-1']],
  'many writes': SETS,
};

function withList() {
  const world = new World(roomy);
  const elements = Array.from({ length: 20_000 }, (_, at) => `${at}`);
  world.ask(world.connect('slow'), ['RPUSH', LIST, ...elements]);
  const leave = (requests: readonly Request[]): void => {
    const client = world.connect('slow');
    client.send(...requests);
    world.cluster.run(5);
    client.use((connection) => connection.close());
    world.cluster.run(20);
  };
  return { world, leave, writer: world.connect('slow') };
}

test.each(Object.keys(PIPELINES))(
  'writes behind %s keep the order of their connections',
  (name) => {
    const { world, leave, writer } = withList();
    world.begin([evalOf(spin(1000))]);
    leave([...PIPELINES[name], ['APPEND', FIRST, 'a']]);
    leave([['APPEND', FIRST, 'b']]);
    leave([...PIPELINES[name], ['APPEND', FIRST, 'c']]);
    expect(world.ask(writer, ['APPEND', FIRST, 'd'], ['GET', FIRST])).toBe('abcd');
    world.untilEnd();
  },
);

test('a write does not wait for pipelines that end after it has arrived', () => {
  const { world, leave, writer } = withList();
  const scripts = [evalOf(spin(300)), evalOf(spin(300))];
  world.begin([evalOf(spin(500))]);
  leave(scripts);
  writer.send(['INCR', FIRST]);
  world.cluster.run(20);
  for (let left = 8; left > 0; left--) leave(scripts);
  expect(world.cluster.until(() => writer.replies.length > 0)).toBeLessThan(4000);
});

test('a pipeline that stalls delays no write for long', () => {
  const { world, leave, writer } = withList();
  const other = world.connect('other');
  world.begin([evalOf(spin(300))]);
  leave([['INCR', '{t}count'], ['WAIT', '9', '20000'], ['PING']]);
  other.send(['INCR', FIRST]);
  writer.send(['INCR', FIRST]);
  expect(world.cluster.until(() => other.replies.length > 0)).toBeLessThan(100);
  expect(world.cluster.until(() => writer.replies.length > 0)).toBeLessThan(450);
});

test('a live pipeline waits once, although clients keep departing', () => {
  const { world, leave, writer } = withList();
  const script = [evalOf(spin(130))];
  world.begin(script);
  writer.send(...SETS.slice(0, 200));
  for (let left = 20; left > 0; left--) {
    leave(script);
    world.cluster.run(60);
  }
  expect(writer.replies).toHaveLength(200);
});

test('a read follows the write that waits for a pipeline', () => {
  const { world, leave, writer: reader } = withList();
  world.begin([evalOf(spin(1000))]);
  leave([...PIPELINES['a long read'], ['PING']]);
  leave([['SET', FIRST, 'v']]);
  expect(world.ask(reader, ['GET', FIRST])).toBe('v');
});

test('a pipeline that waits for a replica delays no read for long', () => {
  const world = new World(roomy, undefined, { settings: { ack: 'replica' } });
  const { cluster, primary } = world;
  const [client, reader] = [world.connect('slow'), world.connect('slow')];
  world.begin([evalOf(`redis.call('SET', KEYS[1], 1) ${spin(300)}`), ['GET', FIRST]], client);
  client.use((connection) => connection.close());
  cluster.cutOff(primary, [cluster.nodeOf(FIRST, 'replica')]);
  cluster.run(400);
  reader.send(['GET', '{t}other']);
  expect(cluster.until(() => reader.replies.length > 0)).toBeLessThan(200);
});
