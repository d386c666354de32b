/** Turns the records of an engine that no longer changes into the payloads of a data file. */
import {
  GatheredRecords,
  IS_PARTIAL,
  Journal,
  type Domain,
  type Engine,
} from '../../engine/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { appendEdit, appendRecord } from '../replication/effects.ts';

/** Small enough for a node in a cluster to load one between two heartbeats. */
const PAYLOAD_BYTES = 1024 * 1024;
/** A larger collection is saved in consecutive pieces. */
const PIECE_BYTES = 32 * 1024;
const GATHERED_BUCKETS = 64;

export interface SavedRecords {
  readonly engine: Engine;
  /** By their number in the file. */
  readonly domains: ReadonlyMap<number, Domain>;
  /** Default: all records are saved. */
  readonly isSaved?: (domain: Domain, ref: number) => boolean;
}

export class RecordSaver {
  /** Keys saved so far. */
  keys = 0;
  readonly #records: SavedRecords;
  readonly #out = new OutputBuffer(2 * PAYLOAD_BYTES);
  readonly #journal = new Journal();

  constructor(records: SavedRecords) {
    this.#records = records;
    this.#journal.isOn = true;
  }

  /** Each is valid until the next is taken. */
  *payloads(): Generator<Uint8Array> {
    // Save unevictable data first, because a node with less memory drops the last keys.
    const domains = [...this.#records.domains].sort(
      ([, one], [, other]) => Number(one.evictsAnyKey) - Number(other.evictsAnyKey),
    );
    for (const [space, domain] of domains) yield* this.#payloadsOf(space, domain);
    if (this.#out.length > 0) yield* this.#flush();
  }

  *#payloadsOf(space: number, domain: Domain): Generator<Uint8Array> {
    const { engine, isSaved } = this.#records;
    const { arena } = engine;
    const gathered = new GatheredRecords();
    let cursor = 0;
    do {
      cursor = domain.index.gather(cursor, gathered, GATHERED_BUCKETS);
      for (let index = 0; index < gathered.count; index++) {
        const ref = gathered.refs[index];
        if (arena.isExpired(ref, engine.nowMs) || isSaved?.(domain, ref) === false) continue;
        this.keys++;
        if (arena.isCollection(ref)) yield* this.#addCollection(space, ref);
        else appendRecord(this.#out, space, arena, ref);
        if (this.#out.length >= PAYLOAD_BYTES) yield* this.#flush();
      }
    } while (cursor !== 0);
  }

  *#addCollection(space: number, ref: number): Generator<Uint8Array> {
    const { arena, collections } = this.#records.engine;
    const journal = this.#journal;
    if (arena.partBytes(ref) <= PIECE_BYTES) {
      collections.describe(ref, journal);
      this.#addEdits(space, ref);
      return;
    }
    journal.begin(collections.typeOf(ref), collections.flagsOf(ref) | IS_PARTIAL);
    this.#addEdits(space, ref);
    let cursor = 0;
    do {
      cursor = collections.describeSome(ref, cursor, journal, PIECE_BYTES);
      if (cursor === 0) journal.whole();
      this.#addEdits(space, ref);
      if (this.#out.length >= PAYLOAD_BYTES) yield* this.#flush();
    } while (cursor !== 0);
  }

  #addEdits(space: number, ref: number): void {
    const { out } = this.#journal;
    appendEdit(this.#out, space, this.#records.engine.arena, ref, out);
    out.clear();
  }

  *#flush(): Generator<Uint8Array> {
    yield this.#out.view();
    this.#out.clear();
  }
}
