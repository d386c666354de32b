/**
 * Rolls a new version of a config document out in waves. Each wave must stay healthy for the bake
 * time before the next begins. Pure.
 *
 * A wave is healthy while its nodes stay up without restarting, apply the version, and pass the
 * gates (`rollout-gates.ts`). Otherwise all nodes are rolled back to the previous version.
 */
import type { Rollout } from './config-document.ts';
import type { NodeId } from './ids.ts';
import { BAKE_MS_DEFAULT, type GateVerdict } from './rollout-gates.ts';

export interface RolloutNode {
  readonly id: NodeId;
  readonly name: string;
  /** It is alive and has not restarted since the wave began. */
  readonly isSteady: boolean;
  /** Its heartbeats show the intended configuration. */
  readonly hasApplied: boolean;
  /** It has client traffic. An idle node is a poor canary. */
  readonly isUsed: boolean;
}

export interface RolloutTerms {
  /** How long a wave must stay healthy after all its nodes have the version. */
  readonly bakeMs: number;
  readonly verdict: GateVerdict;
}

export type RolloutDecision =
  | { readonly kind: 'wait' }
  | {
      readonly kind: 'step';
      readonly phase: Rollout['phase'];
      readonly nodes: readonly NodeId[];
      readonly error?: string;
    };

/** The rollout fails if a node has not applied the version by then. */
const APPLY_MS = 30_000;
/** The percentage of the last wave that may die, since among many nodes some occasionally do. */
const DEAD_PERCENT_MAX = 10;

const WAIT: RolloutDecision = { kind: 'wait' };

const NO_GATES: RolloutTerms = {
  bakeMs: BAKE_MS_DEFAULT,
  verdict: { fault: undefined, isCalm: true },
};

/**
 * @param nodes all that are up or draining, or were when the wave began
 * @param waveMs the time since the leader first saw this wave
 * @param appliedMs the time since the whole wave had the version; undefined if it does not yet
 */
export function decideRollout(
  rollout: Rollout,
  nodes: readonly RolloutNode[],
  waveMs: number,
  appliedMs: number | undefined,
  { bakeMs, verdict }: RolloutTerms = NO_GATES,
): RolloutDecision {
  if (rollout.phase === 'done' || rollout.phase === 'rolled-back') return WAIT;
  const error = faultOf(rollout, nodes, waveMs) ?? verdict.fault;
  if (error !== undefined) return { kind: 'step', phase: 'rolled-back', nodes: [], error };
  if (rollout.isPaused || nodes.length === 0) return WAIT;
  if (rollout.nodes.length === 0) {
    const used = nodes.filter(({ isUsed }) => isUsed);
    const canary = waveOf(rollout, used.length === 0 ? nodes : used, 1);
    return { kind: 'step', phase: 'canary', nodes: canary };
  }
  if (appliedMs === undefined || appliedMs < bakeMs || !verdict.isCalm) return WAIT;
  if (rollout.phase === 'canary' && nodes.length > 1) {
    return { kind: 'step', phase: 'quarter', nodes: waveOf(rollout, nodes, nodes.length / 4) };
  }
  if (rollout.phase !== 'all') {
    return { kind: 'step', phase: 'all', nodes: waveOf(rollout, nodes, nodes.length) };
  }
  return { kind: 'step', phase: 'done', nodes: [...rollout.nodes] };
}

/** Describes why the wave has failed, if it has. */
function faultOf(
  { phase, nodes: wave }: Rollout,
  nodes: readonly RolloutNode[],
  waveMs: number,
): string | undefined {
  const inWave = nodes.filter(({ id }) => wave.includes(id));
  const dead = inWave.filter(({ isSteady }) => !isSteady);
  const deadMax = phase === 'all' ? Math.floor((wave.length * DEAD_PERCENT_MAX) / 100) : 0;
  if (dead.length > deadMax) return `node ${namesOf(dead)} went down in wave '${phase}'`;
  if (waveMs < APPLY_MS) return undefined;
  const behind = inWave.filter(({ isSteady, hasApplied }) => isSteady && !hasApplied);
  return behind.length === 0
    ? undefined
    : `node ${namesOf(behind)} did not apply the change within ${APPLY_MS / 1000} s`;
}

function namesOf(nodes: readonly RolloutNode[]): string {
  const names = nodes.map(({ name }) => name);
  return names.length <= 5 ? names.join(', ') : `${names.slice(0, 5).join(', ')} and others`;
}

/** Extends the current wave to `size` nodes. The starting node rotates with the version. */
function waveOf(
  { nodes: wave, version }: Rollout,
  nodes: readonly RolloutNode[],
  size: number,
): NodeId[] {
  const ids = nodes.map(({ id }) => id).sort();
  const first = version % ids.length;
  const others = [...ids.slice(first), ...ids.slice(0, first)].filter((id) => !wave.includes(id));
  return [...wave, ...others.slice(0, Math.max(0, Math.ceil(size) - wave.length))];
}
