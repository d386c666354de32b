/** The input of the clients that are ready in one turn, in order of arrival: one piece for each. */
import type { Domain } from '../../engine/index.ts';
import {
  copyBytes,
  invariant,
  Queue,
  withView,
  type InputSpace,
} from '../../base/runtime/index.ts';
import type { LaterInput } from './look-ahead.ts';
import type { Session } from './session.ts';

/** When this much input is gathered, it is executed early. */
const GATHERED_BYTES_MAX = 64 * 1024;
/** Longer input is not worth copying: it has enough requests to prefetch, or large ones. */
export const PIECE_BYTES_MAX = 4 * 1024;
/** A short read may complete a TLS record. */
const SPACE_BYTES = PIECE_BYTES_MAX + 16 * 1024;

export class GatheredInput implements InputSpace, LaterInput {
  readonly bytes = withView(new Uint8Array(GATHERED_BYTES_MAX + SPACE_BYTES));
  /** Where the next piece goes. */
  start = 0;
  pieceEnd = 0;
  readonly #sessions = new Queue<Session>();
  readonly #ends = new Queue<number>();

  get end(): number {
    return this.start + SPACE_BYTES;
  }

  hasRoomFor(length: number): boolean {
    return this.start + length <= GATHERED_BYTES_MAX;
  }

  /** Adds a piece. It is copied, unless the transport has put it here. */
  add(session: Session, bytes: Uint8Array, start: number, length: number): void {
    if (bytes !== this.bytes) copyBytes(bytes, start, this.bytes, this.start, length);
    else invariant(start === this.start, 'input was put outside the space that was offered');
    this.start += length;
    this.#sessions.push(session);
    this.#ends.push(this.start);
  }

  /** Moves to the next piece, which ends at `pieceEnd`. After the last one, it is empty. */
  take(): Session | undefined {
    const session = this.#sessions.take();
    this.pieceEnd = this.#ends.take() ?? 0;
    if (session === undefined) this.start = 0;
    return session;
  }

  domainOf(piece: number): Domain | undefined {
    return this.#sessions.at(piece)?.domain;
  }

  endOf(piece: number): number {
    return this.#ends.at(piece) ?? 0;
  }
}
