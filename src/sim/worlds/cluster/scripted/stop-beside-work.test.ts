/** A graceful stop waits for the handovers and copies that long work delays, and reports see none of that work. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { roomy } from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  spin,
  TENANTS,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const receiptsSchema = z.object({ receipts: z.array(z.object({ kind: z.string() })) });

/** Returns the milliseconds that it has taken. */
function stopPrimary(world: World, meanwhile?: () => void): number {
  const { cluster, primary } = world;
  let hasStopped = false;
  const stop = () => world.node().stop(() => (hasStopped = true));
  cluster.simulation.step(cluster.process(primary), 'test', stop);
  const ms = cluster.until(() => {
    meanwhile?.();
    return hasStopped;
  });
  cluster.process(primary).kill();
  return ms;
}

const readingScript = (ms: number) => [['EVAL_RO', `${spin(ms)} return 1`, '1', FIRST]];

test.each(
  Object.entries({ ...WORK, 'reading script': readingScript }).flatMap(([name, work]) =>
    [1200, 4500].map((ms) => ({ name, work, ms })),
  ),
)('a stop beside a $name of $ms ms hands the shard over', ({ work, ms }) => {
  const world = new World(roomy);
  world.begin(work(ms));
  stopPrimary(world);
  const { cluster } = world;
  cluster.run(3000);
  const listed = cluster.call('receipt.list', { shard: cluster.shardOf(FIRST).id });
  const { receipts } = receiptsSchema.parse(listed?.ok === true && listed.body);
  expect(receipts.map(({ kind }) => kind)).toEqual(['switch']);
});

test('a last copy is handed over after scripts that outlast the time for copying', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const clients = TENANTS.map((tenant) => world.connect(tenant));
  for (const client of clients) world.ask(client, ['SET', '{t}old', 'old']);
  cluster.process(cluster.nodeOf(FIRST, 'replica')).kill();
  for (const client of clients) client.send(...WORK.script(13_000));
  cluster.run(50);
  stopPrimary(world);
  cluster.run(3000);
  for (const tenant of TENANTS)
    expect(world.ask(world.connect(tenant, 'x1'), ['MGET', '{t}old', FIRST])).toBe('old,1');
});

test.each(['DEL', 'INCR'])('reports leave out the keys of a script that is in its %s', (name) => {
  const world = new World(roomy);
  const { cluster } = world;
  const client = world.connect('slow');
  const each = (command: string, first: number) =>
    `for i = ${first}, ${first + 99} do redis.call('${command}', KEYS[1] .. i) end`;
  const reported = () => {
    const { shards, tenants } = world.node().cluster?.report() ?? assert.fail();
    return [
      shards.find(({ shard }) => shard === cluster.shardOf(FIRST).id)?.items,
      tenants.find(({ tenant }) => tenant === 'slow')?.keys,
    ];
  };
  world.ask(client, evalOf(each('INCR', 0)));
  world.begin([evalOf(`${each(name, 50)} ${spin(3000)}`)], client);
  cluster.run(2000);
  expect(reported()).toEqual([100, 100]);
  world.untilEnd();
  cluster.run(1500);
  expect(reported()).toEqual(name === 'DEL' ? [50, 50] : [150, 150]);
});

test('without a leader, continuous reading scripts do not prolong a stop', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const clients = [world.connect('slow'), world.connect('slow')];
  world.ask(clients[0], ['SET', FIRST, '1']);
  cluster.process('m1').kill();
  for (const client of clients) client.send(...readingScript(100));
  const repeat = (): void => {
    for (const client of clients)
      if (client.replies.splice(0).join() === '1') client.send(...readingScript(100));
  };
  for (let left = 300; left > 0; left--, cluster.run(10)) repeat();
  expect(stopPrimary(world, repeat)).toBeLessThan(8000);
});
