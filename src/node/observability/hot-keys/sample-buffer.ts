/**
 * A buffer of samples that are not counted yet.
 *
 * Counting one between clients' operations would miss the CPU caches, and evict what clients need
 * there. So samples are counted in batches.
 */
import { copyBytes, withView } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { Uses } from './key-counters.ts';
import { KEY_BYTES_KEPT, type HotKeyTracker, type TrackedKey } from './tracker.ts';

/** Clients wait while a batch is counted, so a longer one shows in their p99. */
const NOTES_MAX = 8;

interface Note extends Uses {
  id: number;
  tenant: string;
  domain: number;
  slot: number;
  /** The offset of the key's prefix in `#keys`. */
  keyStart: number;
  keyLength: number;
}

const newNote = (): Note => ({
  id: 0,
  tenant: '',
  domain: 0,
  slot: 0,
  keyStart: 0,
  keyLength: 0,
  operations: 0,
  reads: 0,
  bytes: 0,
  microseconds: 0,
});

export class SampleBuffer {
  /** Reused after each batch. */
  readonly #notes: Note[] = [];
  readonly #keys = withView(new Uint8Array(NOTES_MAX * KEY_BYTES_KEPT));
  #count = 0;
  #keysEnd = 0;

  /** Whether `countIn` must be called before the next `add`. */
  get isFull(): boolean {
    return this.#count === NOTES_MAX;
  }

  /** @param id of the key in this argument, and its domain */
  add(
    { session, slot, bytes, starts, ends }: Call,
    index: number,
    id: number,
    tenant: string,
    uses: Pick<Uses, 'operations' | 'reads' | 'bytes'>,
  ): void {
    if (this.#count === this.#notes.length) this.#notes.push(newNote());
    const note = this.#notes[this.#count++];
    note.id = id;
    note.tenant = tenant;
    note.domain = session.domain.id;
    note.slot = slot;
    note.operations = uses.operations;
    note.reads = uses.reads;
    note.bytes = uses.bytes;
    note.keyStart = this.#keysEnd;
    note.keyLength = ends[index] - starts[index];
    const kept = Math.min(note.keyLength, KEY_BYTES_KEPT);
    copyBytes(bytes, starts[index], this.#keys, note.keyStart, kept);
    this.#keysEnd += kept;
  }

  /** Counts all samples, and empties the buffer. */
  countIn(tracker: HotKeyTracker, nowMs: number): void {
    for (let at = 0; at < this.#count; at++) {
      const note = this.#notes[at];
      tracker.add(nowMs, note.tenant, note.id, note, () => this.#keyOf(note));
    }
    this.#count = 0;
    this.#keysEnd = 0;
  }

  #keyOf({ tenant, domain, slot, keyStart, keyLength }: Note): TrackedKey {
    const bytes = this.#keys.slice(keyStart, keyStart + Math.min(keyLength, KEY_BYTES_KEPT));
    return { bytes, isCut: keyLength > KEY_BYTES_KEPT, tenant, domain, slot };
  }
}
