/** Cluster clients with a typical configuration, for load tests. */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import type { LoadClient } from './client-load.ts';

export interface StockOptions {
  readonly host: string;
  readonly ports: readonly number[];
  /** A tenant with quorum acknowledgement. Undefined for the default tenant. */
  readonly quorum?: { readonly tenant: string; readonly secret: string } | undefined;
  /** The command timeout. Without it, a client would wait forever for an unresponsive server. */
  readonly commandMs: number;
}

export function ioredisClient(name: string, options: StockOptions): LoadClient {
  const { host, ports, quorum, commandMs } = options;
  const client = new Cluster(
    ports.map((port) => ({ host, port })),
    {
      redisOptions: {
        commandTimeout: commandMs,
        ...(quorum === undefined ? {} : { username: quorum.tenant, password: quorum.secret }),
      },
    },
  );
  // The commands report the same errors.
  client.on('error', () => {});
  return {
    name,
    isQuorum: quorum !== undefined,
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => client.disconnect(),
  };
}

export async function nodeRedisClient(name: string, options: StockOptions): Promise<LoadClient> {
  const { host, ports, quorum, commandMs } = options;
  const client = createCluster({
    rootNodes: ports.map((port) => ({ socket: { host, port } })),
    defaults: {
      // The socket timeout closes the connection to an unresponsive server, and fails its pending
      // commands. Pings keep an idle connection from timing out too.
      socket: { socketTimeout: commandMs },
      pingInterval: commandMs / 4,
      ...(quorum === undefined ? {} : { username: quorum.tenant, password: quorum.secret }),
    },
  });
  client.on('error', () => {});
  await client.connect();
  return {
    name,
    isQuorum: quorum !== undefined,
    set: (key, value) => within(commandMs, client.set(key, value)),
    get: (key) => within(commandMs, client.get(key)),
    close: () => client.destroy(),
  };
}

/** node-redis' own timeout no longer applies once a command has been sent. */
async function within<T>(ms: number, reply: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('no reply in time')), ms);
  });
  return Promise.race([reply, late]).finally(() => clearTimeout(timer));
}
