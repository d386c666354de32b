/**
 * Shard placement: adds, moves and removes copies of shards.
 *
 * A move is a record in the store, created by an admin command or by a planning loop (repair,
 * failback, shutdowns, replacement of cut-off replicas). `MoveLoop` advances it one commit at a time,
 * so a new leader can resume it. The target is in sync before the source is dropped, and a planned
 * change of primary loses no acknowledged write.
 *
 * Shards that move to one node are copied from one source at a time and switched in one commit: any
 * switching shard blocks a client's connection, so one pause costs less than many.
 *
 * Start with `move-decision.ts` (the state machine), `moves.ts` and `repair.ts`.
 */
export { AbsenceLoop } from './absences.ts';
export { CutReplicaLoop } from './cut-replicas.ts';
export { FailbackLoop } from './failback.ts';
export { PlacingLoop } from './first-placement.ts';
export { MoveLoop } from './moves.ts';
export { RepairLoop } from './repair.ts';
export { shutdownAnswer, ShutdownLoop } from './shutdowns.ts';
