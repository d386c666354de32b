/**
 * A tenant with a rate quota, all of whose requests come through proxies, in steps between idle and busy.
 *
 * Promise: none is refused for the quota. The rate stays below what an equal division would give each
 * server, so the promise holds even while no leader adjusts the shares.
 */
import type { Runtime } from '../../../../base/runtime/index.ts';
import { OracleViolation } from '../../../kernel/simulation.ts';
import type { ClusterScenario } from '../scenario.ts';
import { isError, TenantConnection } from './tenant-connection.ts';
import {
  duringFaults,
  nodesOf,
  proxiesOf,
  type WorkloadHost,
  type WorkloadKind,
} from './workload.ts';

const QPS_A_SERVER = 300;
const BATCH_MS = 100;
/** Requests in a batch while idle and while busy: up to 60% of an equal share. */
const BATCH = { idle: 1, busy: 18 };
const BATCHES_A_STEP = { min: 8, max: 20 };

const quotaOf = (scenario: ClusterScenario): number =>
  QPS_A_SERVER * (nodesOf(scenario).length + proxiesOf(scenario).length);

export const proxiedLoad: WorkloadKind = {
  settings: (scenario) => ({ maxQps: quotaOf(scenario) }),
  memoryBytes: 0,
  draw: (scenario, draws) =>
    proxiesOf(scenario).length > 0 && draws.chance([1, 3]) ? scenario : undefined,
  create: (host) => ({
    run(runtime) {
      for (const proxy of proxiesOf(host.scenario)) load(host, runtime, proxy);
    },
  }),
};

function load(host: WorkloadHost, runtime: Runtime, proxy: string): void {
  const { simulation, scenario, account } = host;
  const connection = new TenantConnection(runtime, { login: account.name, hosts: [proxy] });
  const stream = simulation.stream('proxied load');
  let step = 0;
  let batchesLeft = BATCHES_A_STEP.max;
  duringFaults(host, runtime, BATCH_MS, () => {
    // Batches that wait for a stalled proxy would arrive as one burst.
    if (!connection.connect() || connection.isBusy) return;
    batchesLeft -= 1;
    if (batchesLeft === 0) {
      step += 1;
      batchesLeft = stream.between(BATCHES_A_STEP.min, BATCHES_A_STEP.max, step);
    }
    const isBusy = step % 2 === 1;
    const length = isBusy ? BATCH.busy : BATCH.idle;
    const requests = Array.from({ length }, (_, i) => ['GET', `key:${i}`]);
    connection.send(requests, (replies) => {
      const refusal = replies.find((reply) => isError(reply, 'QUOTA'));
      if (refusal !== undefined) {
        const rate = `${(length * 1000) / BATCH_MS} requests a second of ${quotaOf(scenario)}`;
        const sentence = `${proxy} refuses tenant ${account.name} at ${rate}: ${refusal}`;
        throw new OracleViolation('quotas', sentence);
      }
      simulation.sometimes(
        isBusy && replies.every((reply) => reply === null),
        'cluster: a proxy serves a step in load within a quota',
      );
    });
  });
}
