/** No loop of large writes keeps a replica from being repaired, and the repair starves no writer. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import type { NodeOptions } from '../../../../node/index.ts';
import {
  evalOf,
  FIRST,
  SECOND,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const MIB = 1024 ** 2;
/** The requests that the writer keeps in flight. Their effects are about twice the backlog. */
const DEPTH = { long: 8, short: 250 };
const ROUNDS_MAX = 6;

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 128 * MIB, valueBytesMax: 16 * MIB },
  cluster: { ...(options.cluster ?? assert.fail()), backlogBytesMax: 12 * MIB, walkBuckets: 4 },
});

const stringOf = (bytes: number): Request => ['SETRANGE', FIRST, `${bytes}`, 'x'];
const set = ['SADD', FIRST, ...Array.from({ length: 600 }, (_, at) => `${at}`.padEnd(4000))];
const copy = ['COPY', FIRST, SECOND, 'REPLACE'];
const thereAndBack = [
  ['RENAME', FIRST, SECOND],
  ['RENAME', SECOND, FIRST],
];
const inScript = thereAndBack.map((words) => `redis.call('${words.join("', '")}')`).join(' ');

/** The first value, the requests that are repeated, and how many of them are in flight. */
const LOOPS: Record<string, [Request, Request[], number]> = {
  'COPY of a string': [stringOf(5 * MIB), [copy], DEPTH.long],
  'COPY of a string that is below every threshold': [stringOf(100_000), [copy], DEPTH.short],
  'RENAME of a string': [stringOf(3 * MIB), thereAndBack, DEPTH.long],
  'SETBIT far out': [
    stringOf(1),
    [
      ['SETBIT', SECOND, `${8 * 4 * MIB}`, '1'],
      ['DEL', SECOND],
    ],
    DEPTH.long,
  ],
  BITOP: [stringOf(3 * MIB), [['BITOP', 'NOT', SECOND, FIRST]], DEPTH.long],
  SUNIONSTORE: [set, [['SUNIONSTORE', SECOND, FIRST]], DEPTH.long],
  'RENAME of a set': [set, thereAndBack, DEPTH.long],
  'RENAME of a set in a script': [set, [evalOf(inScript)], DEPTH.long],
};

test.each(Object.entries(LOOPS))('a replica is repaired beside a loop of %s @all', (_, loop) => {
  const [first, requests, depth] = loop;
  const world = new World(roomy);
  const { cluster } = world;
  const [writer, neighbor] = [world.connect('slow'), world.connect('slow')];
  const keys = Array.from({ length: 300 }, (_key, at) => [`{t}${at}`, 'value']);
  world.ask(writer, ['MSET', ...keys.flat()], first);
  const name = cluster.nodeOf(FIRST, 'replica');
  const replica = () => world.node(name).cluster?.replication.held(cluster.shardOf(FIRST).id);
  const link = cluster.simulation.network.link(
    cluster.process(world.primary),
    cluster.process(name),
  );
  // A large effect then takes longer to send than the shortest wait of a writer.
  link.extraUs = 2000;
  cluster.process(name).kill();
  cluster.process(name).start();
  cluster.stepUntil(1, () => replica()?.isWhole === false && replica()?.copiedBytes !== 0);

  let sent = 0;
  for (let ms = 0; replica()?.isWhole !== true; ms++) {
    assert(ms < 3000 && sent <= ROUNDS_MAX * depth, 'the repair does not end');
    for (; sent - writer.replies.length < depth; sent += requests.length) writer.send(...requests);
    if (ms === 1) neighbor.send(['SET', '{t}small', 'value']);
    cluster.run(1);
  }
  expect(writer.replies.length).toBeGreaterThan(requests.length);
  expect(neighbor.replies).toEqual(['OK']);

  cluster.until(() => writer.replies.length === sent);
  expect(writer.replies.filter((reply) => !/^(OK|other|\d+)$/.test(reply))).toEqual([]);
  world.untilReplicated();
  world.expectReplicated();
});
