/** The usage report, compared with what clients sent. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { EFFORT } from '../../../../../test/harness/effort.ts';
import { Stream } from '../../../kernel/keyed-random.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const reportSchema = z.object({
  days: z.array(z.object({ operations: z.number(), isIncomplete: z.boolean().optional() })),
  warnings: z.array(z.string()),
});

function reportOf(cluster: ScriptedCluster) {
  cluster.run(70_000);
  const outcome = cluster.call('tenant.usage', {});
  assert(outcome?.ok === true);
  const { days, warnings } = reportSchema.parse(outcome.body);
  return { operations: days.reduce((sum, day) => sum + day.operations, 0), days, warnings };
}

/** A client of the proxy that writes, and disconnects. */
function runJob(cluster: ScriptedCluster, writes: number): number {
  const client = cluster.connect('x1');
  client.send(...Array.from({ length: writes }, (_, at) => ['SET', `k${at}`, 'v']));
  cluster.until(() => client.replies.length >= writes);
  return writes;
}

test('short jobs count exactly once, whatever happens to the meta peers', () => {
  for (let seed = 1; seed <= EFFORT; seed++) {
    const cluster = new ScriptedCluster({ seed });
    const draws = new Stream(seed, 'usage').sequence(0);
    let sent = 0;
    for (let round = 0; round < 5; round++) {
      sent += runJob(cluster, draws.between(1, 40));
      cluster.run(draws.pick([0, 4000, 15_000]));
      const victims = draws.pick([[cluster.leader.name], META_PEERS]);
      for (const name of victims) cluster.process(name).kill();
      sent += runJob(cluster, draws.between(1, 40));
      cluster.run(draws.pick([0, 6000]));
      for (const name of victims) cluster.process(name).start();
      cluster.until(() => cluster.hasLeader);
      cluster.run(1000);
    }
    sent += runJob(cluster, 7);
    const proxy = cluster.process('x1');
    cluster.simulation.step(proxy, 'signal', () => cluster.nodes.get('x1')?.stop(() => {}));
    expect(reportOf(cluster), `seed ${seed}`).toMatchObject({ operations: sent, warnings: [] });
  }
});

test('a crash marks the day as incomplete, even if the leader fails too', () => {
  const cluster = new ScriptedCluster();
  runJob(cluster, 5);
  for (const process of [cluster.process('x1'), cluster.leader]) process.kill();
  const { days, warnings } = reportOf(cluster);
  expect(warnings).toEqual([expect.stringContaining('may be incomplete: x1 stopped')]);
  expect(days).toMatchObject([{ isIncomplete: true }]);
});
