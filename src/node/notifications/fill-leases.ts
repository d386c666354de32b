/**
 * Fill leases: of all clients that miss a key, one loads it, and the others can wait for it.
 *
 * - A key has at most one token at a time, which expires.
 * - Any write or deletion of the key, even while it is missing, revokes the token: the loaded value
 *   would be stale. So does a new epoch of its shard, since another primary's writes are unknown.
 * - When the holder disconnects, others may win the key after a short time. Until one does, the
 *   token stays valid: its client may store the value over another connection.
 * - Negative entries (the key is known to be absent, with an optional note) end in the same ways.
 * - Above a limit, the tenant that uses the most loses its oldest entry, which costs an extra load.
 *
 * Clients are known by their ids, since an entry can outlive a connection by far. Leases are not
 * replicated, so a failover loses them. Pure; times are monotonic.
 */
import type { KeyHash } from '../../engine/index.ts';
import { FIELD, LeaseRecords, LIST, NONE, recordBytes } from './lease-records.ts';

export interface LeaseLimits {
  readonly keys: number;
  /** The memory of all entries and their waiters. */
  readonly bytes: number;
}

const LEASE_LIMITS: LeaseLimits = Object.freeze({ keys: 65_536, bytes: 32 * 1024 * 1024 });

/** What one tenant uses. */
interface Share {
  keys: number;
  bytes: number;
  oldest: number;
}

/** Whose entry it is, and how long it is valid. */
interface Terms {
  readonly tenant: number;
  readonly epoch: number;
  readonly untilMs: number;
}

/** The state of a missing key. */
export interface FillState {
  readonly isNegative: boolean;
  readonly leftMs: number;
  /** Latin-1; empty if there is none. */
  readonly note: string;
}

const SWEEP_MS = 1_000;
/** Client ids start at 1. */
const NO_CLIENT = 0;

export class FillLeases {
  /** An entry's text is its token or note. Each waiter is a record too. */
  readonly #records: LeaseRecords;
  readonly #shares = new Map<number, Share>();
  readonly #firstOfHolder = new Map<number, number>();
  readonly #notify: (client: number, key: string) => void;
  readonly #limits: LeaseLimits;
  #keys = 0;
  #sweptMs = -Infinity;

  /** @param notify called when a waiting client should ask for the key again, which it must not do at once */
  constructor(
    hash: Pick<KeyHash, 'of'>,
    notify: (client: number, key: string) => void,
    limits = LEASE_LIMITS,
  ) {
    this.#records = new LeaseRecords(hash, limits.bytes);
    this.#notify = notify;
    this.#limits = limits;
  }

  /** Callers can skip all other calls while this is false. */
  get isUsed(): boolean {
    return this.#keys > 0;
  }

  get keys(): number {
    return this.#keys;
  }

  /** The state of a key that is leased or known to be absent; otherwise undefined. */
  stateOf(key: string, epoch: number, nowMs: number): FillState | undefined {
    const records = this.#records;
    const entry = this.#current(key, epoch, nowMs);
    if (entry === NONE) return undefined;
    const leftMs = Math.ceil(records.get(entry, FIELD.exclusiveUntilMs) - nowMs);
    if (leftMs <= 0) return undefined;
    const isNegative = records.get(entry, FIELD.isNegative) === 1;
    return { isNegative, leftMs, note: isNegative ? records.textOf(entry) : '' };
  }

  /**
   * Leases the key to a token. The caller must have checked `stateOf`.
   *
   * @param holder the client that won the token, if its disconnect can be detected
   */
  grant(key: string, token: string, terms: Terms, holder = NO_CLIENT): void {
    const entry = this.#put(key, token, terms);
    if (entry === NONE || holder === NO_CLIENT) return;
    this.#records.set(entry, FIELD.client, holder);
    this.#firstOfHolder.set(
      holder,
      this.#records.link(LIST.ofHolder, this.#firstOf(holder), entry),
    );
  }

  /**
   * The client has disconnected: its keys are free for others from `freeMs` on.
   *
   * @returns whether it holds any, and so needs a `release` at that time
   */
  abandon(holder: number, freeMs: number): boolean {
    const records = this.#records;
    records.walk(LIST.ofHolder, this.#firstOf(holder), (entry) => {
      records.set(
        entry,
        FIELD.exclusiveUntilMs,
        Math.min(records.get(entry, FIELD.untilMs), freeMs),
      );
    });
    return this.#firstOfHolder.has(holder);
  }

  /** Notifies the waiters for an abandoned client's keys, and forgets the client. */
  release(holder: number): void {
    this.#records.walk(LIST.ofHolder, this.#firstOf(holder), (entry) => {
      this.#records.set(entry, FIELD.client, NO_CLIENT);
      this.#notifyWaiters(entry);
    });
    this.#firstOfHolder.delete(holder);
  }

  /** Registers a client to be notified when the key is filled or free. */
  wait(key: string, client: number): void {
    const records = this.#records;
    const entry = records.find(key);
    // No lease name begins like this.
    const name = `@${entry} ${client}`;
    if (entry === NONE || records.find(name) !== NONE) return;
    const bytes = recordBytes(name.length);
    this.#makeRoom(records.get(entry, FIELD.tenant), 'bytes', bytes);
    if (records.find(key) === NONE) return this.#notify(client, key);
    const waiter = records.add(name);
    records.set(waiter, FIELD.client, client);
    const first = records.link(LIST.ofWaiters, records.get(entry, FIELD.firstWaiter), waiter);
    records.set(entry, FIELD.firstWaiter, first);
    this.#shareOf(records.get(entry, FIELD.tenant)).bytes += bytes;
  }

  isHeldBy(key: string, token: string, epoch: number, nowMs: number): boolean {
    const records = this.#records;
    const entry = this.#current(key, epoch, nowMs);
    return (
      entry !== NONE &&
      records.get(entry, FIELD.isNegative) === 0 &&
      records.textOf(entry) === token
    );
  }

  /** Records that the key is known to be absent. */
  negate(key: string, terms: Terms, note = ''): void {
    const entry = this.#put(key, note, terms);
    if (entry !== NONE) this.#records.set(entry, FIELD.isNegative, 1);
  }

  /** Removes the key's entry, and notifies its waiters. */
  end(key: string): void {
    const entry = this.#records.find(key);
    if (entry !== NONE) this.#end(entry);
  }

  /** Like `end`, for all keys with this prefix. */
  endAll(prefix: string): void {
    this.#endIf((entry) => this.#records.startsWith(entry, prefix));
  }

  /** Removes expired entries, at most once a second. */
  sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    this.#endIf((entry) => this.#records.get(entry, FIELD.untilMs) <= nowMs);
  }

  #endIf(isOver: (entry: number) => boolean): void {
    for (const { oldest } of this.#shares.values()) {
      this.#records.walk(LIST.ofTenant, oldest, (entry) => {
        if (isOver(entry)) this.#end(entry);
      });
    }
  }

  #end(entry: number): void {
    const records = this.#records;
    this.#notifyWaiters(entry);
    const holder = records.get(entry, FIELD.client);
    if (holder !== NO_CLIENT) {
      const first = records.unlink(LIST.ofHolder, this.#firstOf(holder), entry);
      if (first === NONE) this.#firstOfHolder.delete(holder);
      else this.#firstOfHolder.set(holder, first);
    }
    const tenant = records.get(entry, FIELD.tenant);
    const share = this.#shareOf(tenant);
    share.oldest = records.unlink(LIST.ofTenant, share.oldest, entry);
    share.bytes -= records.remove(entry);
    if (--share.keys === 0) this.#shares.delete(tenant);
    this.#keys--;
  }

  #current(key: string, epoch: number, nowMs: number): number {
    const records = this.#records;
    const entry = records.find(key);
    if (entry === NONE) return NONE;
    if (records.get(entry, FIELD.epoch) === epoch && records.get(entry, FIELD.untilMs) > nowMs)
      return entry;
    this.#end(entry);
    return NONE;
  }

  #notifyWaiters(entry: number): void {
    const records = this.#records;
    const first = records.get(entry, FIELD.firstWaiter);
    if (first === NONE) return;
    records.set(entry, FIELD.firstWaiter, NONE);
    const key = records.keyOf(entry);
    const share = this.#shareOf(records.get(entry, FIELD.tenant));
    records.walk(LIST.ofWaiters, first, (waiter) => {
      this.#notify(records.get(waiter, FIELD.client), key);
      share.bytes -= records.remove(waiter);
    });
  }

  /** Returns the entry, or `NONE` if it does not fit. */
  #put(key: string, text: string, { tenant, epoch, untilMs }: Terms): number {
    const records = this.#records;
    this.end(key);
    const bytes = recordBytes(key.length + text.length);
    if (!this.#makeRoom(tenant, 'bytes', bytes) || !this.#makeRoom(tenant, 'keys', 1)) return NONE;
    const entry = records.add(key, text);
    records.set(entry, FIELD.tenant, tenant);
    records.set(entry, FIELD.epoch, epoch);
    records.set(entry, FIELD.untilMs, untilMs);
    records.set(entry, FIELD.exclusiveUntilMs, untilMs);
    const share = this.#shareOf(tenant);
    share.oldest = records.link(LIST.ofTenant, share.oldest, entry);
    share.bytes += bytes;
    share.keys++;
    this.#keys++;
    return entry;
  }

  /** Returns false if the tenant would use the most with this amount alone. */
  #makeRoom(tenant: number, measure: keyof LeaseLimits, amount: number): boolean {
    while (
      (measure === 'keys' ? this.#keys : this.#records.bytes) + amount >
      this.#limits[measure]
    ) {
      let largest = this.#shares.get(tenant);
      let most = (largest?.[measure] ?? 0) + amount;
      for (const share of this.#shares.values()) {
        if (share[measure] > most) [largest, most] = [share, share[measure]];
      }
      if (largest === undefined) return false;
      this.#end(largest.oldest);
    }
    return true;
  }

  #shareOf(tenant: number): Share {
    let share = this.#shares.get(tenant);
    if (share === undefined)
      this.#shares.set(tenant, (share = { keys: 0, bytes: 0, oldest: NONE }));
    return share;
  }

  #firstOf(holder: number): number {
    return this.#firstOfHolder.get(holder) ?? NONE;
  }
}
