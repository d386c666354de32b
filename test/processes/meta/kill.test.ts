/** Real meta peers, each a process of its own, killed without warning. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { nodeIdOfName, registerAnswerSchema, type NodeFacts } from '../../../src/model/index.ts';
import { RpcClient, type RpcOutcome } from '../../../src/rpc/index.ts';
import { createRuntime } from '../../../src/base/runtime/node/index.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { until } from '../../harness/until.ts';

const runtime = createRuntime({ log: { level: 'silent' } });

function factsOf(name: string, port: number): NodeFacts {
  return {
    id: nodeIdOfName(name),
    name,
    host: '127.0.0.1',
    port,
    replicationPort: port,
    zone: 'z1',
    machine: 'here',
    weight: 1,
    memoryBytes: 1024,
    bootId: '0123456789abcdef',
    version: '1.0.0',
  };
}

let cluster: ClusterProcesses;
let client: RpcClient;

beforeEach(async () => {
  cluster = await ClusterProcesses.start({ nodes: 0, replicas: 1 });
  const addresses = cluster.metas.map(({ port }) => ({ host: '127.0.0.1', port }));
  client = new RpcClient(runtime, { addresses, connectTimeoutMs: 1000 });
});

afterEach(async () => {
  client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Registering a node is a write. */
function register(facts: NodeFacts): Promise<RpcOutcome> {
  return new Promise((resolve) => {
    client.call('node.register', { facts }, 20_000, resolve, { isIdempotent: true });
  });
}

async function expectRegistered(name: string, port: number): Promise<void> {
  // A cluster that is still bootstrapping does not accept nodes.
  const outcome = await until(`${name} is answered`, async () => register(factsOf(name, port)), {
    isDone: (answer) => answer.ok || answer.error.code !== 'ERR_CACHECTL_UNHEALTHY',
  });
  if (!outcome.ok) throw outcome.error;
  registerAnswerSchema.parse(outcome.body);
}

test('three peers accept the next write after each of five leader kills @all', async () => {
  await expectRegistered('n0', 7000);
  for (let round = 1; round <= 5; round++) {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await expectRegistered(`n${round}`, 7000 + round);
    await cluster.start(leader);
  }
});

test('three peers keep acknowledged writes when all are killed @all', async () => {
  await expectRegistered('n0', 7000);
  await cluster.kill(...cluster.metas);
  await cluster.start(...cluster.metas);
  // The peers must remember that another process has registered this name.
  const outcome = await register({ ...factsOf('n0', 7000), bootId: 'fedcba9876543210' });
  expect(outcome).toMatchObject({ ok: false, error: { code: 'ERR_CACHECTL_CONFLICT' } });
});
