/**
 * Adapters of third-party cluster clients for `steady-client.ts`: one request or transaction per
 * call.
 */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { createCluster as createCluster5 } from 'redis-5';
import type { ClientName } from './steady-plan.ts';
import { lineClient } from './stock/line-client.ts';

export interface StockClient {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
  /** Writes and reads the key in one transaction. */
  transact(key: string, value: string): Promise<unknown>;
}

interface Wanted {
  readonly port: number;
  readonly enableAutoPipelining: boolean;
}

const host = '127.0.0.1';
/** Its default timeout of 250 ms would expire on a busy machine with any server. */
const GLIDE_MS = 5000;

async function ioredis({ port, enableAutoPipelining }: Wanted): Promise<StockClient> {
  const client = new Cluster([{ host, port }], { enableAutoPipelining });
  client.on('error', () => {});
  await new Promise<void>((resolve) => client.once('ready', () => resolve()));
  return {
    get: (key) => client.get(key),
    set: (key, value) => client.set(key, value),
    transact: async (key, value) => {
      const replies = await client.multi().set(key, value).get(key).exec();
      const error = replies?.find(([problem]) => problem !== null)?.[0];
      if (error) throw error;
    },
  };
}

/** What releases 5 and 6 of node-redis have in common. */
interface NodeRedis extends Pick<StockClient, 'get' | 'set'> {
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
  multi(): { set(key: string, value: string): { get(key: string): { exec(): Promise<unknown> } } };
}

const nodeRedis =
  (create: (options: { rootNodes: Array<{ url: string }> }) => NodeRedis) =>
  async ({ port }: Wanted): Promise<StockClient> => {
    const client = create({ rootNodes: [{ url: `redis://${host}:${port}` }] });
    client.on('error', () => {});
    await client.connect();
    return {
      get: (key) => client.get(key),
      set: (key, value) => client.set(key, value),
      transact: (key, value) => client.multi().set(key, value).get(key).exec(),
    };
  };

async function glide({ port }: Wanted): Promise<StockClient> {
  const { ClusterBatch, GlideClusterClient } = await import('@valkey/valkey-glide');
  const client = await GlideClusterClient.createClient({
    addresses: [{ host, port }],
    requestTimeout: GLIDE_MS,
    advancedConfiguration: { connectionTimeout: GLIDE_MS },
  });
  return {
    get: (key) => client.get(key),
    set: (key, value) => client.set(key, value),
    transact: (key, value) => client.exec(new ClusterBatch(true).set(key, value).get(key), true),
  };
}

export const STOCK_CLIENTS: Readonly<Record<ClientName, (wanted: Wanted) => Promise<StockClient>>> =
  {
    ioredis,
    'node-redis': nodeRedis((options) => createCluster(options)),
    'node-redis-5': nodeRedis((options) => createCluster5(options)),
    glide,
    'redis-py': lineClient(['/usr/bin/python3'], 'redis-py.py'),
    phpredis: lineClient(['php'], 'phpredis.php'),
    'go-redis': lineClient(['go', 'run'], 'go-redis.go'),
    jedis: lineClient(['java'], 'JedisLines.java'),
    lettuce: lineClient(['java'], 'LettuceLines.java'),
  };
