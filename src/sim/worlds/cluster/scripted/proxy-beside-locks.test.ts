/** A proxy's clients, while their requests wait at the node. */
import { expect, test, vi } from 'vitest';
import { CLOSED } from '../../../../../test/harness/simulated/client.ts';
import {
  evalOf,
  FIRST,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

/** More than a proxy sends to the node for one request. */
const WORKERS = 16;

const connectMany = (world: World, length: number) =>
  Array.from({ length }, () => world.connect('slow', 'x1'));

test.each([1, 2])('a wait for locks (%i) does not pass for an empty list', (locks) => {
  const world = new World();
  const workers = connectMany(world, WORKERS);
  const [first, ...later] = Array.from({ length: locks }, () => world.connect('slow'));
  world.ask(workers[0], ['RPUSH', FIRST, ...workers.map(() => 'v')]);
  world.begin([evalOf(spin(500))], first);
  for (const runner of later) runner.ask(evalOf(spin(500)));
  for (const worker of workers) worker.send(['BLPOP', FIRST, '0.1']);
  world.cluster.run(2000);
  expect(workers.map(({ replies }) => replies)).toEqual(workers.map(() => [`${FIRST},v`]));
});

test('a long reply does not pass for an empty stream', () => {
  const world = new World();
  const workers = connectMany(world, WORKERS);
  world.ask(workers[0], ...Array.from({ length: 5000 }, () => ['XADD', FIRST, '*', 'f', 'v']));
  const { clock } = world.node().runtime;
  const monotonicUs = clock.monotonicUs.bind(clock);
  vi.spyOn(clock, 'monotonicUs').mockImplementation(() => {
    world.cluster.process(world.primary).work(500);
    return monotonicUs();
  });
  for (const worker of workers) worker.send(['XREAD', 'BLOCK', '1', 'STREAMS', FIRST, '0']);
  world.cluster.until(() => workers.every(({ replies }) => replies.length > 0));
  expect(workers.filter(({ replies }) => replies[0].startsWith(FIRST))).toHaveLength(WORKERS);
});

test.each(['before', 'during'])(
  'workers that block %s a lock and leave take no element',
  (when) => {
    const world = new World();
    const [producer, ...workers] = connectMany(world, 1 + WORKERS);
    const block = (): void => {
      for (const worker of workers) worker.ask(['BLPOP', FIRST, '0']);
    };
    if (when === 'before') block();
    world.begin([evalOf(`${spin(1500)} redis.call('RPUSH', KEYS[1], 'v')`)]);
    if (when === 'during') block();
    for (const worker of workers) {
      worker.use((connection) => connection.close());
      world.cluster.run(10);
    }
    world.untilEnd();
    expect(world.ask(producer, ['LLEN', FIRST])).toBe('1');
  },
);

test('a client that leaves during a pause takes no element', () => {
  const world = new World();
  const client = world.connect('slow', 'x1');
  world.ask(client, ['RPUSH', FIRST, 'v']);
  const pause = ['CLIENT', 'PAUSE', '500', 'WRITE'];
  expect(world.ask(world.cluster.connect(world.primary), pause)).toBe('OK');
  client.ask(['BLPOP', FIRST, '1']);
  client.use((connection) => connection.close());
  world.cluster.run(1000);
  expect(world.ask(world.connect('slow'), ['LLEN', FIRST])).toBe('1');
});

test("a stopping proxy's CLIENT UNBLOCK does not wait for a lock", () => {
  const world = new World();
  const { cluster } = world;
  const client = world.connect('slow', 'x1');
  client.ask(['BLPOP', FIRST, '0']);
  const runner = world.begin([evalOf(spin(3000))], cluster.connect(world.primary));
  cluster.simulation.step(cluster.process('x1'), 'test', () =>
    cluster.nodes.get('x1')?.stop(() => {}),
  );
  cluster.until(() => client.replies.length > 0);
  expect([client.replies, runner.replies]).toEqual([['closed'], []]);
});

test('a blocked client outlasts a long lock, and gets its element', () => {
  const world = new World();
  const client = world.connect('slow', 'x1');
  client.ask(['BLPOP', FIRST, '0.2']);
  world.begin([evalOf(`${spin(4500)} redis.call('RPUSH', KEYS[1], 'v')`)]);
  world.untilEnd();
  expect(client.replies).toEqual([`${FIRST},v`]);
});

test('INFO passes the requests without keys that wait for a lock', () => {
  const world = new World();
  const [asker, ...others] = connectMany(world, 7);
  world.begin([evalOf(spin(1000))]);
  for (const other of others) other.ask(['DBSIZE']);
  expect(world.ask(asker, ['INFO', 'server'])).toContain('# Server');
  expect(others.flatMap(({ replies }) => replies)).toEqual([]);
});

test('a read whose connection the node closes each time is not retried without end', () => {
  const world = new World();
  const client = world.connect('slow', 'x1');
  world.ask(client, evalOf("for i = 1, 600 do redis.call('XADD', KEYS[1], '*', 'f', i) end"));
  const { longReads, runtime } = world.node();
  const start = vi.spyOn(longReads, 'start').mockImplementation(({ session }, reading) => {
    reading.end();
    session.block({ reason: 'steps' });
    session.holdMarker();
    runtime.timers.after(150, () => session.destroy());
  });
  client.send(['XREAD', 'STREAMS', FIRST, '0']);
  world.cluster.run(10_000);
  const attempts = start.mock.calls.length;
  world.cluster.run(2000);
  expect(attempts).toBeGreaterThan(3);
  expect([start.mock.calls.length, client.replies]).toEqual([attempts, [CLOSED]]);
});
