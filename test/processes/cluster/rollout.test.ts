/** Config rollouts on real processes: waves and automatic rollback. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nodeIdOfName, type Rollout } from '../../../src/model/index.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];

describe('a rollout over five nodes @all', () => {
  let cluster: ClusterProcesses;

  beforeAll(async () => {
    const shape = { replicas: 1, metaPeers: 1, nodeFlags: ['--memory', '32mb'] };
    cluster = await ClusterProcesses.start({ nodes: NODES.length, ...shape });
  });

  afterAll(async () => cluster[Symbol.asyncDispose]());

  async function rollout(): Promise<Rollout> {
    const { rollouts } = await cluster.ask('rollout.status', { document: 'limits' });
    return rollouts[0];
  }

  const reaches = async (isDone: (rollout: Rollout) => boolean) =>
    until(`the rollout satisfies ${String(isDone)}`, rollout, { isDone });

  /** The names of the nodes that have this limit. */
  async function having(maxClients: number, names: readonly string[]): Promise<string[]> {
    const found: string[] = [];
    for (const name of names) {
      await using client = await WireClient.to(cluster.node(name).port);
      const reply = await client.ask('CONFIG', 'GET', 'maxclients');
      if (reply.toString().includes(`\r\n${maxClients}\r\n`)) found.push(name);
    }
    return found;
  }

  /** Waits until the wave's nodes have the limit, and returns all nodes that have it. */
  async function applied(maxClients: number, wave: readonly string[]): Promise<string[]> {
    return until(`${wave.join()} have the limit`, async () => having(maxClients, NODES), {
      isDone: (found) => wave.every((name) => found.includes(name)),
    });
  }

  const namesOf = ({ nodes }: Rollout): string[] =>
    NODES.filter((name) => nodes.includes(nodeIdOfName(name)));

  test('reaches one node, then a quarter, then all, and no node outside the wave', async () => {
    await cluster.data('config', 'set', 'limits', 'max-clients=1234');
    const canary = namesOf(await reaches(({ nodes }) => nodes.length === 1));
    expect(await applied(1234, canary)).toEqual(canary);
    const quarter = namesOf(await reaches(({ phase }) => phase === 'quarter'));
    expect(quarter).toHaveLength(2);
    expect(quarter).toEqual(expect.arrayContaining(canary));
    expect(await applied(1234, quarter)).toEqual(quarter);
    const waited = await cluster.cachectl('rollout', 'status', 'limits', '--wait');
    expect(waited).toMatchObject({ exit: 0 });
    expect((await rollout()).phase).toBe('done');
    expect(await applied(1234, NODES)).toEqual(NODES);
  });

  test('rolls back automatically on all nodes when a node in the wave dies', async () => {
    await cluster.data('config', 'set', 'limits', 'max-clients=4321');
    const wave = namesOf(await reaches(({ phase }) => phase === 'quarter'));
    expect(await applied(4321, wave)).toEqual(wave);
    const [victim = '', survivor = ''] = wave;
    await cluster.kill(cluster.node(victim));
    const { error } = await reaches(({ phase }) => phase === 'rolled-back');
    expect(error).toContain(`node ${victim} went down in wave 'quarter'`);
    const waited = await cluster.cachectl('rollout', 'status', 'limits', '--wait');
    expect(waited).toMatchObject({ exit: 1, stderr: expect.stringContaining('was rolled back') });
    await until(
      'the survivor is rolled back',
      async () => (await having(1234, [survivor])).length > 0,
    );
    await cluster.start(cluster.node(victim));
    expect(await applied(1234, NODES)).toEqual(NODES);
    const { events } = await cluster.ask('event.list', { limit: 10_000 });
    expect(events.some(({ operation }) => operation === 'rollout.rollback')).toBe(true);
  });
});
