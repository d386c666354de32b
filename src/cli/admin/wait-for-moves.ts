/** Waits for moves to end, and shows their progress. */
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { isMoveOver } from '../../model/move-phase.ts';
import type { MoveView } from '../../meta/admin/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { MoveProgress } from './move-progress.ts';
import { pause } from '../output/pause.ts';
import { withProgress } from '../output/progress.ts';

export const waitFlag = Flags.boolean({ summary: 'Wait for completion.' });

/** @returns the moves in their final state */
export async function untilOver(
  begun: readonly MoveView[],
  listMoves: () => Promise<readonly MoveView[]>,
): Promise<readonly MoveView[]> {
  const ids = new Set(begun.map(({ id }) => id));
  const nowMs = (): number => clock.monotonicUs() / 1000;
  const progress = new MoveProgress(nowMs());
  let moves = begun;
  progress.saw(moves, nowMs());
  await withProgress(
    () => progress.message,
    async () => {
      while (!moves.every(isMoveOver)) {
        await pause(progress.nextPollMs);
        moves = (await listMoves()).filter(({ id }) => ids.has(id));
        progress.saw(moves, nowMs());
      }
    },
  );
  return moves;
}

/** @throws {CachectlError} `ERR_CACHECTL_FAILED` */
export function failWhereAborted(moves: readonly MoveView[]): void {
  const byError = new Map<string, number[]>();
  for (const { id, phase, error = 'no reason given' } of moves) {
    if (phase !== 'aborted') continue;
    const ids = byError.get(error);
    if (ids === undefined) byError.set(error, [id]);
    else ids.push(id);
  }
  if (byError.size === 0) return;
  const reasons = [...byError].map(([error, ids]) => {
    const subject = ids.length === 1 ? `move ${ids[0]} was` : `moves ${ids.join(', ')} were`;
    return `${subject} aborted: ${error}`;
  });
  throw new CachectlError('ERR_CACHECTL_FAILED', reasons.join('; '));
}
