/**
 * Compacts the log on the leader by writing periodic snapshots. Records are deleted one snapshot
 * later, so a follower that is slightly behind needs no snapshot.
 *
 * A snapshot's pieces are named after its last record. So a delayed write either repeats what is
 * there or writes a key that is never read. `draft` names the snapshot in progress, so that the
 * next leader can clean it up.
 */
import { crc32 } from 'node:zlib';
import { runCoroutine, type Coroutine } from '../../base/runtime/coroutine.ts';
import type { SessionStateMachine } from '../../raft/sessions.ts';
import { SystemError } from '../../base/runtime/index.ts';
import type { LogFollower } from './log-follower.ts';
import type { LogWriter } from './log-writer.ts';
import { encodeBase, KEYS, PIECE_BYTES, type Base } from './records.ts';

export class SnapshotWriter {
  readonly #log: LogFollower;
  readonly #writer: LogWriter;
  readonly #machine: SessionStateMachine;
  readonly #recordsMax: number;
  readonly #onFailure: (error: unknown) => void;
  #isWriting = false;
  /** Records before this one are deleted. If undefined, `base` has the number. */
  #oldest: number | undefined;

  /** @param recordsMax records between two snapshots */
  constructor(
    log: LogFollower,
    writer: LogWriter,
    machine: SessionStateMachine,
    recordsMax: number,
    onFailure: (error: unknown) => void,
  ) {
    this.#log = log;
    this.#writer = writer;
    this.#machine = machine;
    this.#recordsMax = recordsMax;
    this.#onFailure = onFailure;
  }

  /** Must be called after each record. */
  writeIfDue(): void {
    const { place, base } = this.#log;
    if (place.record - (base?.record ?? 0) >= this.#recordsMax) this.write();
  }

  write(): void {
    const { place, base } = this.#log;
    if (this.#isWriting || place.record <= (base?.record ?? 0)) return;
    this.#isWriting = true;
    runCoroutine(this.#steps(), (outcome) => {
      this.#isWriting = false;
      // After a store error, the next record triggers a retry.
      const isFault = 'thrown' in outcome && !(outcome.thrown instanceof SystemError);
      if (isFault) this.#onFailure(outcome.thrown);
    });
  }

  *#steps(): Coroutine<void> {
    const { place, configuration, lastRecord, lastChecksum } = this.#log;
    // A snapshot cannot be taken in the middle of a batch.
    if (place.record !== lastRecord) return;
    // Serialize now, before anything else is applied.
    const pieces = [...inPieces(this.#machine.snapshot())];
    const before = yield* this.#log.readBaseValue();
    yield* this.#clearDraft(place.record, before?.base.record);
    for (const [piece, bytes] of pieces.entries()) {
      if (!(yield* this.#put(KEYS.piece(place.record, piece), bytes))) return;
    }
    const oldest = this.#oldest ?? before?.base.oldest ?? 1;
    const base: Base = {
      ...place,
      configuration,
      recordChecksum: lastChecksum,
      sizeBytes: pieces.reduce((sum, { length }) => sum + length, 0),
      checksum: pieces.reduce((sum, bytes) => crc32(bytes, sum), 0),
      oldest,
    };
    const outcome = yield* this.#writer.write({
      key: KEYS.base,
      bytes: encodeBase(base),
      expected: before === undefined ? 'absent' : { version: before.version },
    });
    yield* this.#log.readBase();
    if (outcome.kind !== 'written' || before === undefined) return;
    yield* this.#forgetSnapshot(before.base.record);
    yield* this.#forget(oldest, before.base.record);
  }

  /** Records which snapshot is in progress, and deletes an earlier unfinished one. */
  *#clearDraft(record: number, inForce: number | undefined): Coroutine<void> {
    const draft = yield* this.#log.read(KEYS.draft);
    const left = draft === undefined ? undefined : Number(Buffer.from(draft.bytes).toString());
    if (left !== undefined && left !== inForce && left !== record)
      yield* this.#forgetSnapshot(left);
    yield* this.#put(KEYS.draft, Buffer.from(String(record)));
  }

  *#forgetSnapshot(record: number): Coroutine<void> {
    for (let piece = 0; ; piece++) {
      const key = KEYS.piece(record, piece);
      if ((yield* this.#log.read(key)) === undefined) return;
      if (!(yield* this.#put(key, undefined))) return;
    }
  }

  *#put(key: string, bytes: Uint8Array | undefined): Coroutine<boolean> {
    const outcome = yield* this.#writer.write({ key, bytes, expected: 'any' });
    return outcome.kind === 'written';
  }

  /** Deletes records in order, so that the remaining log has no gaps. */
  *#forget(from: number, through: number): Coroutine<void> {
    for (let number = from; number <= through; number++) {
      if (!(yield* this.#put(KEYS.record(number), undefined))) return;
      this.#oldest = number + 1;
    }
  }
}

/** Re-chunks the bytes into pieces of `PIECE_BYTES`; the last may be shorter. */
export function* inPieces(source: Iterable<Uint8Array>): Generator<Uint8Array> {
  let piece = new Uint8Array(PIECE_BYTES);
  let filled = 0;
  for (const bytes of source) {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + PIECE_BYTES - filled);
      piece.set(part, filled);
      filled += part.length;
      at += part.length;
      if (filled < PIECE_BYTES) continue;
      yield piece;
      piece = new Uint8Array(PIECE_BYTES);
      filled = 0;
    }
  }
  if (filled > 0) yield piece.subarray(0, filled);
}
