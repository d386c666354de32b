/** The combined progress of a set of moves, for commands that wait for them. Pure. */
import { plural } from '../../model/few.ts';
import { isMoveOver } from '../../model/move-phase.ts';
import type { MoveView } from '../../meta/admin/index.ts';
import { progressBar } from '../output/progress.ts';
import { roughSize, roughTime } from './admin-views.ts';

export type ShownMove = Pick<MoveView, 'id' | 'phase' | 'copiedBytes' | 'totalBytes'>;

const POLL_MS_MIN = 30;
const POLL_MS_MAX = 250;

export class MoveProgress {
  readonly #beganAtMs: number;
  /** The largest size reported for each move; it may no longer be reported after the copy. */
  readonly #totals = new Map<number, number>();
  #copiedBytes = 0;
  #over = 0;
  #count = 0;
  #nowMs: number;

  constructor(nowMs: number) {
    this.#beganAtMs = nowMs;
    this.#nowMs = nowMs;
  }

  saw(moves: readonly ShownMove[], nowMs: number): void {
    this.#nowMs = nowMs;
    this.#count = moves.length;
    this.#over = moves.filter(isMoveOver).length;
    this.#copiedBytes = 0;
    for (const move of moves) {
      const total = Math.max(move.totalBytes, this.#totals.get(move.id) ?? 0);
      this.#totals.set(move.id, total);
      const isCopied = move.phase !== 'pending' && move.phase !== 'copying';
      this.#copiedBytes += isCopied ? total : Math.min(total, move.copiedBytes);
    }
  }

  get totalBytes(): number {
    return [...this.#totals.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /** The remaining time at the average rate so far; undefined if it cannot be estimated. */
  get etaMs(): number | undefined {
    const left = this.totalBytes - this.#copiedBytes;
    if (this.#copiedBytes === 0 || left <= 0) return undefined;
    return ((this.#nowMs - this.#beganAtMs) * left) / this.#copiedBytes;
  }

  /** The delay until the next poll, which shrinks towards the end. */
  get nextPollMs(): number {
    if (this.#copiedBytes > 0 && this.#copiedBytes >= this.totalBytes) return POLL_MS_MIN;
    return Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, (this.etaMs ?? Infinity) / 2));
  }

  get message(): string {
    const over = `${this.#over} of ${plural(this.#count, 'move')} finished`;
    const total = this.totalBytes;
    if (total === 0) return over;
    const sizes = `${roughSize(this.#copiedBytes)} of ${roughSize(total)}`;
    const eta = this.etaMs === undefined ? '' : `, ${roughTime(this.etaMs)} remaining`;
    return `${progressBar(this.#copiedBytes / total)} ${sizes}${eta}, ${over}`;
  }
}
