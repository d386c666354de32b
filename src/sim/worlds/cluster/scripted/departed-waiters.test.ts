/** A blocked client that has left takes no element, whatever it has sent and however it has waited. */
import { describe, expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const POP = ['BLPOP', FIRST, '0'];
const LARGE = ['SET', SECOND, 'x'.repeat(400_000)];

/** What another client sends first, and the pipeline of those that leave. */
const CASES: Record<string, readonly [first: Request, ...pipeline: Request[]]> = {
  'a long pipeline': [['PING'], POP, LARGE],
  'a long pipeline that has waited for a lock': [evalOf(spin(200)), ['GET', SECOND], POP, LARGE],
  'a pause': [['CLIENT', 'PAUSE', '200', 'WRITE'], POP],
};

describe.each(['node', 'proxy'])('at a %s', (kind) => {
  test.each(Object.entries(CASES))('with %s', (_, [first, ...pipeline]) => {
    const world = new World();
    const { cluster } = world;
    const host = kind === 'node' ? world.primary : 'x1';
    // More than a proxy sends to the node.
    const leavers = Array.from({ length: 10 }, () => world.connect('slow', host));
    const other = first[0] === 'CLIENT' ? cluster.connect(world.primary) : world.connect('slow');
    other.send(first);
    cluster.run(20);
    for (const leaver of leavers) leaver.send(...pipeline);
    cluster.run(50);
    for (const leaver of leavers) leaver.use((connection) => connection.close());
    cluster.run(500);
    expect(other.replies.join()).not.toMatch(/ERR|NO/);
    const producer = world.connect('slow');
    world.ask(producer, ['RPUSH', FIRST, 'job']);
    cluster.run(50);
    expect(world.ask(producer, ['LLEN', FIRST])).toBe('1');
  });

  test.each<Request[]>([
    [POP],
    [['LPOP', FIRST]],
    [['RPUSH', FIRST, 'again']],
    [['LLEN', FIRST], ['LPOP', FIRST], LARGE],
    [['MULTI'], ['LPOP', FIRST], ['EXEC']],
  ])('a paused request is dropped if its client leaves: case %#', (...pipeline) => {
    const world = new World();
    const { cluster } = world;
    const host = kind === 'node' ? world.primary : 'x1';
    const [leaver, patient] = [world.connect('slow', host), world.connect('slow', host)];
    world.ask(patient, ['RPUSH', FIRST, 'job']);
    expect(world.ask(cluster.connect(host), ['CLIENT', 'PAUSE', '200', 'WRITE'])).toBe('OK');
    leaver.send(...pipeline);
    cluster.run(50);
    leaver.use((connection) => connection.close());
    expect(world.ask(patient, ['RPUSH', FIRST, 'next'])).toBe('2');
    cluster.run(50);
    expect(world.ask(patient, ['LRANGE', FIRST, '0', '-1'])).toBe('job,next');
  });
});

test.each(['node', 'proxy'])('at a %s, a pipeline beyond max-input gets back-pressure', (kind) => {
  const world = new World();
  const host = kind === 'node' ? world.primary : 'x1';
  world.node(host).settings.inputBytesMax = 2 * 1024 ** 2;
  const client = world.connect('slow', host);
  const job = 'x'.repeat(30_000);
  const pairs = Array.from({ length: 100 }, () => [['RPUSH', FIRST, job], POP]).flat();
  client.send(['BLPOP', FIRST, '0.3'], ...pairs);
  world.cluster.until(() => client.replies.length > pairs.length);
  expect(client.replies.filter((reply) => reply.endsWith(job))).toHaveLength(100);
});
