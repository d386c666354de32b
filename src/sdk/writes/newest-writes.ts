/**
 * Orders the writes of processes that each have a queue to the same source. The cache holds a note
 * of each key's newest write. A process that saves late sees that another has written since, and
 * saves that write instead of its own.
 *
 * - Writes are ordered by their arrival at the cache. A note is stored under a short fill lease, so
 *   it replaces only the note that its writer has read, and a delayed note cannot overwrite a newer
 *   one.
 * - Notes have a sequence number, `count`. If it is lower than that of a write noted earlier, the
 *   cache has lost a note, as in a failover, and that write is noted again.
 * - A write without a note, after an outage or a crash, is compared by age. Clocks of different
 *   machines are never compared.
 *
 * A server without fill leases, such as Redis, accepts every note, and the last to arrive wins.
 */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import type { LeaseProtocol } from '../reads/lease-protocol.ts';

/** The encoded value; undefined for a deletion. */
export type WrittenBytes = Uint8Array | undefined;

export interface Noter {
  /** Called before each note is sent, with its id as used in `seen`. */
  readonly onNote?: (id: number) => void;
}

/** A write of this process. */
export interface OwnWrite extends Noter {
  readonly bytes: WrittenBytes;
  /** The sequence number of its note; undefined if it has none. */
  readonly count: number | undefined;
  /** Ids of notes seen before the write, or made for earlier ones: older, whatever clocks say. */
  readonly seen: readonly number[];
  /** Returns its current age. */
  readonly ageMs: () => number;
}

export interface NewestWrite {
  readonly bytes: WrittenBytes;
  readonly count: number;
  /** Whether others have written the key, and may have saved without seeing this write. */
  readonly hasOthers: boolean;
}

interface Note {
  readonly bytes: WrittenBytes;
  readonly count: number;
  /** A random identifier. */
  readonly id: number;
  /** The write's age when the note was read. */
  readonly ageMs: number;
}

/** Long enough for a killed process to restart and save its journal. */
const NOTE_MS = 600_000;
/** Longer than the TTL of any note. */
const WINDOW_MS = 2 * NOTE_MS;
/** How long a note may be in flight. Its writer is still waiting for the reply by then. */
const TOKEN_MS = 100;
/**
 * The trailer after the value: the write's age in ms when it was noted, the count and the id (32
 * bits each), and one byte for `WRITTEN` or `DELETED`.
 */
const END_BYTES = 13;
const WRITTEN = 1;
const DELETED = 0;
const UINT32_MAX = 2 ** 32 - 1;
const NOTHING = new Uint8Array();
/** Writers compete for the lease. One that crashes blocks the others until its token expires. */
const TRIES_MAX = 100;
const PAUSE_MS = 2;
/** Limits for remembered note ids: keys, and ids per key. */
const KEYS_SEEN_MAX = 10_000;
const SEEN_MAX = 8;
/** Limit for reads to determine which of two writes is newer. */
const CLEAR_TRIES = 8;
/** Limit for attempts to correct the age in a note. */
const DATE_TRIES = 20;
/** Nodes count whole milliseconds. */
const CLOCK_MS = 1;
/** A note that is this much younger than a write is newer, even if the cache has lost notes. */
const FAILOVER_MS = 500;

export class NewestWrites {
  readonly #runtime: Pick<ClientRuntime, 'random' | 'timers'>;
  readonly #leases: LeaseProtocol;
  readonly #seen = new Map<string, readonly number[]>();

  constructor(runtime: Pick<ClientRuntime, 'random' | 'timers'>, leases: LeaseProtocol) {
    this.#runtime = runtime;
    this.#leases = leases;
  }

  /** The last notes of a key that this process has made or seen. */
  seen(key: string): readonly number[] {
    return this.#seen.get(nameOf(key)) ?? [];
  }

  /**
   * Stores the note of a new write.
   *
   * @param isLate whether the caller's deadline has passed
   * @returns the note's count; undefined if contention outlasted the attempts or the deadline
   */
  async add(
    key: string,
    bytes: WrittenBytes,
    { isLate, onNote }: Noter & { readonly isLate?: () => boolean } = {},
  ): Promise<number | undefined> {
    const name = nameOf(key);
    for (let tries = 1; tries <= TRIES_MAX && isLate?.() !== true; tries++) {
      const { note, token } = await this.#find(name, true);
      const count = (note?.count ?? 0) + 1;
      if (await this.#replace(name, token, { bytes, count, ageMs: 0 }, onNote)) return count;
    }
    return undefined;
  }

  /** Returns the write to save: a newer one, or this one, which is noted if necessary. */
  async compare(key: string, own: OwnWrite): Promise<NewestWrite> {
    const { bytes } = own;
    const name = nameOf(key);
    const lead = new Lead();
    let isReplacing = false;
    /** Set once the write is noted: whether it replaced another note. */
    let hadOthers: boolean | undefined;
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const fromMs = own.ageMs();
      const { note, token } = await this.#find(name, isReplacing);
      const toMs = own.ageMs();
      if (note !== undefined) {
        lead.learn(note, fromMs, toMs);
        const isSame = haveSameContent(note.bytes, bytes);
        const isKnown = isSame || own.count !== undefined || own.seen.includes(note.id);
        // The time of the node's read is known only within the round trip. Retry if that matters.
        if (!isKnown && !lead.isClear && tries <= CLEAR_TRIES) {
          this.#drop(name, token);
          continue;
        }
        const isLater = isLaterThan(own, lead, note);
        if (isSame && own.count === undefined) {
          // An identical note may be from an earlier deletion. And the write's own note may have
          // been in flight for longer than estimated.
          const isOther = own.seen.includes(note.id) || (lead.isClear && lead.ms < 0);
          const isMisdated = hadOthers !== undefined && lead.isClear;
          if ((!isOther && !isMisdated) || tries > DATE_TRIES) {
            this.#drop(name, token);
            return { ...note, hasOthers: hadOthers ?? true };
          }
        } else if (isLater) {
          this.#drop(name, token);
          return { ...note, hasOthers: !isSame };
        }
      }
      if (!isReplacing) {
        isReplacing = true;
        continue;
      }
      const count = own.count ?? (note?.count ?? 0) + 1;
      // Estimate the note's transit time as half the round trip of the read.
      const ageMs = own.ageMs() + (toMs - fromMs) / 2;
      if (await this.#replace(name, token, { bytes, count, ageMs }, own.onNote)) {
        hadOthers ??= note !== undefined;
        // A write with a count is not ordered by its age.
        if (own.count !== undefined) return { bytes, count, hasOthers: hadOthers };
      }
    }
    throw new CachectlError('ERR_CACHECTL_OVERLOADED', `too many concurrent writes to '${key}'`);
  }

  /** Removes the note of a dropped write, so that no other process saves it. */
  async forget(key: string, own: WrittenBytes): Promise<void> {
    const name = nameOf(key);
    const { note, token } = await this.#find(name, true);
    const isOwn = note !== undefined && haveSameContent(note.bytes, own);
    if (isOwn && token !== undefined) await this.#leases.setAbsent(name, token, NOTHING, 1);
    else this.#drop(name, token);
  }

  /**
   * @param isReplacing requests the lease for replacing the note, which one process holds at a time
   */
  async #find(
    name: string,
    isReplacing: boolean,
  ): Promise<{ note?: Note | undefined; token?: string | undefined }> {
    const loadMs = isReplacing ? TOKEN_MS : 0;
    const found = await this.#leases.get(name, {
      graceMs: WINDOW_MS,
      windowMs: WINDOW_MS,
      loadMs,
      isLoading: !isReplacing,
    });
    if (found.state === 'miss-won') return { token: found.token };
    if (found.state !== 'stale' || found.value.length < END_BYTES) return {};
    const { value, leftMs, token } = found;
    const end = Buffer.from(value.subarray(-END_BYTES));
    const bytes = end[END_BYTES - 1] === WRITTEN ? value.subarray(0, -END_BYTES) : undefined;
    const ageMs = NOTE_MS - leftMs + end.readUInt32BE(0);
    const id = end.readUInt32BE(8);
    this.#learn(name, id);
    return { note: { bytes, count: end.readUInt32BE(4), id, ageMs }, token };
  }

  /** @returns whether the note was stored; false if another process is writing it */
  async #replace(
    name: string,
    token: string | undefined,
    note: Omit<Note, 'id'>,
    onNote: Noter['onNote'],
  ): Promise<boolean> {
    const { random, timers } = this.#runtime;
    if (token === undefined) {
      await new Promise<void>((resolve) => void timers.after(PAUSE_MS, resolve));
      return false;
    }
    const id = random.uint32();
    // It may be stored even if the reply is lost.
    this.#learn(name, id);
    onNote?.(id);
    return this.#leases.set(name, token, packed({ ...note, id }), NOTE_MS);
  }

  #learn(name: string, id: number): void {
    const seen = this.#seen.get(name) ?? [];
    this.#seen.delete(name);
    this.#seen.set(name, [...seen.filter((one) => one !== id), id].slice(-SEEN_MAX));
    const [oldest] = this.#seen.keys();
    if (oldest !== undefined && this.#seen.size > KEYS_SEEN_MAX) this.#seen.delete(oldest);
  }

  #drop(name: string, token: string | undefined): void {
    if (token !== undefined) this.#leases.drop(name, token).catch(() => {});
  }
}

export function haveSameContent(one: WrittenBytes, other: WrittenBytes): boolean {
  if (one === undefined || other === undefined) return one === other;
  return Buffer.compare(one, other) === 0;
}

/** Bounds on how much younger a note is than a write of this process. Each reply narrows them. */
class Lead {
  #count = 0;
  #fromMs = -Infinity;
  #toMs = Infinity;

  /** @param fromMs the write's age before the request; `toMs` is its age after the reply */
  learn({ count, ageMs }: Note, fromMs: number, toMs: number): void {
    if (count !== this.#count) [this.#fromMs, this.#toMs] = [-Infinity, Infinity];
    this.#count = count;
    this.#fromMs = Math.max(this.#fromMs, fromMs - ageMs - CLOCK_MS);
    this.#toMs = Math.min(this.#toMs, toMs - ageMs + CLOCK_MS);
  }

  get isClear(): boolean {
    return this.#fromMs > 0 || this.#toMs < 0;
  }

  get ms(): number {
    return (this.#fromMs + this.#toMs) / 2;
  }
}

function isLaterThan({ count, seen }: OwnWrite, { ms }: Lead, note: Note): boolean {
  // After a failover, a note's age is measured by another node's clock.
  if (seen.includes(note.id)) return false;
  return count === undefined ? ms > 0 : note.count >= count || ms > FAILOVER_MS;
}

/** Usually in the same slot as its key, so that both are available or neither. */
function nameOf(key: string): string {
  return key.includes('{') ? `cachectl:written:${key}` : `cachectl:written{${key}}`;
}

function packed({ bytes, count, id, ageMs }: Note): Uint8Array {
  const end = Buffer.alloc(END_BYTES);
  end.writeUInt32BE(Math.min(UINT32_MAX, Math.round(ageMs)), 0);
  end.writeUInt32BE(Math.min(UINT32_MAX, count), 4);
  end.writeUInt32BE(id, 8);
  end[END_BYTES - 1] = bytes === undefined ? DELETED : WRITTEN;
  return bytes === undefined ? end : Buffer.concat([bytes, end]);
}
