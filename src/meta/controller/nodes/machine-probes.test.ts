import { expect, test } from 'vitest';
import { LEASE_TIMES, nodeIdOfName } from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import { Leases, TICK_MS } from '../../fleet/index.ts';
import { CONTROLLER_RULES } from '../../rules.ts';
import { MachineProbes } from './machine-probes.ts';
import { heartbeatFrom } from '../../fleet/test-support.ts';
import { SimWorld } from '../../../../test/harness/simulated/world.ts';

const LAG_US = 2_000_000;
const [silent, onTime] = ['silent', 'on-time'].map((host) => ({
  id: nodeIdOfName(host),
  host,
  port: 7400,
  replicationPort: 17_400,
}));

const heartbeat = heartbeatFrom(onTime.id, { bootId: 'one' });

/** Runs a lagging leader with one node that sends heartbeats and one that does not. */
function lead(runtime: Runtime, leases: Leases): void {
  const nodes = new Map([silent, onTime].map((node) => [node.id, node]));
  for (const { id, host } of nodes.values()) leases.registered(id, 'one', 0, host);
  const probes = new MachineProbes({ runtime, state: { nodes } }, leases);
  const tick = (): void => {
    const nowUs = runtime.clock.monotonicUs();
    leases.heard(heartbeat, nowUs);
    leases.tick(nowUs, LAG_US);
    probes.tick(nowUs);
    runtime.timers.after(TICK_MS, tick);
  };
  tick();
}

test.each([
  { when: 'its machine answers', dropped: [], isAlive: true },
  { when: 'only its machine does not answer', dropped: ['silent'], isAlive: false },
  { when: 'a firewall drops all probes', dropped: ['silent', 'on-time'], isAlive: true },
])('a silent node outlives its lease under overload if $when: $isAlive', ({ dropped, isAlive }) => {
  const world = new SimWorld();
  const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
  for (const { host } of [silent, onTime]) world.add(host, () => {});
  world.add('leader', (runtime) => lead(runtime, leases));
  world.cutOff('leader', dropped);
  world.run(1200);
  expect(leases.isAlive(silent.id)).toBe(isAlive);
});
