/**
 * Conformance of the metadata backends: the disks of the meta peers, and a real etcd, ZooKeeper
 * or Consul. Store members and peers are killed, paused and partitioned.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { CachectlError } from '../../../src/model/index.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { IS_ALL } from '../../harness/effort.ts';
import { Gate } from '../../harness/gate.ts';
import { MetadataStoreServers, storeIsMissing } from '../../harness/metadata-stores.ts';
import { until } from '../../harness/until.ts';

const TIMEOUT_MS = 120_000;
/** Makes the first map a single commit of about 200 KB. */
const SHARDS = 1024;
const PEERS = ['m1', 'm2', 'm3'];
const KINDS = (['etcd', 'zookeeper', 'consul'] as const).filter(
  (kind) => IS_ALL && !storeIsMissing(kind),
);
const WRITERS = 8;

/** Retries if the peer stops responding, in which case the outcome is unknown. */
async function create(cluster: ClusterProcesses, name: string): Promise<void> {
  await until(
    `tenant ${name} exists`,
    async () =>
      cluster.ask('tenant.create', { name }).catch((error: unknown) => {
        if (!(error instanceof CachectlError && error.code === 'ERR_CACHECTL_EXISTS')) throw error;
      }),
    { timeoutMs: TIMEOUT_MS },
  );
}

const namesIn = async (cluster: ClusterProcesses): Promise<readonly string[]> =>
  (await cluster.ask('tenant.list', {})).tenants.map(({ name }) => name);

describe.each(['embedded', ...KINDS] as const)('metadata, %s', (kind) => {
  let store: MetadataStoreServers | undefined;
  let cluster: ClusterProcesses;
  /** Between the peer m1 and the store. */
  const gate = new Gate();

  beforeAll(async () => {
    if (kind !== 'embedded') store = await MetadataStoreServers.start(kind);
    const ports = await Promise.all((store?.ports ?? []).map(async (port) => gate.leadTo(port)));
    cluster = await ClusterProcesses.start({
      ...{ nodes: 0, replicas: 1, nodeFlags: ['--memory', '32mb'] },
      metaFlags: ['--shards', `${SHARDS}`],
      storeOf: (name) => (name === 'm1' ? store?.urlAt(ports) : store?.url),
    });
    await cluster.untilNode(await cluster.addNode(), ({ isAlive }) => isAlive);
  });

  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    await gate[Symbol.asyncDispose]();
    await store?.[Symbol.asyncDispose]();
  });

  test('compare-and-set lets at most one writer win per revision', async () => {
    await create(cluster, 'contended');
    for (let round = 1; round <= 5; round++) {
      const { tenant } = await cluster.ask('tenant.show', { name: 'contended' });
      const attempted = Array.from({ length: WRITERS }, (_, writer) => round * 100 + writer);
      const attempts = attempted.map(async (maxQps) =>
        cluster.ask('tenant.update', {
          name: 'contended',
          maxQps,
          ifRevision: tenant.revision,
        }),
      );
      const outcomes = await Promise.allSettled(attempts);
      const winners = outcomes.flatMap(({ status }, at) => (status === 'fulfilled' ? [at] : []));
      // If the leader changed meanwhile, the winner may not have received its reply.
      expect(winners.length).toBeLessThanOrEqual(1);
      const { tenant: after } = await cluster.ask('tenant.show', { name: 'contended' });
      if (winners.length === 1) expect(after.maxQps).toBe(round * 100 + winners[0]);
      else expect([tenant.maxQps, ...attempted]).toContain(after.maxQps);
    }
  });

  test('concurrent writes are totally ordered', async () => {
    const all = Array.from({ length: WRITERS }, (_, writer) => `ordered-${writer}`);
    const written = await Promise.all(
      all.map(
        async (name) => [name, (await cluster.ask('tenant.create', { name })).revision] as const,
      ),
    );
    const { events } = await cluster.ask('event.list', { limit: 100 });
    const reported = events.flatMap(({ subject }) => all.filter((name) => subject.includes(name)));
    expect(reported.toSorted()).toEqual(all);
    const revisions = reported.map((name) => new Map(written).get(name) ?? 0);
    expect(revisions).toEqual(revisions.toSorted((one, other) => other - one));
  });

  test('a commit may exceed the request size limit', async () => {
    const { shards } = await cluster.ask('cluster.status', {});
    expect(shards.total).toBe(SHARDS);
  });

  test('survives a killed leader', async () => {
    await create(cluster, 'before');
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await create(cluster, 'after');
    expect(await namesIn(cluster)).toEqual(expect.arrayContaining(['before', 'after']));
    await cluster.start(leader);
    const { peers } = await cluster.ask('meta.peers', {});
    expect(peers.map(({ name }) => name).toSorted()).toEqual(PEERS);
  });

  test('a paused leader is replaced, and loses no writes when it resumes @all', async () => {
    const leader = await cluster.leader();
    cluster.freeze(leader);
    await create(cluster, 'meanwhile');
    cluster.resume(leader);
    expect((await cluster.leader()).name).not.toBe(leader.name);
    expect(await namesIn(cluster)).toContain('meanwhile');
  });

  test('survives killing all meta peers', async () => {
    const before = await namesIn(cluster);
    await cluster.kill(...cluster.metas);
    await cluster.start(...cluster.metas);
    await cluster.untilNode(cluster.nodes[0], ({ isAlive }) => isAlive);
    expect(await namesIn(cluster)).toEqual(before);
  });

  describe.skipIf(kind === 'embedded')('in an external store', () => {
    const servers = (): MetadataStoreServers => {
      if (store === undefined) throw new Error('the peers have them themselves');
      return store;
    };

    test('stays available while a member is paused or killed', async () => {
      for (const member of [1, 2]) {
        servers().signalMember(member, 'SIGSTOP');
        await sleep(1500);
        await create(cluster, `stopped-${member}`);
        servers().signalMember(member, 'SIGCONT');
      }
      await servers().killMember(3);
      await create(cluster, 'killed');
      await servers().startMember(3);
      expect(await namesIn(cluster)).toEqual(
        expect.arrayContaining(['stopped-1', 'stopped-2', 'killed']),
      );
    });

    test('gets a new leader if the leader is cut off from the store', async () => {
      await until('m1 leads', async () => {
        if ((await cluster.leader()).name === 'm1') return true;
        await cluster.ask('meta.transfer-leader', { to: 'm1' });
        return false;
      });
      gate.cut();
      await create(cluster, 'without-the-leader');
      expect((await cluster.leader()).name).not.toBe('m1');
      gate.heal();
      expect(await namesIn(cluster)).toContain('without-the-leader');
    });

    test('is not reinitialized if the store was emptied', async () => {
      const before = await namesIn(cluster);
      await servers().exchangeData();
      const words = /has lost data|was emptied|old backup/;
      await expect
        .poll(async () => (await cluster.cachectl('status', '--timeout', '1s')).stderr, {
          timeout: TIMEOUT_MS,
        })
        .toMatch(words);
      await servers().exchangeData();
      expect(await namesIn(cluster)).toEqual(before);
    });

    test('is not migrated if a peer has no data directory', async () => {
      const { exit, stderr } = await cluster.cachectl(
        'meta',
        'migrate',
        '--to',
        'embedded',
        '--yes',
      );
      expect(stderr).toContain('both --data-dir and --store');
      expect(exit).not.toBe(0);
      await create(cluster, 'stayed');
    });
  });

  describe.skipIf(kind !== 'etcd')('in etcd', () => {
    const ask = async (path: string, body: object, member = 0): Promise<unknown> => {
      const url = `http://127.0.0.1:${store?.ports[member]}/v3/${path}`;
      const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
      return answer.json();
    };
    const revision = async (): Promise<string> =>
      revisionSchema.parse(await ask('kv/range', { key: 'AA==' })).header.revision;

    test('survives compaction', async () => {
      for (let round = 0; round < 10; round++) {
        await ask('kv/compaction', { revision: await revision() });
        await create(cluster, `compacted-${round}`);
      }
      expect(await namesIn(cluster)).toContain('compacted-0');
    });

    test('is unchanged while etcd is out of space', async () => {
      const key = Buffer.from('of/others').toString('base64');
      const value = Buffer.alloc(40_000, 'x').toString('base64');
      for (let isFull = false; !isFull;) {
        const puts = Array.from({ length: 16 }, async () => ask('kv/put', { key, value }));
        isFull = JSON.stringify(await Promise.all(puts)).includes('space exceeded');
      }
      const before = await namesIn(cluster);
      const { exit, stderr } = await cluster.cachectl(
        'tenant',
        'create',
        'late',
        '--timeout',
        '2s',
      );
      expect(exit, stderr).not.toBe(0);
      const { problems } = await cluster.ask('cluster.status', {});
      expect(problems.join()).toContain('etcdctl alarm disarm');
      expect(await namesIn(cluster)).toEqual(before);
      await ask('kv/compaction', { revision: await revision() });
      for (const member of [0, 1, 2]) await ask('maintenance/defragment', {}, member);
      const { alarms } = alarmsSchema.parse(await ask('maintenance/alarm', {}));
      for (const alarm of alarms) {
        await ask('maintenance/alarm', { action: 'DEACTIVATE', ...alarm });
      }
      await create(cluster, 'with-room');
    });
  });
});

const revisionSchema = z.object({ header: z.object({ revision: z.string() }) });
const alarmsSchema = z.object({
  alarms: z.array(z.object({ memberID: z.string(), alarm: z.string() })),
});
