/** Nodes that consist of only an engine and replication. The test writes to them directly. */
import assert from 'node:assert/strict';
import {
  asEpoch,
  asNodeId,
  asShardId,
  changeShards,
  shardSlots,
  slotOfKey,
  type NodeId,
  type Shard,
  type ShardChange,
  type ShardMap,
} from '../../../src/model/index.ts';
import {
  EDIT,
  Engine,
  findGroup,
  GroupEdit,
  increment,
  newId,
  TYPE,
  type Domain,
  type FieldTable,
  type List,
  type PolicyName,
  type SortedSet,
  type Stream,
} from '../../../src/engine/index.ts';
import {
  digestShards,
  Replication,
  shardsBySlot,
  type ReplicationRules,
  type ShardDigest,
} from '../../../src/node/replication/index.ts';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import type { NetworkSettings } from '../../../src/sim/kernel/network.ts';
import type { SimProcess } from '../../../src/sim/kernel/process.ts';
import { SimWorld, REPLICATION_PORT } from './world.ts';

export const SHARDS = 3;
/** The engine's maintenance budget before each edit, in which it removes expired keys. */
const HOUSEKEEPING_BYTES = 4096;
export const NAMES = ['a', 'b', 'c', 'd'] as const;

export const LATENCY = { shape: 'uniform', minUs: 100, spreadUs: 300 } as const;

export function idOf(name: string): NodeId {
  return asNodeId(name.repeat(40));
}

export class TestNode {
  readonly name: string;
  readonly process: SimProcess;
  engine: Engine | undefined;
  domain: Domain | undefined;
  replication: Replication | undefined;
  readonly #world: ReplicationWorld;

  constructor(world: ReplicationWorld, name: string) {
    this.name = name;
    this.#world = world;
    this.process = world.add(name, (runtime) => this.#run(runtime));
  }

  #run(runtime: Runtime): void {
    const now = (): number => Math.floor(runtime.clock.wallUs() / 1000);
    const engine = new Engine({
      memoryBytes: this.#world.memoryBytes,
      random: runtime.random,
      isOwn: (of, octets, start, length) =>
        this.replication?.mayEvict(of, octets, start, start + length) === true,
      onRemoval: (domain, octets, start, length) =>
        this.replication?.removed(domain, octets, start, length),
      onFieldsExpired: (domain, ref) => this.#fieldsExpired(domain, ref),
    });
    engine.nowMs = now();
    const domain = engine.addDomain(0, this.#world.policy);
    this.engine = engine;
    this.domain = domain;
    this.replication = new Replication({
      runtime,
      spaces: {
        engine,
        all: () => [domain],
        numbered: (namespace) => (namespace <= this.#world.namespaceMax ? domain : undefined),
        numberOf: () => this.#world.namespace,
        wasRemoved: () => false,
      },
      clusterId: () => 'test',
      nodeId: idOf(this.name),
      credentialFor: () => 'secret',
      isCredential: (text) => text === 'secret',
      backlogBytesMax: this.#world.backlogBytesMax,
      walkBuckets: 2,
      pieceBytes: 1000,
      bytesOf: () => 0,
      hasCollections: () => false,
      areHome: () => false,
      itemsOf: () => 1,
      nowUs: () => runtime.clock.monotonicUs(),
      hasLease: () => true,
      afterReplies: (callback) => runtime.timers.defer(callback),
      isOverloaded: () => false,
      onBatch: () => {
        engine.nowMs = now();
      },
      onApplied: () => this.#world.onApplied(),
      rules: this.#world.rules,
    });
    this.replication.sources.listen({ host: this.name, port: REPLICATION_PORT }, assert.ifError);
    this.learn();
  }

  #fieldsExpired(domain: Domain, ref: number): void {
    const { engine, replication } = this;
    if (engine === undefined || replication === undefined) return;
    const { arena, collections } = engine;
    const start = arena.keyStart(ref);
    const key = arena.octets(ref).slice(start, start + arena.keyLength(ref));
    const slot = slotOfKey(key, 0, key.length);
    replication.changed(domain, key, 0, key.length, slot, ref);
    collections.store.journal.out.clear();
  }

  /** Applies the world's shard map, as if the leader had pushed it. */
  learn(): void {
    const { map, addresses } = this.#world;
    this.replication?.applyMap(map, addresses);
  }

  /** @param shardBySlot how slots are grouped; default: by the map */
  digests(shardBySlot = shardsBySlot(this.#world.map.shards)): Map<number, ShardDigest> {
    const { engine, domain } = this;
    if (engine === undefined || domain === undefined) return new Map();
    engine.nowMs = Math.floor(this.process.clock.wallUs() / 1000);
    return digestShards(
      { engine, all: () => [domain], numbered: () => domain, numberOf: () => 0 },
      shardBySlot,
    );
  }
}

/** Four nodes. The first three are each the primary of one shard, which has one replica. */
export class ReplicationWorld extends SimWorld {
  readonly nodes: TestNode[];
  readonly addresses = new Map(
    NAMES.map((name) => [idOf(name), { host: name, port: REPLICATION_PORT }]),
  );
  map: ShardMap;

  readonly backlogBytesMax: number;
  /** The memory of each node that starts from now on. */
  memoryBytes = 4 * 1024 * 1024;
  policy: PolicyName = 'lru';
  /** The namespace number that primaries write, and the highest that followers know. */
  namespace = 0;
  namespaceMax = 0;
  /** Called for each effect that a follower applies. */
  onApplied = (): void => {};
  readonly rules: Partial<ReplicationRules>;

  constructor(
    seed: number,
    network: Partial<NetworkSettings>,
    backlogBytesMax = 1024 * 1024,
    rules: Partial<ReplicationRules> = {},
  ) {
    super({ seed, network: { latency: LATENCY, ...network } });
    this.backlogBytesMax = backlogBytesMax;
    this.rules = rules;
    this.map = {
      epoch: asEpoch(1),
      shards: shardSlots(SHARDS).map((slots, index) => ({
        id: asShardId(index),
        ...slots,
        primary: idOf(NAMES[index % 3]),
        replicas: [idOf(NAMES[(index + 1) % 3])],
        learners: [],
        epoch: asEpoch(1),
      })),
    };
    this.nodes = NAMES.map((name) => new TestNode(this, name));
    this.run(100);
  }

  node(id: NodeId | null): TestNode | undefined {
    return this.nodes.find(({ name }) => idOf(name) === id);
  }

  /** The parts of a running node. */
  running(name: string) {
    const { engine, domain, replication, process } = this.node(idOf(name)) ?? {};
    const isThere = engine !== undefined && domain !== undefined && process !== undefined;
    if (!isThere || replication === undefined) throw new Error(`${name} does not run`);
    return { engine, domain, replication, process };
  }

  /** Restarts all nodes empty, with this eviction policy and memory limit. */
  restart(policy: PolicyName, memoryBytes: number): void {
    this.policy = policy;
    this.memoryBytes = memoryBytes;
    for (const { process } of this.nodes) process.kill();
    for (const { process } of this.nodes) process.start();
    this.run(100);
  }

  /** Names of keys in a shard. */
  keysOf(shard: number, count: number): string[] {
    const keys: string[] = [];
    for (let i = 0; keys.length < count; i++) {
      const key = `key:${i}`;
      if (this.shardOf(Buffer.from(key)).id === shard) keys.push(key);
    }
    return keys;
  }

  change(shard: Shard, change: Omit<ShardChange, 'id'>): void {
    this.map = changeShards(this.map, [{ id: shard.id, ...change }]);
    for (const node of this.nodes) if (node.process.status === 'running') node.learn();
  }

  shardOf(key: Uint8Array): Shard {
    const slot = slotOfKey(key, 0, key.length);
    const shard = this.map.shards.find(({ slotLast }) => slot <= slotLast);
    if (shard === undefined) throw new Error(`slot ${slot} has no shard`);
    return shard;
  }

  /** Sets a key at its primary, like `SET`. An empty value deletes it. */
  write(keyText: string, value: string, ttlMs: number): void {
    const node = this.node(this.shardOf(Buffer.from(keyText)).primary);
    if (node?.process.status !== 'running') return;
    this.simulation.step(node.process, 'write', () => this.#set(node, keyText, value, ttlMs));
  }

  #set(
    { engine, domain, replication, process }: TestNode,
    keyText: string,
    value: string,
    ttlMs: number,
  ): void {
    if (engine === undefined || domain === undefined || replication === undefined) return;
    const key = Buffer.from(keyText);
    engine.nowMs = Math.floor(process.clock.wallUs() / 1000);
    const bytes = Buffer.from(value);
    const slot = slotOfKey(key, 0, key.length);
    if (value === '') {
      const old = engine.find(domain, key, 0, key.length);
      if (old === 0) return;
      engine.remove(domain, old);
      replication.changed(domain, key, 0, key.length, slot, 0);
    } else {
      const deadlineMs = ttlMs === 0 ? 0 : engine.nowMs + ttlMs;
      const ref = engine.set(domain, key, 0, key.length, bytes, 0, bytes.length, deadlineMs);
      replication.changed(domain, key, 0, key.length, slot, ref);
    }
  }

  /**
   * Sets an element of a collection, or removes it if `value` is undefined. The key's number
   * determines the collection's type. In a list, `element` is an index.
   *
   * @param fieldTtlMs the TTL of a hash field; 0: none
   */
  edit(
    keyNumber: number,
    element: number,
    value: string | undefined,
    ttlMs = 0,
    fieldTtlMs = 0,
  ): void {
    const key = Buffer.from(`key:${keyNumber}`);
    const node = this.node(this.shardOf(key).primary);
    if (node?.process.status !== 'running') return;
    const type = (['hash', 'sortedSet', 'list', 'set', 'stream'] as const)[keyNumber % 5];
    this.simulation.step(node.process, 'edit', () =>
      this.#edit(node, key, type, element, value, { ttlMs, fieldTtlMs }),
    );
  }

  #edit(
    { engine, domain, replication, process }: TestNode,
    key: Uint8Array,
    type: 'hash' | 'sortedSet' | 'list' | 'set' | 'stream',
    element: number,
    value: string | undefined,
    { ttlMs, fieldTtlMs }: { readonly ttlMs: number; readonly fieldTtlMs: number },
  ): void {
    if (engine === undefined || domain === undefined || replication === undefined) return;
    const slot = slotOfKey(key, 0, key.length);
    const { collections } = engine;
    const { store } = collections;
    const collection = collections[type];
    engine.nowMs = Math.floor(process.clock.wallUs() / 1000);
    store.journal.isOn = true;
    engine.maintain(HOUSEKEEPING_BYTES);
    if (!engine.reserveParts(domain, 4096 + 2 * (value?.length ?? 0))) return;
    const found = engine.use(domain, key, 0, key.length);
    const isThere = found !== 0 && engine.arena.isCollection(found);
    if (isThere) collection.edit(domain, found);
    else if (value === undefined) return;
    else if (!collections.create(domain, key, 0, key.length, collection)) return;
    changeElement(collection, element, value);
    if (fieldTtlMs !== 0 && collection === collections.hash) {
      const name = Buffer.from(`element:${element}`);
      collections.hash.setDeadline(name, 0, name.length, engine.nowMs + fieldTtlMs);
    }
    const ref = collection.close();
    if (collection.count === 0) engine.remove(domain, ref);
    else if (ttlMs !== 0) engine.setDeadline(domain, ref, engine.nowMs + ttlMs);
    replication.changed(domain, key, 0, key.length, slot, collection.count === 0 ? 0 : ref);
    store.journal.out.length = 0;
  }

  /** Renames a collection within one shard, like `RENAME`. Does nothing for another type. */
  rename(fromNumber: number, toNumber: number): void {
    const [from, to] = [fromNumber, toNumber].map((number) => Buffer.from(`key:${number}`));
    const node = this.node(this.shardOf(from).primary);
    if (node?.process.status !== 'running') return;
    const { engine, domain, replication } = this.running(node.name);
    const { journal } = engine.collections.store;
    this.simulation.step(node.process, 'rename', () => {
      if (!engine.reserve(domain, to.length, 4096)) return;
      const found = engine.find(domain, from, 0, from.length);
      if (found === 0 || !engine.arena.isCollection(found)) return;
      const ref = engine.collections.rename(domain, found, to, 0, to.length);
      journal.becomes(EDIT.take, from, 0, from.length);
      replication.changed(domain, to, 0, to.length, slotOfKey(to, 0, to.length), ref);
      journal.out.clear();
      engine.remove(domain, engine.findCopy(domain, from, 0, from.length));
      replication.changed(domain, from, 0, from.length, slotOfKey(from, 0, from.length), 0);
    });
  }

  /** Sets keys of one shard atomically, like a transaction. */
  writeTogether(keys: readonly string[], value: string): void {
    const { primary } = this.shardOf(Buffer.from(keys[0]));
    const node = this.node(primary);
    if (node?.process.status !== 'running') return;
    this.simulation.step(node.process, 'write together', () => {
      node.replication?.writer.beginAtomic();
      for (const key of keys) this.#set(node, key, value, 0);
      node.replication?.writer.endAtomic();
    });
  }

  read(node: TestNode | undefined, keyText: string): string | undefined {
    const { engine, domain } = node ?? {};
    const key = Buffer.from(keyText);
    if (engine === undefined || domain === undefined) return undefined;
    const ref = engine.find(domain, key, 0, key.length);
    if (ref === 0) return undefined;
    const start = engine.arena.valueStart(ref);
    const bytes = engine.arena.octets(ref).slice(start, start + engine.arena.valueLength(ref));
    return Buffer.from(bytes).toString();
  }

  /** Describes the first replica or learner that differs from its primary, if any. */
  difference(): string | undefined {
    for (const shard of this.map.shards) {
      const primary = this.node(shard.primary);
      if (primary === undefined) continue;
      const wanted = primary.digests().get(shard.id) ?? { digest: 0, items: 0 };
      for (const id of [...shard.replicas, ...shard.learners]) {
        const copy = this.node(id);
        const held = copy?.replication?.held(shard.id);
        if (copy === undefined || held?.isWhole !== true) return `shard ${shard.id} is not whole`;
        const found = copy.digests().get(shard.id) ?? { digest: 0, items: 0 };
        if (found.digest !== wanted.digest || found.items !== wanted.items) {
          return `shard ${shard.id} has ${found.items} items at ${copy.name}, ${wanted.items} at ${primary.name}`;
        }
        const follower = primary.replication?.held(shard.id)?.followers.get(id);
        if (follower?.ackedOffset !== held.backlog.end)
          return `shard ${shard.id}: acked too little`;
      }
    }
    return undefined;
  }
}

function changeElement(
  collection: FieldTable | SortedSet | List | Stream,
  element: number,
  value: string | undefined,
): void {
  const name = Buffer.from(`element:${element}`);
  const bytes = Buffer.from(value ?? '');
  if ('add' in collection) {
    changeStream(collection, element, value);
  } else if ('insert' in collection) {
    const rank = element % Math.max(1, collection.count);
    if (value === undefined) collection.remove(rank, Math.min(3, collection.count - rank));
    else collection.insert(element % (collection.count + 1), bytes, 0, bytes.length);
  } else if (value === undefined) {
    collection.cut(name, 0, name.length);
  } else if ('score' in collection) {
    collection.set(name, 0, name.length, bytes.length);
  } else {
    collection.put(
      name,
      0,
      name.length,
      bytes,
      0,
      collection.type === TYPE.hash ? bytes.length : 0,
    );
  }
}

/** Adds an entry and may deliver it to a consumer, or removes some entries. */
function changeStream(stream: Stream, element: number, value: string | undefined): void {
  if (value === undefined) {
    const rank = element % Math.max(1, stream.size);
    stream.remove(rank, Math.min(3, stream.size - rank));
    return;
  }
  const id = newId();
  id.set(stream.lastId);
  increment(id);
  const bytes = Buffer.from(value);
  stream.add(id, { bytes, starts: [0, 0], ends: [0, bytes.length] }, 0, 2);
  const name = Buffer.from(`group:${element % 3}`);
  const group = findGroup(stream, name);
  if (group === undefined) {
    GroupEdit.make(stream, name, id, 0);
    return;
  }
  const edit = new GroupEdit(stream, group);
  edit.give(edit.consumer(name) ?? edit.makeConsumer(name, element), id, element, 1);
  edit.save();
}
