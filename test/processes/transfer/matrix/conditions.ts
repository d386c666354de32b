/** The restrictions of the Redis side of a transfer, and the events that can happen during it. */
import assert from 'node:assert/strict';
import { cachectl } from '../../../harness/cachectl.ts';
import { until } from '../../../harness/until.ts';
import { clientOf, type Words } from '../data.ts';
import { SOURCES, type Deployment, type SourceKind } from './deployments.ts';
import { keyOf, KEYS, range, writeOf } from './store.ts';

const FREE_BYTES = 2 * 1024 * 1024;
/** As in docs/migration.md, without the commands that managed services block. */
const READER = '~* &* +@read +@connection +info +psubscribe +cluster|slots -client -memory';
const WRITER = '~* +@all -restore -client -config -memory';

/** Applies the restriction, and returns the URL to use. */
type Restriction = (deployment: Deployment, stack: AsyncDisposableStack) => Promise<string>;

export const RESTRICTIONS = {
  'no restriction': ({ url }) => Promise.resolve(url),
  async 'blocked commands'({ url, redis, command }) {
    const rules = (command === 'import' ? READER : WRITER).split(' ');
    await redis.everywhere('ACL', 'SETUSER', 'limited', 'on', '>secret', ...rules);
    return url.replace('//', '//limited:secret@');
  },
  async 'near maxmemory'({ url, redis }) {
    for (const client of redis.ports.map((port) => redis.client(port))) {
      const used = Number(/^used_memory:(\d+)/m.exec(await client.info('memory'))?.[1]);
      await client.config('SET', 'maxmemory-policy', 'allkeys-lru');
      await client.config('SET', 'maxmemory', used + FREE_BYTES);
    }
    return url;
  },
  async loading({ url, redis }, stack) {
    const port = redis.ports[Math.min(1, redis.ports.length - 1)];
    const [loader, client] = [stack.use(clientOf(port)), redis.client(port)];
    await client.config(
      'SET',
      'key-load-delay',
      1500,
      'loading-process-events-interval-bytes',
      1024,
    );
    let isLoaded = false;
    void Promise.allSettled([loader.call('DEBUG', 'RELOAD')]).then(() => (isLoaded = true));
    await until('it loads', async () => isLoaded || /^loading:1/m.test(await client.info()));
    return url;
  },
  /** The test chooses the program. */
  'Redis 6.2': ({ url }) => Promise.resolve(url),
} as const satisfies Record<string, Restriction>;

export type RestrictionName = keyof typeof RESTRICTIONS;

interface Event {
  /** Default: all. */
  readonly kinds?: readonly SourceKind[];
  /** Whether a transfer must succeed in spite of it. */
  readonly isHarmless: boolean;
  /** The indexes of the keys that the application deletes, so that no copy need remain. */
  readonly deleted?: readonly number[];
  /** Before the transfer starts. */
  prepare?(deployment: Deployment): Promise<void>;
  happen(deployment: Deployment): Promise<void>;
}

const kindsExcept = (...others: string[]): SourceKind[] =>
  Object.keys(SOURCES).filter((kind): kind is SourceKind => !others.includes(kind));

const FEW = range(30).map((index) => index * 7);
const deletions = (indexes: readonly number[]): Words[] => indexes.map((it) => ['DEL', keyOf(it)]);

/** Overwrites, deletes and creates keys, some in a database that was empty. */
async function write({ source }: Deployment): Promise<void> {
  const changed = [...range(200).map((index) => 300 + index), ...range(40).map((it) => KEYS + it)];
  await source.write([...changed.map((index) => writeOf(index, 'new')), ...deletions(FEW)]);
  await source.write([writeOf(1, 'late')], source.databases.at(-1));
}

async function writeAndSettle(deployment: Deployment): Promise<void> {
  await write(deployment);
  await deployment.settle?.();
}

/** Imports the target while it is too full to read its large values, and then deletes a few keys. */
async function importAllButSome({ url, variables, source, target }: Deployment): Promise<void> {
  const client = target.client();
  for (const index of range(3)) await client.set(`large:${index}`, 'x'.repeat(800_000));
  await client.config('SET', 'maxmemory-policy', 'allkeys-lru');
  const { output } = await until('the large values are skipped', async () => {
    await source.client().del(range(3).map((index) => `large:${index}`));
    const used = Number(/^used_memory:(\d+)/m.exec(await client.info('memory'))?.[1]);
    await client.config('SET', 'maxmemory', used + 1_200_000);
    const ended = await cachectl(['import', url, '--yes'], variables);
    return ended.exit === 5 && ended;
  });
  assert.match(output, /Skipped:\n.*: 3\n/);
  await client.config('SET', 'maxmemory', 0);
  await source.write(deletions(FEW));
}

async function importAll({ url, variables }: Deployment): Promise<void> {
  const { exit, output } = await cachectl(['import', url, '--yes'], variables);
  assert.equal(exit, 0, output);
}

/** Loses too few keys for the guard against mass deletions. */
async function importAndCrash(deployment: Deployment): Promise<void> {
  const { read, source, target } = deployment;
  const spared = (await read.client(read.ports.at(-1)).keys('*')).slice(10);
  for (const side of [source, target]) await side.client().del(spared);
  await importAll(deployment);
  await deployment.crash?.();
}

async function importAndFlush(deployment: Deployment): Promise<void> {
  const { source } = deployment;
  await importAll(deployment);
  await source.client().flushdb();
  await source.write(range(KEYS - 10).map((index) => writeOf(index, 'refilled')));
}

export const EVENTS = {
  writes: { isHarmless: true, deleted: FEW, happen: writeAndSettle },
  'writes in a gap of the feed': {
    kinds: kindsExcept('cachectl cluster'),
    isHarmless: true,
    deleted: FEW,
    async happen(deployment) {
      const { read, source } = deployment;
      await read.everywhere('CLIENT', 'KILL', 'TYPE', 'pubsub');
      await read.everywhere('CLIENT', 'KILL', 'TYPE', 'normal');
      await until('the test is connected again', () => source.everywhere('PING'));
      await writeAndSettle(deployment);
    },
  },
  'writes that one server behind the address misses': {
    kinds: ['reader endpoint'],
    isHarmless: true,
    deleted: FEW,
    happen: writeAndSettle,
  },
  'a way back to keys that the import has skipped': {
    kinds: ['cachectl'],
    isHarmless: false,
    deleted: FEW,
    prepare: importAllButSome,
    happen: () => Promise.resolve(),
  },
  'a way back to keys that a shard has lost since the import': {
    kinds: ['cachectl cluster'],
    isHarmless: false,
    prepare: importAndCrash,
    happen: () => Promise.resolve(),
  },
  'a way back to keys that were flushed since the import': {
    kinds: ['cachectl'],
    isHarmless: false,
    prepare: importAndFlush,
    happen: () => Promise.resolve(),
  },
  'a planned move': {
    kinds: ['Sentinel', 'resharding cluster', 'growing cluster'],
    isHarmless: true,
    async happen(deployment) {
      await deployment.move?.();
      await deployment.source.write(range(100).map((index) => writeOf(index, 'moved')));
    },
  },
  'a stalled replica': {
    kinds: ['replica'],
    isHarmless: false,
    deleted: FEW,
    async happen(deployment) {
      await deployment.stall?.();
      await write(deployment);
    },
  },
  'a crash that loses keys': {
    kinds: ['Sentinel', 'cachectl cluster'],
    isHarmless: false,
    async prepare(deployment) {
      await deployment.stall?.();
      await deployment.source.write(range(9).map((index) => writeOf(KEYS + index, 'unreplicated')));
    },
    happen: async (deployment) => deployment.crash?.(),
  },
  'a restart': {
    kinds: ['standalone'],
    isHarmless: false,
    happen: async (deployment) => deployment.restart?.(),
  },
  'a flush of one node': {
    isHarmless: false,
    async happen({ source, read, command }) {
      await (command === 'export' ? read : source).client().flushall();
    },
  },
  'the deletion of most keys': {
    isHarmless: false,
    happen: ({ source }) => source.write(deletions(range(KEYS * 0.9))),
  },
  evictions: {
    kinds: ['standalone', 'Sentinel', 'resharding cluster'],
    isHarmless: false,
    async happen({ source }) {
      const client = source.client();
      await client.config('SET', 'maxmemory-policy', 'volatile-random');
      await client.config('SET', 'maxmemory', 1);
      await until('it has evicted', async () => /expires=0,/.test(await client.info('keyspace')));
      await client.config('SET', 'maxmemory', 0);
    },
  },
  'a flush of the target': {
    isHarmless: false,
    happen: async ({ target }) => void (await target.client().flushall()),
  },
} as const satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;

export const eventOf = (name: EventName): Event => EVENTS[name];
