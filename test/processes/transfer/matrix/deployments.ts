/** The kinds of source, each with a target, and with the change of topology that it can undergo. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { until } from '../../../harness/until.ts';
import { startCacheNode } from '../../../harness/cache-node.ts';
import { ClusterProcesses } from '../../../harness/cluster-processes.ts';
import { freePort, startRedisProgram, type RedisServer } from '../../../harness/redis-server.ts';
import { at, urlOf } from '../run.ts';
import { MOVING, Store } from './store.ts';

export interface Deployment {
  readonly command: 'import' | 'export';
  readonly url: string;
  readonly variables: Readonly<Record<string, string>>;
  /** The store that the application writes to. */
  readonly source: Store;
  readonly target: Store;
  /** All Redis servers that hold data, on whichever side. */
  readonly redis: Store;
  /** The servers that the transfer reads. */
  readonly read: Store;
  /** Called once the source has its keys. */
  begin?(): Promise<void>;
  /** Waits until every server has the writes so far. */
  settle?(): Promise<void>;
  /** A planned change, which loses nothing. */
  move?(): Promise<void>;
  /** Makes replicas miss all later writes. */
  stall?(): Promise<void>;
  /** Loses a primary, with the writes that it has not replicated. */
  crash?(): Promise<void>;
  /** Replaces the source with an empty server. */
  restart?(): Promise<void>;
}

type Start = (stack: AsyncDisposableStack, program: string) => Promise<Deployment>;

const SLOT = { moving: 15_495, half: 8192, count: 16_384 };

async function redisOf(
  stack: AsyncDisposableStack,
  program: string,
  ...options: string[]
): Promise<RedisServer> {
  const debug = program === 'redis-server' ? ['--enable-debug-command', 'yes'] : [];
  const common = [...debug, '--repl-diskless-sync-delay', '0'];
  return stack.use(await startRedisProgram({ program }, [...common, ...options]));
}

async function importOf(stack: AsyncDisposableStack, seed: { port: number }, source: Store) {
  const node = stack.use(await startCacheNode());
  const target = stack.use(new Store([node.port]));
  const sides = { source: stack.use(source), target, redis: source, read: source };
  return { command: 'import', url: urlOf(seed), variables: at(node), ...sides } as const;
}

async function pairOf(stack: AsyncDisposableStack, program: string) {
  const primary = await redisOf(stack, program);
  const replica = await redisOf(stack, program, '--replicaof', '127.0.0.1', `${primary.port}`);
  const redis = stack.use(new Store([primary.port, replica.port]));
  const settle = async (): Promise<void> => {
    // WAIT covers only the writes of its own connection.
    await redis.client().publish('settle', '');
    await until(
      'the replica has all writes',
      async () => (await redis.client().wait(1, 100)) === 1,
    );
  };
  await settle();
  return { primary, replica, redis, settle };
}

const standalone: Start = async (stack, program) => {
  const server = await redisOf(stack, program);
  return {
    ...(await importOf(stack, server, new Store([server.port]))),
    async restart() {
      await server.stop();
      await redisOf(stack, program, '--port', `${server.port}`);
    },
  };
};

const replicated: Start = async (stack, program) => {
  const { primary, replica, redis, settle } = await pairOf(stack, program);
  return {
    ...(await importOf(stack, replica, new Store([primary.port]))),
    redis,
    read: stack.use(new Store([replica.port])),
    settle,
    stall: async () => void (await redis.client(replica.port).client('PAUSE', 600_000, 'WRITE')),
  };
};

/** Gives each new connection to the next of two replicas, of which the second misses all writes. */
const balanced: Start = async (stack, program) => {
  const { primary, replica, redis, settle } = await pairOf(stack, program);
  const behind = await redisOf(stack, program, '--replicaof', '127.0.0.1', `${primary.port}`);
  const control = stack.use(new Store([behind.port])).client();
  let connections = 0;
  const endpoint = createServer((client) => {
    const upstream = connect([replica, behind][connections++ % 2].port, '127.0.0.1');
    for (const socket of [client, upstream]) socket.on('error', () => {});
    client.on('close', () => upstream.destroy()).pipe(upstream);
    upstream.on('close', () => client.destroy()).pipe(client);
  });
  const port = await freePort();
  await once(endpoint.listen(port, '127.0.0.1'), 'listening');
  stack.defer(() => void endpoint.close());
  redis.ports.push(behind.port);
  return {
    ...(await importOf(stack, { port }, new Store([primary.port]))),
    redis,
    read: stack.use(new Store([replica.port])),
    settle,
    async begin() {
      await redis.client().publish('settle', '');
      await until('both have all writes', async () => (await redis.client().wait(2, 100)) === 2);
      await control.call('REPLICAOF', 'NO', 'ONE');
    },
  };
};

const monitored: Start = async (stack, program) => {
  const { primary, replica, redis, settle } = await pairOf(stack, program);
  const config = `sentinel monitor main 127.0.0.1 ${primary.port} 1\n`;
  const sentinel = stack.use(await startRedisProgram({ program, config }, ['--sentinel']));
  const control = stack.use(new Store([sentinel.port])).client();
  const source = new Store([primary.port]);
  const failOver = async (): Promise<void> => {
    await until('the failover starts', () => control.call('SENTINEL', 'FAILOVER', 'main'));
    const named = async () =>
      String(await control.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main'));
    await until('the replica is promoted', async () => (await named()).endsWith(`${replica.port}`));
    source.ports = redis.ports = [replica.port];
    // The Sentinel has closed its connections.
    await until('it answers', () => source.client().ping());
  };
  return {
    ...(await importOf(stack, sentinel, source)),
    redis,
    settle,
    move: failOver,
    async stall() {
      await redis.client().call('ACL', 'SETUSER', 'default', '-psync', '-sync');
      await redis.client().call('CLIENT', 'KILL', 'TYPE', 'replica');
    },
    async crash() {
      await primary.stop();
      await failOver();
    },
  };
};

/** @param importer the node that a slot of the second node migrates to; the third has no slots */
function migrating(importer: number): Start {
  return async (stack, program) => {
    const starting = [0, 1, 2].map(() => redisOf(stack, program, '--cluster-enabled', 'yes'));
    const servers = await Promise.all(starting);
    const ports = servers.map(({ port }) => port);
    const source = new Store(ports, true);
    const deployment = await importOf(stack, servers[0], source);
    const nodes = ports.map((port) => source.client(port));
    for (const [index, node] of nodes.entries()) {
      await node.call('CLUSTER', 'SET-CONFIG-EPOCH', index + 1);
      const slots = Array.from({ length: SLOT.half }, (_, slot) => index * SLOT.half + slot);
      if (index * SLOT.half < SLOT.count) await node.call('CLUSTER', 'ADDSLOTS', ...slots);
      for (const port of ports.slice(0, index)) await node.cluster('MEET', '127.0.0.1', port);
    }
    await until('the cluster is up', async () => {
      const texts = [
        await source.everywhere('CLUSTER', 'INFO'),
        await source.everywhere('CLUSTER', 'NODES'),
      ];
      return texts.join().match(/cluster_state:ok|master - .* connected/g)?.length === 12;
    });
    const [from, to] = [nodes[1], nodes[importer]];
    const [fromId, toId] = [await from.cluster('MYID'), await to.cluster('MYID')];
    const migrate = async (share: number): Promise<void> => {
      const keys = await from.keys(`${MOVING}*`);
      const moved = keys.slice(0, keys.length * share);
      await from.call('MIGRATE', '127.0.0.1', ports[importer], '', 0, 60_000, 'KEYS', ...moved);
    };
    return {
      ...deployment,
      async begin() {
        await to.cluster('SETSLOT', SLOT.moving, 'IMPORTING', fromId);
        await from.cluster('SETSLOT', SLOT.moving, 'MIGRATING', toId);
        await migrate(0.5);
      },
      async move() {
        await migrate(1);
        for (const node of [to, from]) await node.cluster('SETSLOT', SLOT.moving, 'NODE', toId);
      },
    };
  };
}

async function exportOf(stack: AsyncDisposableStack, program: string, port: number) {
  const server = await redisOf(stack, program);
  const [source, target] = [port, server.port].map((it) => stack.use(new Store([it])));
  return {
    command: 'export',
    url: urlOf(server),
    source,
    target,
    redis: target,
    read: source,
  } as const;
}

const cacheNode: Start = async (stack, program) => {
  const node = stack.use(await startCacheNode());
  return { ...(await exportOf(stack, program, node.port)), variables: at(node) };
};

/** Without replicas, so that the shards of a node that crashes restart empty. */
const cacheCluster: Start = async (stack, program) => {
  const cluster = stack.use(await ClusterProcesses.start({ nodes: 3, replicas: 0, metaPeers: 1 }));
  // Other cells run at the same time, and must not make a node miss its lease.
  await cluster.ask('meta.set-lease', { leaseMs: 3000 });
  const deployment = await exportOf(stack, program, (await cluster.startProxy()).port);
  const read = stack.use(new Store(cluster.nodes.map(({ port }) => port)));
  return {
    ...deployment,
    read,
    variables: { CACHECTL_META: cluster.meta },
    async crash() {
      await cluster.kill(cluster.nodes[2]);
      read.ports.pop();
      await until('all shards are served', () => deployment.source.contents());
    },
  };
};

export const SOURCES = {
  standalone,
  replica: replicated,
  'reader endpoint': balanced,
  Sentinel: monitored,
  'resharding cluster': migrating(0),
  'growing cluster': migrating(2),
  cachectl: cacheNode,
  'cachectl cluster': cacheCluster,
} as const;

export type SourceKind = keyof typeof SOURCES;
