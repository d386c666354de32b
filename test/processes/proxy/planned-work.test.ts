/** Each kind of planned work once, under load, on the production shape. */
import assert from 'node:assert/strict';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createRuntime } from '../../../src/base/runtime/node/index.ts';
import { networkTo } from '../../../src/cli/admin/target-network.ts';
import { startProduction, type ClusterShape } from '../../conformance/shapes.ts';
import { TAG } from '../../conformance/tag.ts';
import { PlannedLoad } from '../../harness/planned-load.ts';
import { doPlannedWork, PLANNED_WORK } from '../../harness/planned-work.ts';
import { until } from '../../harness/until.ts';

describe('with TLS and an ACL user @all', () => {
  let shape: ClusterShape;
  let load: PlannedLoad;

  beforeAll(async () => {
    shape = await startProduction('--warm-restart');
    const { login } = await shape.createAccount({ limits: { ack: 'replica' }, isOneShard: true });
    const network = await networkTo(shape.cluster.caFile);
    const proxies = shape.ports.map((port) => ({ host: '127.0.0.1', port }));
    load = new PlannedLoad(createRuntime({ network }), { proxies, login });
  });

  afterAll(async () => {
    load.close();
    await shape[Symbol.asyncDispose]();
  });

  test.each(PLANNED_WORK)('a %s costs no job, write or invalidation', async (work) => {
    const untilBusy = async (): Promise<void> => {
      const { jobs } = load;
      await until('jobs are received', () => load.jobs > jobs + 100);
    };
    load.isOn = true;
    await untilBusy();
    await doPlannedWork(work, shape.cluster, shape.proxies, 'tenant1/jobs');
    await untilBusy();
    load.isOn = false;
    await expect.poll(() => load.outstanding, { timeout: 30_000 }).toEqual([]);
    expect(load.faults).toEqual([]);
  });

  test('a proxy that cannot deliver a reply says so, and exits with 1', async () => {
    const { cluster, proxies, account } = shape;
    load.close();
    const { primary } = await shape.shard();
    await using worker = await shape.connect(proxies[0].port, account.login);
    await using admin = await shape.connect(primary.port, shape.operator);
    const untilBlocked = async (count: number): Promise<boolean> =>
      until(`${count} clients are blocked`, async () =>
        (await admin.ask('INFO', 'clients')).includes(`blocked_clients:${count}\r`),
      );
    await untilBlocked(0);
    const popped = worker.ask('BLPOP', TAG, '0');
    await untilBlocked(1);
    cluster.freeze(primary);
    await cluster.stop(proxies[0]);
    const { exit, stderr } = (await proxies[0].started?.ended()) ?? assert.fail();
    expect({ exit, stderr }).toEqual({ exit: 1, stderr: expect.stringContaining('undelivered') });
    expect(String(await popped)).toBe('(closed)');
  });
});
