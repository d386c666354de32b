/**
 * The near cache: values that this process has read lately, in its own memory.
 *
 * - Nodes tell when a key changes that was read (`CLIENT TRACKING`), on the connection that brought
 *   the value; so a value is old for as long as that message takes.
 * - Where no message can come it is emptied: a connection is lost, a slot has another owner, or a
 *   node does not answer for its keys. Each node with values here is asked once a second, and has a
 *   second to answer; one that is cut off from its cluster refuses within another, when its lease
 *   ends. That bounds how old a value can be: 3 s, or `ttl` where that is shorter.
 * - The time in which the machine sleeps counts: no message comes then either.
 * - Memory is bounded by bytes, and the engine of the nodes decides what stays (tinylfu).
 */
import { type Domain, Engine } from '../../engine/index.ts';
import { type Reply, replyText } from '../../resp/index.ts';
import { boottimeUs, type ClientRuntime, copyBytes, type Timer } from '../../runtime/index.ts';
import { keyBytes } from '../nodes/key-bytes.ts';
import type { Argument } from '../nodes/call.ts';
import { isArray } from '../nodes/topology.ts';
import { CLAIM_WINDOW_MS, freshMsIn } from './lease-protocol.ts';

export interface NearSettings {
  readonly maxBytes: number;
  readonly ttlMs: number;
}

/** What it needs of the cluster. */
export interface NearSource {
  /** Who serves the key, by any name. */
  ownerOf(key: Argument): string | undefined;
  /** Asks whoever serves the key for it. */
  check(key: Argument, done: (isServed: boolean) => void): void;
}

const CHECK_MS = 1_000;
/** A check that comes so much later says that this process has stood still, and the news waits unread. */
const LATE_MS = 1_000;
/** Bytes of records that are cleaned with each value that comes. */
const MAINTAINED_BYTES = 16 * 1024;

export class NearCache {
  hits = 0;
  readonly #runtime: ClientRuntime;
  readonly #settings: NearSettings;
  readonly #source: NearSource;
  readonly #engine: Engine;
  /** Values as `GET` answered. */
  readonly #plain: Domain;
  /** Those that `LEASE.GET` called fresh, until they are not. */
  readonly #fresh: Domain;
  /** One key for each node that has values here: asking for it shows whether the node is there. */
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

  /** The value, as far as it is known here; the caller's to keep. */
  get(key: Argument): Uint8Array | undefined {
    return this.#find(this.#plain, key) ?? this.#find(this.#fresh, key);
  }

  /** What a node would answer, as far as that is known here. */
  answer([name, key, , window]: readonly Argument[]): Reply | undefined {
    if (name === 'GET') return this.get(key);
    if (window === String(CLAIM_WINDOW_MS)) return undefined;
    const value = name === 'LEASE.GET' ? this.#find(this.#fresh, key) : undefined;
    return value === undefined ? undefined : ['hit', value, -1, null];
  }

  /** To be called as the reply comes, before whatever comes after it on its connection. */
  learn([name, key, , window]: readonly Argument[], reply: Reply): void {
    if (name === 'GET' && reply instanceof Uint8Array) {
      this.#keep(this.#plain, key, reply, Infinity);
    } else if (name === 'LEASE.GET' && isArray(reply)) {
      const [state, value, leftMs] = reply;
      if (state === null || replyText(state) !== 'hit' || !(value instanceof Uint8Array)) return;
      this.#keep(this.#fresh, key, value, freshMsIn(value, leftMs, Number(window)));
    }
  }

  /** A message of a node: the keys that have changed, or null for all of them. */
  onPush(push: Reply): void {
    if (!isArray(push)) return;
    const [kind, keys] = push;
    if (kind === null || replyText(kind) !== 'invalidate') return;
    if (!isArray(keys)) {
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

  /** Whole, and above 0, which means no deadline. */
  #nowMs(): number {
    return Math.floor(boottimeUs(this.#runtime.clock) / 1000) + 1;
  }
}
