/** Two clients of one tenant. */
import { expect, test } from 'vitest';
import {
  calmScenario,
  Director,
  META_PEERS,
  runScript,
  SMALL_CLUSTER,
  type Script,
} from '../mutant-scripts/test-support.ts';
import type { ClusterOperation, ClusterOptions } from './scenario.ts';
import { ClusterSubject, clusterWorld } from './world.ts';

const NODES = ['n1', 'n2', 'n3'];

function run(operations: ClusterOperation[], play: (cluster: Director) => Script) {
  const options: ClusterOptions = {
    ...SMALL_CLUSTER,
    callTimeoutMs: 2200,
    tenants: ['default', 'default'],
  };
  const names = [...META_PEERS, ...NODES, 'c1', 'c2'];
  return runScript(
    {
      ...clusterWorld,
      build: (simulation, scenario, hooks) =>
        new ClusterSubject(simulation, scenario, {}, hooks, { isQuiet: true }),
    },
    calmScenario(clusterWorld, 1, names, options, operations),
    (simulation, subject) => {
      subject.health.disturb();
      return play(new Director(simulation, subject));
    },
  );
}

test("one reads the other's key", async () => {
  const read = { id: 1, client: 1, thinkMs: 500, kind: 'get', key: 0, owner: 0 } as const;
  const { failure } = await run([read], function* (cluster) {
    yield cluster.reached("cluster: a client reads another's key");
  });
  expect(failure).toBeUndefined();
});

test("a wait for the other's script is no failure of the cluster", async () => {
  const operations: ClusterOperation[] = [
    { id: 1, client: 0, thinkMs: 400, kind: 'scripts', key: 0, count: 1, eachMs: 8000 },
    { id: 2, client: 1, thinkMs: 500, kind: 'set', key: 0, bytes: 10 },
  ];
  const { failure } = await run(operations, function* (cluster) {
    yield cluster.elapsed(10_000);
  });
  expect(failure).toBeUndefined();
});
