/**
 * How long a server stalls other clients while a large collection is read, copied, deleted or moved
 * to another node: see `stall-probe.ts`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { ClusterProcesses } from '../../test/harness/cluster-processes.ts';
import type { Contender } from './redis-servers.ts';
import { StallProbe } from './stall-probe.ts';

const KEY = 'large';
const OTHER_KEY = 'other';
/** Copied for each kind of deletion, because filling a collection takes ten times as long. */
const KEPT_KEY = 'kept';
const FILLED_TOGETHER = 1000;
const NUMBER_DIGITS = 12;
/** The time for background freeing after a command. */
const SETTLE_MS = 2000;
const WARM_UP_MS = 10_000;

interface Kind {
  readonly name: string;
  readonly add: string;
  /** The arguments for the element with this number. */
  readonly element: (number: string) => readonly string[];
  /** A command that returns the whole collection, and one that rebuilds it. */
  readonly read: readonly string[];
  readonly store: readonly string[];
}

const KINDS: readonly Kind[] = [
  {
    name: 'hash',
    add: 'HSET',
    element: (number) => [`fld:${number}`, 'v'.repeat(16)],
    read: ['HGETALL', KEY],
    store: ['COPY', KEY, OTHER_KEY],
  },
  {
    name: 'set',
    add: 'SADD',
    element: (number) => [`mem:${number}`],
    read: ['SMEMBERS', KEY],
    store: ['SUNIONSTORE', OTHER_KEY, KEY],
  },
  {
    name: 'sorted set',
    add: 'ZADD',
    element: (number) => [`${Number(number)}`, `mem:${number}`],
    read: ['ZRANGE', KEY, '0', '-1'],
    store: ['ZRANGESTORE', OTHER_KEY, KEY, '0', '-1'],
  },
  {
    name: 'list',
    add: 'RPUSH',
    element: (number) => [`elm:${number}`],
    read: ['LRANGE', KEY, '0', '-1'],
    store: ['SORT', KEY, 'ALPHA', 'STORE', OTHER_KEY],
  },
];

/** The ways to delete a collection. The last one removes all keys. */
const ENDS: ReadonlyArray<readonly string[]> = [
  ['DEL', KEY],
  ['UNLINK', KEY],
  ['SET', KEY, 'string'],
  ['PEXPIRE', KEY, '1'],
  ['FLUSHDB'],
];

async function fill(client: Redis | Cluster, { add, element }: Kind, size: number): Promise<void> {
  for (let from = 0; from < size; from += FILLED_TOGETHER) {
    const count = Math.min(FILLED_TOGETHER, size - from);
    const elements = Array.from({ length: count }, (_, at) =>
      element(`${from + at}`.padStart(NUMBER_DIGITS, '0')),
    );
    await client.call(add, KEY, ...elements.flat());
  }
}

/** The longest stall during `work` and the background work that follows it. */
async function stallOf(
  server: Pick<Contender, 'port' | 'pid'>,
  work: () => Promise<unknown>,
): Promise<string> {
  const probe = await StallProbe.begin(server);
  await work();
  await sleep(SETTLE_MS);
  return (await probe.end()).toFixed(1);
}

const clientOf = ({ port }: { readonly port: number }): Redis =>
  new Redis(port, { commandTimeout: 600_000 });

/**
 * @param readSize the size for reads and copies, which is smaller because a client must receive it
 */
export async function compareStalls(
  contenders: readonly Contender[],
  size: number,
  readSize: number,
  types: readonly string[],
): Promise<void> {
  console.log(`\nLongest stall, in ms of the server's processor time; ${size} elements`);
  for (const kind of KINDS.filter(({ name }) => types.includes(name))) {
    for (const contender of contenders) {
      const client = clientOf(contender);
      const cells: string[] = [];
      await client.flushall();
      await fill(client, kind, readSize);
      for (const command of [kind.read, kind.store]) {
        const [name, ...args] = command;
        const stall = await stallOf(contender, () => client.callBuffer(name, ...args));
        cells.push(`${name} of ${readSize} ${stall}`);
      }
      await client.flushall();
      await fill(client, kind, size);
      await client.rename(KEY, KEPT_KEY);
      for (const [name, ...args] of ENDS) {
        await client.copy(KEPT_KEY, KEY, 'REPLACE');
        cells.push(`${name} ${await stallOf(contender, () => client.call(name, ...args))}`);
      }
      client.disconnect();
      console.log(`  ${kind.name}, ${contender.name}: ${cells.join(', ')}`);
    }
  }
}

/** A third node replaces one of two that hold all data: it gets a full sync, then the shards. */
export async function stallsOfMoves(size: number, types: readonly string[]): Promise<void> {
  console.log(
    `\nThe same of each node while a third one takes the place of the first; ${size} elements`,
  );
  for (const kind of KINDS.filter(({ name }) => types.includes(name))) {
    await using cluster = await ClusterProcesses.start({
      ...{ nodes: 2, replicas: 1, metaPeers: 1 },
      nodeFlags: ['--memory', '2gb'],
    });
    const [first] = cluster.nodes;
    const client = new Cluster([{ port: first.port, host: '127.0.0.1' }]);
    await fill(client, kind, size);
    client.disconnect();
    await cluster.addNode();
    // Wait for the node's warm-up to end.
    await sleep(WARM_UP_MS);
    const nodes = await Promise.all(cluster.nodes.map(serverOf));
    const probes = await Promise.all(nodes.map((node) => StallProbe.begin(node)));
    const { exit, output } = await cluster.cachectl('node', 'drain', first.name, '--wait');
    const stalls = await Promise.all(probes.map((probe) => probe.end()));
    if (exit !== 0) throw new Error(output);
    console.log(`  ${kind.name}: ${stalls.map((stall) => stall.toFixed(1)).join(', ')}`);
  }
}

async function serverOf({
  port,
}: {
  readonly port: number;
}): Promise<{ port: number; pid: number }> {
  const client = clientOf({ port });
  const pid = Number(/^process_id:(\d+)/m.exec(await client.info('server'))?.[1]);
  client.disconnect();
  return { port, pid };
}
