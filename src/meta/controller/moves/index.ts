/**
 * Copies of shards come and go.
 *
 * Reading order: `move-decision.ts` (each step of a move), `moves.ts` (carries them out),
 * `joint-handover.ts` (several at a time). Who begins moves: `repair.ts`, with `absences.ts` (copies
 * that are given up), `free-memory.ts` and `shortages.ts` (who has room). `first-placement.ts` makes
 * the first map, and `failback.ts` gives shards back to nodes that return.
 * `cut-replicas.ts` replaces replicas that cannot reach their primary.
 */
export { AbsenceLoop } from './absences.ts';
export { CutReplicaLoop } from './cut-replicas.ts';
export { FailbackLoop } from './failback.ts';
export { PlacingLoop } from './first-placement.ts';
export { MoveLoop } from './moves.ts';
export { RepairLoop } from './repair.ts';
