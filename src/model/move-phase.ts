/** The phases of a move. Separate from the schema, so that CLI commands need not load that. */
export const MOVE_PHASES = [
  'pending',
  'copying',
  'switching',
  'dropping',
  'done',
  'aborted',
] as const;

export type MovePhase = (typeof MOVE_PHASES)[number];

export function isMoveOver({ phase }: { readonly phase: MovePhase }): boolean {
  return phase === 'done' || phase === 'aborted';
}
