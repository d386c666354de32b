/**
 * The near cache: recently read values, in this process's memory.
 *
 * - Nodes push invalidations (`CLIENT TRACKING`) on the connection that returned the value, so a
 *   value is stale only while that message is in flight.
 * - It is emptied whenever invalidations could be missed: a connection is lost, a slot moves, or a
 *   node stops serving its keys. Each node with values here is probed once a second, with a timeout
 *   of a second; a partitioned node refuses within another, when its lease expires. So a value is
 *   stale for at most 3 s, or `ttl` if that is shorter.
 * - Time during a suspension counts, since no invalidation arrives then.
 * - Memory is limited in bytes, and the nodes' engine evicts (tinylfu).
 */
import { type Domain, Engine } from '../../engine/index.ts';
import { type Reply, replyText, isList } from '../../base/resp/index.ts';
import { boottimeUs, type ClientRuntime, copyBytes, type Timer } from '../../base/runtime/index.ts';
import { keyBytes } from '../nodes/key-bytes.ts';
import type { Argument } from '../nodes/call.ts';
import { CLAIM_WINDOW_MS, freshMsIn } from './lease-protocol.ts';

export interface NearSettings {
  readonly maxBytes: number;
  readonly ttlMs: number;
}

/** What it needs of the cluster. */
export interface NearSource {
  /** Any unique name of the key's node. */
  ownerOf(key: Argument): string | undefined;
  /** Probes whether the key's node still serves it. */
  check(key: Argument, done: (isServed: boolean) => void): void;
}

const CHECK_MS = 1_000;
/** A check that is this late means that the process was stalled, with invalidations unread. */
const LATE_MS = 1_000;
/** The engine's maintenance budget per stored value. */
const MAINTAINED_BYTES = 16 * 1024;

export class NearCache {
  hits = 0;
  readonly #runtime: ClientRuntime;
  readonly #settings: NearSettings;
  readonly #source: NearSource;
  readonly #engine: Engine;
  /** Values returned by `GET`. */
  readonly #plain: Domain;
  /** Hits of `LEASE.GET`, kept while they are fresh. */
  readonly #fresh: Domain;
  /** A key to probe for each node that has values here. */
  readonly #toCheck = new Map<string, Argument>();
  #timer: Timer | undefined;
  #checkDueMs = Infinity;
  #isClosed = false;

  constructor(runtime: ClientRuntime, settings: NearSettings, source: NearSource) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#source = source;
    this.#engine = new Engine({ memoryBytes: settings.maxBytes, random: runtime.random });
    this.#plain = this.#engine.addDomain(0, 'tinylfu');
    this.#fresh = this.#engine.addDomain(1, 'tinylfu');
  }

  /** Returns a copy of the value, if it is cached here. */
  get(key: Argument): Uint8Array | undefined {
    return this.#find(this.#plain, key) ?? this.#find(this.#fresh, key);
  }

  /** Returns the reply that a node would send, if the value is cached here. */
  answer([name, key, , window]: readonly Argument[]): Reply | undefined {
    if (name === 'GET') return this.get(key);
    if (window === String(CLAIM_WINDOW_MS)) return undefined;
    const value = name === 'LEASE.GET' ? this.#find(this.#fresh, key) : undefined;
    return value === undefined ? undefined : ['hit', value, -1, null];
  }

  /** Call as the reply arrives, before any later message on its connection. */
  learn([name, key, , window]: readonly Argument[], reply: Reply): void {
    if (name === 'GET' && reply instanceof Uint8Array) {
      this.#keep(this.#plain, key, reply, Infinity);
    } else if (name === 'LEASE.GET' && isList(reply)) {
      const [state, value, leftMs] = reply;
      if (state === null || replyText(state) !== 'hit' || !(value instanceof Uint8Array)) return;
      this.#keep(this.#fresh, key, value, freshMsIn(value, leftMs, Number(window)));
    }
  }

  /** Handles an invalidation: the changed keys, or null for all. */
  onPush(push: Reply): void {
    if (!isList(push)) return;
    const [kind, keys] = push;
    if (kind === null || replyText(kind) !== 'invalidate') return;
    if (!isList(keys)) {
      this.clear();
      return;
    }
    for (const key of keys) if (key instanceof Uint8Array) this.forget(key);
  }

  forget(key: Argument): void {
    const bytes = Buffer.from(key);
    for (const domain of [this.#plain, this.#fresh]) {
      const ref = this.#engine.find(domain, bytes, 0, bytes.length);
      if (ref !== 0) this.#engine.remove(domain, ref);
    }
  }

  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#checkDueMs = Infinity;
    this.#toCheck.clear();
    this.#engine.flush(this.#plain);
    this.#engine.flush(this.#fresh);
  }

  close(): void {
    this.#isClosed = true;
    this.clear();
  }

  #find(domain: Domain, key: Argument): Uint8Array | undefined {
    if (domain.items === 0) return undefined;
    const engine = this.#engine;
    keyBytes.read(key);
    engine.nowMs = this.#nowMs();
    if (engine.nowMs > this.#checkDueMs + LATE_MS) {
      this.clear();
      return undefined;
    }
    const ref = engine.read(domain, keyBytes.octets, 0, keyBytes.length);
    if (ref === 0) return undefined;
    this.hits++;
    const { arena } = engine;
    const length = arena.valueLength(ref);
    const value = Buffer.allocUnsafe(length);
    copyBytes(arena.octets(ref), arena.valueStart(ref), value, 0, length);
    return value;
  }

  #keep(domain: Domain, key: Argument, value: Uint8Array, leftMs: number): void {
    const livesMs = Math.min(leftMs, this.#settings.ttlMs);
    if (livesMs < 1 || this.#isClosed) return;
    const owner = this.#source.ownerOf(key);
    if (owner === undefined) return;
    const engine = this.#engine;
    engine.nowMs = this.#nowMs();
    const bytes = Buffer.from(key);
    const deadlineMs = engine.nowMs + Math.floor(livesMs);
    engine.set(domain, bytes, 0, bytes.length, value, 0, value.length, deadlineMs);
    engine.maintain(MAINTAINED_BYTES);
    this.#toCheck.set(owner, key);
    if (this.#timer === undefined) this.#checkSoon();
  }

  #checkSoon(): void {
    this.#checkDueMs = this.#nowMs() + CHECK_MS;
    this.#timer = this.#runtime.timers.after(CHECK_MS, () => this.#checkAll());
  }

  #checkAll(): void {
    this.#timer = undefined;
    if (this.#nowMs() > this.#checkDueMs + LATE_MS) this.clear();
    for (const key of this.#toCheck.values()) {
      this.#source.check(key, (isServed) => {
        if (!isServed) this.clear();
      });
    }
    if (this.#toCheck.size > 0) this.#checkSoon();
  }

  /** A positive integer, since 0 means no expiry. */
  #nowMs(): number {
    return Math.floor(boottimeUs(this.#runtime.clock) / 1000) + 1;
  }
}
