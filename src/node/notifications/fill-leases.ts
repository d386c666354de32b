/**
 * Fill leases: of all clients that miss a key, one loads it, and the others can wait for it.
 *
 * - A key has at most one token at a time, which expires.
 * - Any write or deletion of the key, even while it is missing, revokes the token: the loaded value
 *   would be stale. So does a new epoch of its shard, since another primary's writes are unknown.
 * - When the holder disconnects, others may win the key after a short time. Until one does, the
 *   token stays valid: its client may store the value over another connection.
 * - Negative entries (the key is known to be absent, with an optional note) end in the same ways.
 * - Above the limits the oldest entries end early, which only costs an extra load.
 *
 * Leases are not replicated, so a failover loses them. Pure; times are monotonic.
 */

export interface LeaseLimits {
  readonly keysMax: number;
  /** The limit on the total size of keys and notes. */
  readonly bytesMax: number;
  readonly waitersMax: number;
}

const LEASE_LIMITS: LeaseLimits = Object.freeze({
  keysMax: 65_536,
  bytesMax: 16 * 1024 * 1024,
  waitersMax: 100_000,
});

interface Entry<Client> {
  readonly epoch: number;
  /** Undefined for a negative entry. */
  readonly token: string | undefined;
  readonly note: Uint8Array | undefined;
  readonly untilMs: number;
  /** From then on the key is free for other clients; no later than `untilMs`. */
  exclusiveUntilMs: number;
  /** The client that won the token, if its disconnect can be detected. */
  readonly holder: Client | undefined;
  readonly waiters: Set<Client>;
}

/** The state of a missing key. */
export interface FillState {
  readonly isNegative: boolean;
  readonly leftMs: number;
  readonly note: Uint8Array | undefined;
}

const SWEEP_MS = 1_000;

export class FillLeases<Client> {
  readonly #entries = new Map<string, Entry<Client>>();
  readonly #keysByHolder = new Map<Client, Set<string>>();
  readonly #notify: (client: Client, key: string) => void;
  readonly #limits: LeaseLimits;
  #bytes = 0;
  #waiters = 0;
  #sweptMs = -Infinity;

  /** @param notify called for a waiting client when it should ask for the key again */
  constructor(notify: (client: Client, key: string) => void, limits = LEASE_LIMITS) {
    this.#notify = notify;
    this.#limits = limits;
  }

  /** Callers can skip all other calls while this is false. */
  get isUsed(): boolean {
    return this.#entries.size > 0;
  }

  get keys(): number {
    return this.#entries.size;
  }

  /** The state of a key that is leased or known to be absent; otherwise undefined. */
  stateOf(key: string, epoch: number, nowMs: number): FillState | undefined {
    const entry = this.#current(key, epoch, nowMs);
    if (entry === undefined || entry.exclusiveUntilMs <= nowMs) return undefined;
    const leftMs = Math.ceil(entry.exclusiveUntilMs - nowMs);
    return { isNegative: entry.token === undefined, leftMs, note: entry.note };
  }

  /** Leases the key to a token. The caller must have checked `stateOf`. */
  grant(key: string, token: string, epoch: number, untilMs: number, holder?: Client): void {
    this.#put(key, { epoch, token, note: undefined, untilMs, holder });
    if (holder === undefined) return;
    this.#keysByHolder.set(holder, (this.#keysByHolder.get(holder) ?? new Set<string>()).add(key));
  }

  /**
   * The client has disconnected: its keys are free for others from `freeMs` on.
   *
   * @returns the keys, for `wake`
   */
  abandon(holder: Client, freeMs: number): readonly string[] {
    const keys = [...(this.#keysByHolder.get(holder) ?? [])];
    for (const key of keys) {
      const entry = this.#entries.get(key);
      if (entry !== undefined) entry.exclusiveUntilMs = Math.min(entry.untilMs, freeMs);
    }
    return keys;
  }

  /** Notifies the key's waiters. */
  wake(key: string): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#notifyWaiters(key, entry);
  }

  /** Registers a client to be notified when the key is filled or free. */
  wait(key: string, client: Client): void {
    const waiters = this.#entries.get(key)?.waiters;
    if (waiters === undefined || waiters.has(client)) return;
    if (this.#waiters >= this.#limits.waitersMax) return;
    waiters.add(client);
    this.#waiters++;
  }

  isHeldBy(key: string, token: string, epoch: number, nowMs: number): boolean {
    return this.#current(key, epoch, nowMs)?.token === token;
  }

  /** Records that the key is known to be absent until `untilMs`. */
  negate(key: string, epoch: number, untilMs: number, note?: Uint8Array): void {
    this.#put(key, { epoch, token: undefined, note, untilMs, holder: undefined });
  }

  /** Removes the key's entry, and notifies its waiters. */
  end(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#bytes -= bytesOf(key, entry);
    if (entry.holder !== undefined) {
      const keys = this.#keysByHolder.get(entry.holder);
      keys?.delete(key);
      if (keys?.size === 0) this.#keysByHolder.delete(entry.holder);
    }
    this.#notifyWaiters(key, entry);
  }

  /** Like `end`, for all keys with this prefix. */
  endAll(prefix: string): void {
    for (const key of this.#entries.keys()) if (key.startsWith(prefix)) this.end(key);
  }

  /** Removes expired entries, at most once a second. */
  sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [key, { untilMs }] of this.#entries) if (untilMs <= nowMs) this.end(key);
  }

  #current(key: string, epoch: number, nowMs: number): Entry<Client> | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    if (entry.epoch === epoch && entry.untilMs > nowMs) return entry;
    this.end(key);
    return undefined;
  }

  #notifyWaiters(key: string, { waiters }: Entry<Client>): void {
    this.#waiters -= waiters.size;
    for (const client of waiters) this.#notify(client, key);
    waiters.clear();
  }

  #put(key: string, given: Omit<Entry<Client>, 'exclusiveUntilMs' | 'waiters'>): void {
    this.end(key);
    const entry = { ...given, exclusiveUntilMs: given.untilMs, waiters: new Set<Client>() };
    this.#entries.set(key, entry);
    this.#bytes += bytesOf(key, entry);
    for (const oldest of this.#entries.keys()) {
      const isFull =
        this.#entries.size > this.#limits.keysMax || this.#bytes > this.#limits.bytesMax;
      if (!isFull || oldest === key) break;
      this.end(oldest);
    }
  }
}

function bytesOf(key: string, { note }: Entry<unknown>): number {
  return key.length + (note?.length ?? 0);
}
