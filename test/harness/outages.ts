/**
 * Stops and restores the control plane of a real cluster, under load from ioredis, the SDK and a
 * proxy. The clients log in to a tenant with a quota, and half of them connect during the outage.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { testFiles } from '../../src/base/runtime/node/tls/test-support.ts';
import { connect } from '../../src/sdk/connect.ts';
import { ClientLoad, type LoadClient } from './client-load.ts';
import { ClusterProcesses } from './cluster-processes.ts';
import { MetadataStoreServers } from './metadata-stores.ts';
import { until } from './until.ts';

export type Outage = 'peers down' | 'etcd down';

export interface Survival {
  readonly calls: number;
  /** Error counts by message. */
  readonly errors: Readonly<Record<string, number>>;
  /** Keys whose acknowledged writes were lost. */
  readonly faults: readonly string[];
  readonly failovers: number;
  /** Whether a metadata change was refused during the outage, which proves that it took effect. */
  readonly wasChangeRefused: boolean;
}

const HOST = '127.0.0.1';
const LOAD = { workers: 2, keysAWorker: 50, gapMs: 20 };
const ETCD_MEMBERS = [1, 2, 3];
/** Longer than a lease and the time for which clients are blocked. */
const LEASES_EXPIRE_MS = 2000;
const OUTAGE_MS = 6000;
/** Also for ioredis' slot refresh. A busy machine can exceed the defaults without an outage. */
const TIMEOUT_MS = 30_000;

export interface OutageOptions {
  readonly replicas: number;
  /** TLS only, an admin token, and clients that log in as an ACL user. */
  readonly isProduction?: boolean;
}

interface Access {
  /** Undefined: the tenant's own login. */
  readonly user: string | undefined;
  readonly password: string;
  /** Undefined: no TLS. */
  readonly ca: string | undefined;
}

const redisOptionsOf = ({ user, password, ca }: Access) => ({
  username: user === undefined ? 'shop' : `shop:${user}`,
  password,
  ...(ca === undefined ? {} : { tls: { ca } }),
});

export async function survive(outage: Outage, options: OutageOptions): Promise<Survival> {
  const { replicas, isProduction = false } = options;
  await using store =
    outage === 'peers down' ? undefined : await MetadataStoreServers.start('etcd');
  const shape = { nodes: 3, replicas, nodeFlags: ['--memory', '64mb'], storeOf: () => store?.url };
  const tls = isProduction ? await testFiles() : undefined;
  await using cluster = await ClusterProcesses.start({
    ...shape,
    ...(tls && { tls, adminToken: 'outage-admin-token' }),
  });
  const proxy = await cluster.startProxy();
  const { secret } = await cluster.ask('tenant.create', {
    name: 'shop',
    replicas,
    maxQps: 20_000,
  });
  const user = isProduction ? 'app' : undefined;
  const rules = '+@all -@admin ~* &*';
  const created =
    user &&
    (await cluster.ask('user.create', { tenant: 'shop', name: user, rules, isExact: true }));
  const access = {
    user,
    password: created?.secret ?? secret,
    ca: tls && readFileSync(tls.ca, 'utf8'),
  };
  for (const { port } of [proxy, ...cluster.nodes]) await untilServed(port, access);
  const clients = async () => clientsOf(cluster, proxy.port, access);
  await using before = new ClientLoad(await clients(), LOAD);
  await sleep(1000);

  const end = await begin(cluster, store);
  const change = cluster.cachectl('tenant', 'create', 'late', '--timeout', '1s');
  await sleep(LEASES_EXPIRE_MS);
  await using during = new ClientLoad(await clients(), LOAD);
  const [{ exit }] = await Promise.all([change, sleep(OUTAGE_MS - LEASES_EXPIRE_MS)]);
  await end();
  await cluster.untilHealthy();
  await sleep(LEASES_EXPIRE_MS);

  const loads = [before, during];
  await Promise.all(loads.map(async (load) => load.stop()));
  const { receipts } = await cluster.ask('receipt.list', {});
  return {
    calls: before.took.length + during.took.length,
    errors: { ...before.errorMessages, ...during.errorMessages },
    faults: loads.flatMap((load) => load.faults([])),
    failovers: receipts.length,
    wasChangeRefused: exit !== 0,
  };
}

/** @returns a function that ends the outage */
async function begin(
  cluster: ClusterProcesses,
  store: MetadataStoreServers | undefined,
): Promise<() => Promise<unknown>> {
  if (store === undefined) {
    await cluster.kill(...cluster.metas);
    return async () => cluster.start(...cluster.metas);
  }
  await Promise.all(ETCD_MEMBERS.map(async (member) => store.killMember(member)));
  return async () => Promise.all(ETCD_MEMBERS.map(async (member) => store.startMember(member)));
}

/** A new tenant takes a moment to reach every process. */
async function untilServed(port: number, access: Access): Promise<void> {
  await until(`port ${port} serves the tenant`, async () => {
    const client = new Redis({ host: HOST, port, ...redisOptionsOf(access) }).on('error', () => {});
    await client.dbsize().finally(() => client.disconnect());
  });
}

async function clientsOf(
  { nodes }: ClusterProcesses,
  proxyPort: number,
  access: Access,
): Promise<LoadClient[]> {
  const { password, ca } = access;
  const login = redisOptionsOf(access);
  const seeds = nodes.map(({ port }) => ({ host: HOST, port }));
  const ofIoredis = (name: string, client: Redis | Cluster): LoadClient => ({
    name,
    isQuorum: false,
    set: async (key, value) => client.set(key, value),
    get: async (key) => client.get(key),
    close: () => client.disconnect(),
  });
  const sdk = await connect({
    seeds: seeds.map(({ port }) => `${HOST}:${port}`),
    tenant: login.username,
    secret: password,
    ...(ca === undefined ? {} : { tls: { ca } }),
    onReadError: 'throw',
    timeout: TIMEOUT_MS,
    connectTimeout: TIMEOUT_MS,
  });
  return [
    ofIoredis(
      'ioredis',
      new Cluster(seeds, { redisOptions: login, slotsRefreshTimeout: TIMEOUT_MS }),
    ),
    ofIoredis('proxy', new Redis({ host: HOST, port: proxyPort, ...login })),
    {
      name: 'sdk',
      isQuorum: false,
      set: async (key, value) => sdk.set(key, value),
      get: async (key) => {
        const bytes = await sdk.get(key);
        return bytes === undefined ? null : Buffer.from(bytes).toString();
      },
      close: () => void sdk.close(),
    },
  ];
}
