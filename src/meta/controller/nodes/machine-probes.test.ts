import { expect, test } from 'vitest';
import { heartbeatCallSchema, LEASE_TIMES, nodeIdOfName } from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import { CALM_NETWORK, Simulation } from '../../../sim/index.ts';
import { Leases, LOOK_MS } from '../../fleet/index.ts';
import { CONTROLLER_RULES } from '../../rules.ts';
import { MachineProbes } from './machine-probes.ts';

const LAG_US = 2_000_000;
const [silent, onTime] = ['silent', 'on-time'].map((host) => ({
  id: nodeIdOfName(host),
  host,
  port: 7400,
  replicationPort: 17_400,
}));

const heartbeat = heartbeatCallSchema.parse({
  ...{ id: onTime.id, bootId: 'one', mapEpoch: 0, tenantsRevision: 0, configVersion: '' },
  ...{ shards: [], tenants: [], usedBytes: 0, memoryBytes: 0 },
});

/** A leader that lags, and a node that sends heartbeats beside one that does not. */
function lead(runtime: Runtime, leases: Leases): void {
  const nodes = new Map([silent, onTime].map((node) => [node.id, node]));
  for (const { id, host } of nodes.values()) leases.registered(id, 'one', 0, host);
  const probes = new MachineProbes({ runtime, state: { nodes } }, leases);
  const tick = (): void => {
    const nowUs = runtime.clock.monotonicUs();
    leases.heard(heartbeat, nowUs);
    leases.look(nowUs, LAG_US);
    probes.tick(nowUs);
    runtime.timers.after(LOOK_MS, tick);
  };
  tick();
}

test.each([
  { when: 'its machine answers', dropped: [], isAlive: true },
  { when: 'only its machine does not answer', dropped: ['silent'], isAlive: false },
  { when: 'a firewall drops all probes', dropped: ['silent', 'on-time'], isAlive: true },
])('a silent node outlives its lease under overload if $when: $isAlive', ({ dropped, isAlive }) => {
  const simulation = new Simulation({ seed: 1, network: CALM_NETWORK });
  const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
  const [leader, ...machines] = ['leader', silent.host, onTime.host].map((name) =>
    simulation.addProcess({
      name,
      zone: name,
      clock: { offsetUs: 0, driftPpm: 0, wallUs: 0 },
      timerLatenessUsMax: 0,
      decideDisk: () => ({ delayUs: 0 }),
      program: (runtime) => (name === 'leader' ? lead(runtime, leases) : undefined),
    }),
  );
  const { network, queue } = simulation;
  for (const machine of machines) {
    if (dropped.some((name) => name === machine.name)) network.cut(network.link(leader, machine));
  }
  leader.start();
  queue.runUntil(1_200_000);
  expect(leases.isAlive(silent.id)).toBe(isAlive);
});
