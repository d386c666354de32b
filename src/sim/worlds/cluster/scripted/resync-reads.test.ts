/** A replica shows the state before a full sync or after it, and none in between. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { SimClient, type Request } from '../../../../../test/harness/simulated/client.ts';
import {
  FIRST,
  isApplying,
  SECOND,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { Runtime } from '../../../../base/runtime/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const REPLICA_PORT = 6390;
const KEYS = 3000;
const namesOf = (word: string) => Array.from({ length: KEYS }, (_, at) => `{t}${word}${at}`);
const [OLD, NEW] = [namesOf('old'), namesOf('new')];
/** 30 of these exist in either state. */
const SAMPLE = [...OLD, ...NEW].filter((_, at) => at % 100 === 0);

const patient = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 64 * 1024 ** 2, scriptMsMax: 60_000 },
  cluster: {
    ...(options.cluster ?? assert.fail()),
    ...{ replicaPort: REPLICA_PORT, replicaLagMsMax: 60_000 },
  },
});

/** Requests can arrive between two turns only if turns take time. */
const withSlowTurns = ({ timers, ...runtime }: Runtime): Runtime => ({
  ...runtime,
  timers: {
    after: (delayMs, callback) => timers.after(delayMs, callback),
    defer: (callback) => void timers.after(2, callback),
  },
});

class SyncWorld extends World {
  readonly replica = this.cluster.nodeOf(FIRST, 'replica');
  readonly #writer = this.connect('slow');
  #readers = 0;

  constructor(change = patient, clockReadUs?: number) {
    super(change, clockReadUs, {}, withSlowTurns);
    this.ask(this.#writer, ['MSET', ...OLD.flatMap((key) => [key, 'v'])]);
    this.untilReplicated();
  }

  get isReplacing(): boolean {
    return isApplying(this.node(this.replica));
  }

  reader(port: 'replica' | 'client'): SimClient {
    const { cluster, replica: host } = this;
    const client =
      port === 'client'
        ? cluster.connect(host)
        : new SimClient(cluster, `reader${this.#readers++}`, { host, port: REPLICA_PORT });
    cluster.until(() => client.isConnected);
    this.ask(client, ['AUTH', 'slow', 'any'], ['READONLY']);
    return client;
  }

  /** The replica misses a transaction that replaces every key, and begins a full sync. */
  beginSync(): void {
    const { cluster } = this;
    const overflow = Array.from({ length: 12 }, () => ['SET', SECOND, 'x'.repeat(400_000)]);
    const other = this.connect('other');
    const heal = cluster.cutOff(this.primary, [this.replica]);
    this.ask(other, ...overflow);
    const added = ['MSET', ...NEW.flatMap((key) => [key, 'v'])];
    this.ask(this.#writer, ['MULTI'], ['DEL', ...OLD], added, ['EXEC']);
    heal();
    const held = this.node(this.replica).cluster?.replication.held(cluster.shardOf(FIRST).id);
    cluster.stepUntil(1, () => held?.isBeingRenewed === true && held.copiedBytes > 0);
  }
}

const EVENTS: Record<string, (world: SyncWorld) => unknown> = {
  nothing: () => {},
  'a split': ({ cluster }) =>
    cluster.atLeader((it) => it.call('shard.split', { all: true }, 5000, () => {})),
  'a failover': ({ cluster, primary }) => cluster.process(primary).kill(),
};

test.each(Object.keys(EVENTS))('with %s while it is applied', (event) => {
  const world = new SyncWorld();
  const requests: Request[] = [['DBSIZE'], ['EXISTS', ...SAMPLE]];
  const readers = (['replica', 'client'] as const).flatMap((port) =>
    requests.map((request) => ({ client: world.reader(port), request, sent: 0 })),
  );
  const readUntil = (isOver: () => boolean): void => {
    world.cluster.until(() => {
      for (const reader of readers.filter(({ client, sent }) => client.replies.length === sent)) {
        reader.client.send(reader.request);
        reader.sent++;
      }
      return isOver();
    });
  };
  world.beginSync();
  readUntil(() => world.isReplacing);
  EVENTS[event](world);
  readUntil(() => !world.isReplacing);
  const replies = new Set(readers.flatMap(({ client }) => client.replies));
  // A port that shows no copy of the shard counts 0 keys.
  const isRight = /^(3000|30|0|(MOVED|CLUSTERDOWN) .*)$/;
  expect([...replies].filter((reply) => !isRight.test(reply))).toEqual([]);
  if (event === 'a split') return;
  world.cluster.run(1000);
  expect(world.ask(world.reader('client'), ['EXISTS', NEW[0], NEW[1], OLD[0]])).toBe('2');
});

const unbuffered = (options: NodeOptions): NodeOptions => {
  const { cluster = assert.fail(), ...rest } = patient(options);
  return { ...rest, cluster: { ...cluster, replicationRules: { buffersSync: () => false } } };
};

const ALL_KEYS: Request[][] = [
  [['DBSIZE']],
  [['MULTI'], ['DBSIZE'], ['EXEC']],
  [['EVAL_RO', "local keys = redis.pcall('KEYS', '*') return keys.err and keys or #keys", '0']],
];

test.each([false, true])(
  'it shows all keys, or says that it is loading; buffered: %s',
  (isBuffered) => {
    const world = new SyncWorld(isBuffered ? patient : unbuffered);
    const { cluster, replica } = world;
    const held = world.node(replica).cluster?.replication.held(cluster.shardOf(FIRST).id);
    const readers = ALL_KEYS.map((requests) => ({ requests, client: world.reader('replica') }));
    const seen = new Set<string>();
    const read = (): void => {
      for (const { client, requests } of readers) client.send(...requests);
      cluster.until(() => readers.every((it) => it.client.replies.length === it.requests.length));
      for (const { client } of readers)
        for (const reply of client.replies.splice(0)) seen.add(reply);
    };
    world.beginSync();
    while (held?.isWhole !== true) read();
    read();
    const counts = [...seen].filter((it) => !/^(OK|QUEUED|LOADING .*|EXECABORT .*)$/.test(it));
    expect(counts).toEqual([`${KEYS}`]);
    expect([...seen].some((it) => it.startsWith('LOADING'))).toBe(!isBuffered);
  },
);

test('SCAN and RANDOMKEY say that it is loading too @all', () => {
  const world = new SyncWorld(unbuffered);
  const reader = world.reader('replica');
  const areLoading = (): boolean[] =>
    [['SCAN', '0'], ['RANDOMKEY']].map((it) => world.ask(reader, it).startsWith('LOADING'));
  expect(areLoading()).toEqual([false, false]);
  world.beginSync();
  expect(areLoading()).toEqual([true, true]);
  world.untilReplicated();
  expect(areLoading()).toEqual([false, false]);
});

test('it waits for a script that reads all keys, and other requests go on', () => {
  const world = new SyncWorld();
  const [reader, other] = [world.reader('replica'), world.reader('client')];
  world.beginSync();
  const count = "redis.call('DBSIZE')";
  const script = `for _ = 1, 300 do ${spin(100)} assert(${count} == ${KEYS}) end return 'whole'`;
  reader.send(['EVAL_RO', script, '0']);
  world.cluster.until(() => world.isReplacing);
  other.send(['PING']);
  world.cluster.run(200);
  expect([other.replies, reader.replies]).toEqual([['PONG'], []]);
  world.untilReplicated();
  expect(reader.replies).toEqual(['whole']);
  world.expectReplicated();
});

test('a script with a key that counts all keys sees no later write to another shard @all', () => {
  const world = new SyncWorld();
  const { cluster } = world;
  const before = cluster.shardOf(FIRST);
  expect(cluster.call('shard.split', { shard: before.id })?.ok).toBe(true);
  cluster.run(500);
  const key = namesOf('')
    .map((name) => name.slice(3))
    .find((it) => {
      const { id, slotFirst } = cluster.shardOf(it);
      const isPart = slotFirst >= before.slotFirst && slotFirst <= before.slotLast;
      return isPart && id !== cluster.shardOf(FIRST).id;
    });
  const [reader, writer] = [world.reader('replica'), world.connect('slow')];
  const count = "redis.call('DBSIZE')";
  reader.send([
    'EVAL_RO',
    `local first = ${count} ${spin(2000)} return {first, ${count}}`,
    '1',
    FIRST,
  ]);
  cluster.run(300);
  expect(world.ask(writer, ['SET', key ?? assert.fail(), 'v'], ['WAIT', '1', '500'])).toBe('1');
  cluster.until(() => reader.replies.length > 0);
  expect(reader.replies.splice(0)).toEqual([`${KEYS},${KEYS}`]);
  expect(world.ask(reader, ['DBSIZE'])).toBe(`${KEYS + 1}`);
});

test('a script on another shard does not count half of a large change @all', () => {
  const world = new SyncWorld(patient, 200);
  const { cluster, replica } = world;
  cluster.atLeader((it) =>
    it.call('shard.split', { shard: cluster.shardOf(FIRST).id }, 20_000, () => {}),
  );
  cluster.run(2000);
  const isElsewhere = (key: string): boolean =>
    cluster.nodeOf(key, 'replica') === replica && cluster.shardOf(key) !== cluster.shardOf(FIRST);
  const key = Array.from({ length: 100 }, (_, at) => `key${at}`).find(isElsewhere) ?? assert.fail();
  const count = ['EVAL_RO', "return redis.call('DBSIZE')", '1', key];
  const reader = world.reader('replica');
  const pairs = Array.from({ length: KEYS }, (_, at) => [`{t}more${at}`, 'x'.repeat(1000)]);
  world.connect('slow').send(['MSET', ...pairs.flat()]);
  cluster.stepUntil(1, () => world.isReplacing);
  expect(world.ask(reader, count)).toMatch(/^LOADING/);
  world.untilReplicated();
  expect(world.ask(reader, count)).toBe(`${2 * KEYS}`);
});
