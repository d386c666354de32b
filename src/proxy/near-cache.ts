/**
 * Caches the values of one database's hottest keys. Nodes push the hot keys and invalidations.
 *
 * - Clients read their own writes: once a write through this proxy is sent, its slot is neither
 *   served from the cache nor filled for a while. If the write takes longer, its reply empties the cache.
 * - Other writes are seen after a short delay. If an invalidation is lost, a value is stale for at
 *   most `AGE_MS_MAX`.
 * - Identical reads are coalesced only within one turn of the event loop. A later read might follow
 *   a write that the first did not see.
 */
import { SLOT_COUNT } from '../model/index.ts';
import type { Call } from '../node/index.ts';
import type { ReplyReceiver } from './request.ts';

const AGE_MS_MAX = 1000;
/** How long a write blocks fills. One that takes longer empties the cache when it is answered. */
export const BLOCKED_MS = 1000;
/** Reads per tick that keep a key cached. Its node sees few of them, so no longer calls it hot. */
const BUSY_READS = 50;
const VALUE_BYTES_MAX = 64 * 1024;
const BYTES_MAX = 16 * 1024 * 1024;

const BULK_MARK = 0x24;
const MINUS = 0x2d;

/** What is known of a hot key. */
interface HotKey {
  readonly name: string;
  readonly slot: number;
  /** The reply to `GET`, or undefined if it is not cached or was invalidated. */
  reply: Uint8Array | undefined;
  /** The reply's expiry, on the wall clock. */
  untilMs: number;
  /** When fills may start, so that writes from before it was hot have landed. 0: not read yet. */
  fromMs: number;
  /** The fill in flight. */
  fill: Fill | undefined;
  /** Reads since the last tick, and whether the previous tick had many. */
  reads: number;
  isBusy: boolean;
}

/** Requests a key's value and then its TTL, on a connection that receives invalidations. */
export type AskForKey = (key: Uint8Array, slot: number, receiver: ReplyReceiver) => void;

/** A cache fill in flight. */
class Fill implements ReplyReceiver {
  /** The key has changed since the fill began. */
  isOld = false;
  /** The end of a value that comes in parts could be mistaken for a whole reply. */
  #isInParts = false;
  #reply: Uint8Array | undefined;
  readonly #done: (reply: Uint8Array | undefined, ttlMs: number) => void;

  constructor(done: (reply: Uint8Array | undefined, ttlMs: number) => void) {
    this.#done = done;
  }

  giveReply(number: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    if (number === 0) {
      this.#isInParts ||= !isWhole;
      const isValue = !this.#isInParts && bytes[start] === BULK_MARK && bytes[start + 1] !== MINUS;
      if (isValue && end - start <= VALUE_BYTES_MAX) this.#reply = bytes.slice(start, end);
      return;
    }
    const ttlMs = Number(
      Buffer.from(bytes.subarray(start + 1, end))
        .toString('latin1')
        .trimEnd(),
    );
    this.#done(this.isOld ? undefined : this.#reply, ttlMs);
  }

  loseReply(): void {
    this.#done(undefined, 0);
  }
}

/** One read that is coalesced for several clients. */
export class SharedRead implements ReplyReceiver {
  readonly clients: ReplyReceiver[] = [];
  readonly #numbers: number[] = [];

  join(receiver: ReplyReceiver, number: number): void {
    this.clients.push(receiver);
    this.#numbers.push(number);
  }

  giveReply(_: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    for (const [index, receiver] of this.clients.entries()) {
      receiver.giveReply(this.#numbers[index], bytes, start, end, isWhole);
    }
  }

  loseReply(): void {
    for (const [index, receiver] of this.clients.entries())
      receiver.loseReply(this.#numbers[index]);
  }
}

export class NearCache {
  /** Reads served from the cache, and reads that were coalesced. */
  hits = 0;
  joined = 0;
  readonly #ask: AskForKey;
  readonly #slotOf: (key: Uint8Array) => number;
  /** By key, decoded as Latin-1. */
  #keys = new Map<string, HotKey>();
  /** The hot keys that each node has reported. */
  readonly #named = new Map<string, readonly string[]>();
  /** By slot: whether it has a hot key. */
  readonly #isHot = new Uint8Array(SLOT_COUNT);
  /** By slot: until when fills are blocked, on the wall clock. */
  readonly #blockedMs = new Float64Array(SLOT_COUNT);
  readonly #reads = new Map<string, SharedRead>();
  #bytes = 0;

  /** @param slotOf where the database keeps a key */
  constructor(ask: AskForKey, slotOf: (key: Uint8Array) => number) {
    this.#ask = ask;
    this.#slotOf = slotOf;
  }

  /** Whether the slot has a hot key. If not, the cache is bypassed. */
  concerns(slot: number): boolean {
    return this.#isHot[slot] === 1;
  }

  /** Replaces the hot keys that a node has reported. */
  takeHotKeys(node: string, names: readonly string[]): void {
    this.#named.set(node, names);
    this.#gather();
  }

  /** Forgets the hot keys of all other nodes. */
  keepNodes(nodes: ReadonlySet<string>): void {
    for (const node of this.#named.keys()) if (!nodes.has(node)) this.#named.delete(node);
    this.#gather();
  }

  /** To be called several times a second. */
  tick(): void {
    if (this.#keys.size === 0) return;
    for (const key of this.#keys.values()) {
      key.isBusy = key.reads >= BUSY_READS;
      key.reads = 0;
    }
    this.#gather();
  }

  /** Rebuilds the key set from the keys that nodes reported and those that are busy here. */
  #gather(): void {
    const before = this.#keys;
    this.#keys = new Map();
    this.#isHot.fill(0);
    this.#bytes = 0;
    const busy = [...before.values()].filter(({ isBusy }) => isBusy).map(({ name }) => name);
    for (const name of new Set([...[...this.#named.values()].flat(), ...busy])) {
      const slot = this.#slotOf(Buffer.from(name, 'latin1'));
      const known = before.get(name);
      const key = known ?? newKey(name, slot);
      this.#keys.set(name, key);
      this.#isHot[slot] = 1;
      this.#bytes += key.reply?.length ?? 0;
    }
  }

  /** The reply to a `GET` of the key in argument 1, if it is known. */
  find(call: Pick<Call, 'copy' | 'nowMs' | 'text'>, slot: number): Uint8Array | undefined {
    const key = this.#keys.get(call.text(1));
    if (key === undefined) return undefined;
    const { nowMs } = call;
    key.reads++;
    if (key.reply !== undefined && nowMs < key.untilMs) {
      this.hits++;
      return key.reply;
    }
    if (key.fromMs === 0) key.fromMs = nowMs + BLOCKED_MS;
    const mayBeKept = nowMs >= Math.max(key.fromMs, this.#blockedMs[slot]);
    if (key.fill === undefined && mayBeKept) this.#fill(key, call.copy(1), nowMs);
    return undefined;
  }

  /**
   * Coalesces reads of the key in argument 1 within this turn.
   *
   * @param space the key space's id. Sharing across spaces would not keep a client's order.
   * @returns the read, and whether it is already being sent. If not, the caller must send it.
   */
  share(
    call: Call,
    space: number,
    receiver: ReplyReceiver,
    number: number,
  ): { readonly read: SharedRead; readonly isOnItsWay: boolean } {
    const name = `${space} ${call.text(1)}`;
    const known = this.#reads.get(name);
    const read = known ?? new SharedRead();
    read.join(receiver, number);
    if (known === undefined) this.#reads.set(name, read);
    else this.joined++;
    return { read, isOnItsWay: known !== undefined };
  }

  /** Ends coalescing, because this turn's requests have been sent. */
  endTurn(): void {
    if (this.#reads.size > 0) this.#reads.clear();
  }

  wrote(slot: number, nowMs: number): void {
    this.#reads.clear();
    this.#blockedMs[slot] = nowMs + BLOCKED_MS;
    for (const key of this.#keys.values()) if (key.slot === slot) this.#drop(key);
  }

  /** A client of this proxy may have written to any key. */
  wroteAll(nowMs: number): void {
    this.#blockedMs.fill(nowMs + BLOCKED_MS);
    this.forgetAll();
  }

  /** Handles a node's invalidation of a key. */
  changed(key: Uint8Array): void {
    const known = this.#keys.get(Buffer.from(key).toString('latin1'));
    if (known !== undefined) this.#drop(known);
  }

  /** Drops all values, because invalidations may have been missed. */
  forgetAll(): void {
    this.#reads.clear();
    for (const key of this.#keys.values()) this.#drop(key);
  }

  #drop(key: HotKey): void {
    this.#bytes -= key.reply?.length ?? 0;
    key.reply = undefined;
    if (key.fill !== undefined) key.fill.isOld = true;
  }

  #fill(key: HotKey, name: Uint8Array, nowMs: number): void {
    key.fill = new Fill((reply, ttlMs) => {
      key.fill = undefined;
      if (reply === undefined || ttlMs === 0 || ttlMs < -1 || Number.isNaN(ttlMs)) return;
      if (this.#bytes + reply.length > BYTES_MAX || this.#keys.get(key.name) !== key) return;
      this.#bytes += reply.length - (key.reply?.length ?? 0);
      key.reply = reply;
      key.untilMs = nowMs + Math.min(AGE_MS_MAX, ttlMs === -1 ? AGE_MS_MAX : ttlMs);
    });
    this.#ask(name, key.slot, key.fill);
  }
}

function newKey(name: string, slot: number): HotKey {
  return {
    name,
    slot,
    reply: undefined,
    untilMs: 0,
    fromMs: 0,
    fill: undefined,
    reads: 0,
    isBusy: false,
  };
}
