/** `WATCH`: a client's transaction is aborted if a key that it watches has changed. */
import { ledSince, type ShardMap } from '../../model/index.ts';
import { KeySet, lastFieldMs, type Domain, type Engine } from '../../engine/index.ts';
import { latin1 } from '../exec/call.ts';
import { STEP_ITEMS, type Work } from '../exec/work.ts';
import type { Watch, Watched, Watcher } from '../connection/watched.ts';

/** The memory overhead of a watched key. */
const WATCH_BYTES = 200;
const FURTHER_WATCH_BYTES = 64;
/** In a cluster, a client's further keys go into a table that is checked and dropped as a whole. */
const SINGLE_WATCHES_MAX = 1024;

export interface WatchesHost {
  readonly engine: Pick<Engine, 'find' | 'pin' | 'hash' | 'arena' | 'nowMs'>;
  readonly observers: { update(): void };
  /** Undefined: the node is standalone. */
  readonly cluster:
    | { readonly routing: { readonly map: ShardMap; readonly shardBySlot: Int16Array } }
    | undefined;
}

export class Watches {
  readonly #node: WatchesHost;
  /** By the key's hash. */
  readonly #byHash = new Map<number, Set<Watch>>();
  /** A cluster has no `SWAPDB` and flushes key by key, so only `changed` consults these. */
  readonly #tables = new Map<Domain, Map<Watched, KeySet>>();

  constructor(node: WatchesHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#byHash.size > 0 || this.#tables.size > 0;
  }

  /** @param slot the key's, in a cluster */
  add(session: Watcher, bytes: Uint8Array, start: number, end: number, slot: number): void {
    const { domain } = session;
    const watched = session.watched ?? {
      watches: new Map(),
      further: undefined,
      hasChanged: false,
      bytes: 0,
    };
    session.setWatched(watched);
    if (watched.watches.size >= SINGLE_WATCHES_MAX && this.#node.cluster !== undefined) {
      this.#addFurther(watched, domain, bytes, start, end, slot);
      return;
    }
    const name = `${domain.id}:${latin1(bytes, start, end)}`;
    if (watched.watches.has(name)) return;
    const { engine } = this.#node;
    const ref = engine.find(domain, bytes, start, end - start);
    const hash = this.#hashOf(bytes, start, end);
    const watch: Watch = {
      session,
      domain,
      key: bytes.slice(start, end),
      hash,
      expiresAtMs: ref === 0 ? undefined : expiresAtMs(engine.arena, ref),
      slot,
      epoch: this.epochOf(slot),
    };
    watched.watches.set(name, watch);
    watched.bytes += WATCH_BYTES + end - start;
    const others = this.#byHash.get(hash);
    if (others === undefined) this.#byHash.set(hash, new Set([watch]));
    else others.add(watch);
    this.#node.observers.update();
  }

  #addFurther(
    watched: Watched,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
  ): void {
    const { engine } = this.#node;
    const further = (watched.further ??= {
      domains: new Set(),
      epochs: new Map(),
      expiresAtMs: Infinity,
    });
    const ref = engine.find(domain, bytes, start, end - start);
    if (ref !== 0)
      further.expiresAtMs = Math.min(further.expiresAtMs, expiresAtMs(engine.arena, ref));
    if (!further.epochs.has(slot)) further.epochs.set(slot, this.epochOf(slot));
    let table = this.#tables.get(domain)?.get(watched);
    if (table === undefined) {
      table = new KeySet(engine.hash);
      const tables = this.#tables.get(domain) ?? new Map<Watched, KeySet>();
      this.#tables.set(domain, tables.set(watched, table));
      further.domains.add(domain);
    }
    const isNew = table.add(bytes, start, end);
    if (isNew) watched.bytes += FURTHER_WATCH_BYTES + end - start;
  }

  /**
   * Marks the watchers of the key in `bytes[start, end)`, which was changed or deleted.
   *
   * @param isRemoval whether it has expired or was evicted
   */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number, isRemoval = false): void {
    const hash = this.#hashOf(bytes, start, end);
    for (const watch of this.#byHash.get(hash) ?? []) {
      if (isRemoval && watch.expiresAtMs === undefined) continue;
      const { watched } = watch.session;
      if (watched !== undefined) watched.hasChanged ||= isOf(watch, domain, bytes, start, end);
    }
    if (this.#tables.size === 0) return;
    for (const [watched, table] of this.#tables.get(domain) ?? []) {
      watched.hasChanged ||= table.has(bytes, start, end);
    }
  }

  /** Call before a flush. It counts as a change of the watched keys that exist. */
  flushed(domain: Domain): void {
    for (const watches of this.#byHash.values()) {
      for (const { session, domain: own, key } of watches) {
        if (own === domain && this.#node.engine.find(domain, key, 0, key.length) !== 0)
          note(session);
      }
    }
  }

  /** After `SWAPDB`, all watched keys of the domain count as changed. */
  replaced(domain: Domain): void {
    for (const watches of this.#byHash.values()) {
      for (const watch of watches) if (watch.domain === domain) note(watch.session);
    }
  }

  /**
   * Whether a watched key was changed or has expired. A change of its primary counts as a change,
   * since that one may have written it.
   */
  haveChanged({ watched }: Watcher): boolean {
    if (watched === undefined) return false;
    const { engine } = this.#node;
    for (const watch of watched.watches.values()) {
      const { domain, key, slot, epoch, expiresAtMs: untilMs = Infinity } = watch;
      engine.find(domain, key, 0, key.length);
      if (this.epochOf(slot) !== epoch || untilMs <= engine.nowMs) return true;
    }
    const { further } = watched;
    if (further === undefined) return watched.hasChanged;
    for (const [slot, epoch] of further.epochs) if (this.epochOf(slot) !== epoch) return true;
    return watched.hasChanged || further.expiresAtMs <= engine.nowMs;
  }

  /** Returns the work that keeps its keys from eviction. That can run after `end`. */
  pinning(watched: Watched): Work {
    const tables = [...(watched.further?.domains ?? [])].map(
      (domain) => [domain, this.#tables.get(domain)?.get(watched) ?? []] as const,
    );
    return this.#pin(watched, tables);
  }

  *#pin(watched: Watched, tables: ReadonlyArray<readonly [Domain, Iterable<Uint8Array>]>): Work {
    const { engine } = this.#node;
    let count = 0;
    for (const { domain, key } of watched.watches.values()) {
      engine.pin(domain, key, 0, key.length);
      if (++count % STEP_ITEMS === 0) yield;
    }
    for (const [domain, keys] of tables) {
      for (const key of keys) {
        engine.pin(domain, key, 0, key.length);
        if (++count % STEP_ITEMS === 0) yield;
      }
    }
  }

  /** Removes all watches of the client. */
  end(session: Watcher): void {
    for (const watch of session.watched?.watches.values() ?? []) {
      const others = this.#byHash.get(watch.hash);
      others?.delete(watch);
      if (others?.size === 0) this.#byHash.delete(watch.hash);
    }
    if (session.watched?.further !== undefined) this.#dropTables(session.watched);
    session.setWatched(undefined);
    this.#node.observers.update();
  }

  #dropTables(watched: Watched): void {
    for (const domain of watched.further?.domains ?? []) {
      const tables = this.#tables.get(domain);
      tables?.delete(watched);
      if (tables?.size === 0) this.#tables.delete(domain);
    }
  }

  /** Since when the slot's primary has led it. */
  epochOf(slot: number): number {
    const routing = this.#node.cluster?.routing;
    const shard = routing?.map.shards.at(routing.shardBySlot[slot]);
    return shard === undefined ? 0 : ledSince(shard);
  }

  #hashOf(bytes: Uint8Array, start: number, end: number): number {
    return this.#node.engine.hash.of(bytes, start, end - start);
  }
}

/** When the key expires, or the last field of its hash does; Infinity: never. */
function expiresAtMs(arena: Engine['arena'], ref: number): number {
  const fieldsMs = arena.isCollection(ref) ? lastFieldMs(arena, ref) : Infinity;
  return Math.min(fieldsMs, arena.hasDeadline(ref) ? arena.deadline(ref) : Infinity);
}

function note({ watched }: Watcher): void {
  if (watched !== undefined) watched.hasChanged = true;
}

function isOf(
  { domain: own, key }: Watch,
  domain: Domain,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  if (own !== domain || key.length !== end - start) return false;
  return Buffer.compare(key, bytes.subarray(start, end)) === 0;
}
