/** Multi-namespace transfers in the production shape. Tests share a cluster and run in order. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startProduction, type Account, type ClusterShape } from '../../conformance/shapes.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { freePort, redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { clientOf, contentsOf, fill } from './data.ts';
import { startLive, urlOf } from './run.ts';

const QUEUE_BYTES = 32 * 1024 ** 2;
const DATABASES = [0, 1, 2, 3, 4, 5, 6, 7];
const MAPPING = [...DATABASES.slice(0, 6).map((it) => `${it}=${it}`), '6=queues', '7=sessions/2'];

describe.skipIf(redisServerIsMissing())('a tenant with namespaces @all', () => {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-tenants-'));
  const backup = join(directory, 'shop.tar');
  let shape: ClusterShape;
  let original: Record<string, unknown>;

  /** As the tenant's ACL user, through the meta peers. */
  const direct = ({ login }: Account) => ({
    ...shape.cluster.credentials,
    CACHECTL_META: shape.cluster.meta,
    CACHECTL_TENANT: login.username,
    CACHECTL_SECRET: login.password,
    CACHECTL_TIMEOUT: '60s',
    XDG_CONFIG_HOME: directory,
  });
  /** Through a proxy, without a valid admin token. */
  const proxied = (account: Account) => ({
    ...direct(account),
    CACHECTL_ADDRESS: `127.0.0.1:${shape.ports[0]}`,
    CACHECTL_ADMIN_TOKEN: 'none',
  });

  beforeAll(async () => {
    shape = await startProduction();
    const queues = { name: 'queues', oneShard: true, maxMemoryBytes: QUEUE_BYTES };
    for (const namespace of [queues, { name: 'sessions' }, { name: 'unused' }]) {
      await shape.cluster.ask('namespace.create', { tenant: 'shop', ...namespace });
    }
    await shape.settle();
  });

  afterAll(async () => {
    await shape[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });

  test('one live import splits databases into namespaces', async () => {
    await using redis = await startRedisServer();
    using client = clientOf(redis.port);
    for (const database of DATABASES) {
      await client.select(database);
      await fill(client, 30 + database);
    }
    const args = ['import', urlOf(redis), '--map-db', MAPPING.join(',')];
    const wrong = await cachectl([...args, '--map-db', '8=absent'], direct(shape.account));
    expect([wrong.exit, wrong.output]).toEqual([3, expect.stringContaining('create shop absent')]);
    await using live = startLive([...args, '--json'], direct(shape.account));
    await live.untilInSync();
    await client.set('late', 1);
    const ended = await live.cutOver();
    expect(ended.exit, ended.output).toBe(0);
    expect(JSON.parse(ended.out).data).toMatchObject({
      keys: 268,
      namespaces: [
        { name: 'default' },
        { name: 'queues', keys: 36 },
        { name: 'sessions', keys: 37 },
      ],
    });
    original = await contentsOf(redis.port);
  });

  test('an export reports what it omits', async () => {
    const args = ['export', join(directory, 'part.rdb'), '--yes'];
    const { exit, output } = await cachectl(args, proxied(shape.account));
    expect([exit, output]).toEqual([
      0,
      expect.stringContaining('queues (36 keys), sessions (38 keys).'),
    ]);
    const [login] = await shape.createUsers(shape.account, ['+@all ~hash:*']);
    const limited = await cachectl(args, direct({ ...shape.account, login }));
    expect([limited.exit, limited.output]).toEqual([1, expect.stringContaining('all keys (~*)')]);
    const operator = await cachectl(args, direct({ ...shape.account, login: shape.operator }));
    expect(operator.output).toContain('has 1 other tenant');
    const variables = { CACHECTL_META: `127.0.0.1:${await freePort()}`, CACHECTL_TIMEOUT: '200ms' };
    expect((await cachectl(args, variables)).output).toContain('--address');
  });

  test('a backup restores every namespace with its settings, within a small connection quota', async () => {
    const exported = await cachectl(['export', backup, '--all-namespaces'], proxied(shape.account));
    expect([exported.exit, exported.output]).toEqual([0, expect.not.stringContaining('Warning')]);
    expect(execFileSync('tar', ['-tf', backup]).toString().split('\n').toSorted().join(' ')).toBe(
      ' backup.json default.rdb queues.rdb sessions.rdb unused.rdb',
    );
    const copy = await shape.createAccount({ limits: { maxConnections: 20 } }, 'copy');
    const listed = async () =>
      (await shape.cluster.ask('namespace.list', { tenant: 'copy' })).namespaces;

    const cut = join(directory, 'cut.tar');
    writeFileSync(cut, readFileSync(backup).subarray(0, -2048));
    expect((await cachectl(['import', cut], direct(copy))).output).toContain('truncated');
    const refused = await cachectl(['import', backup], proxied(copy));
    expect(refused.output).toContain('namespace create copy queues --one-shard --max-memory 32mb');
    expect(await listed()).toHaveLength(1);

    const imported = await cachectl(['import', backup], direct(copy));
    expect(imported.exit, imported.output).toBe(0);
    expect(await listed()).toMatchObject([
      { name: 'default' },
      { name: 'queues', slot: expect.any(Number), maxMemoryBytes: QUEUE_BYTES },
      { name: 'sessions' },
      { name: 'unused' },
    ]);
    await using redis = await startRedisServer();
    const back = MAPPING.map((pair) => pair.split('=').toReversed().join('=')).join(',');
    const returned = await cachectl(['export', urlOf(redis), '--map-db', back], direct(copy));
    expect(returned.exit, returned.output).toBe(0);
    expect(await contentsOf(redis.port)).toEqual(original);
    expect(await cachectl(['import', backup, '--verify'], proxied(copy))).toMatchObject({
      exit: 0,
    });
    const small = join(directory, 'small.tar');
    await cachectl(
      ['export', small, '--all-namespaces'],
      proxied(await shape.createAccount({}, 'small')),
    );
    expect((await cachectl(['import', small, '--verify'], proxied(copy))).output).toContain(
      'not compared: queues (36 keys)',
    );
    expect(shape.failures()).toEqual([]);
  });
});
