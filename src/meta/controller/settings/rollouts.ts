/**
 * Advances rollouts of config documents and tenant settings wave by wave, or rolls them back.
 *
 * A rollout is blamed only if a gate's metric gets worse, or a node dies while the others live. It
 * is not blamed for nodes that shut down cleanly, were already down, or never reported to this
 * leader (as after a restore), nor for the loss of most nodes (as in a power cut). It waits for
 * those.
 */
import {
  decideRollout,
  few,
  GateWatch,
  LEASE_TIMES,
  MEASURED_GATES,
  type GatedNode,
  type GateVerdict,
  type NodeId,
  type Rollout,
  type RolloutNode,
  type RolloutPlan,
} from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import { NodeHealths } from './node-healths.ts';
import { rolloutSubjects, type RolloutSubject } from './rollout-subjects.ts';

/** A node counts as silent after two heartbeat intervals. */
const SILENT_MS = 2 * LEASE_TIMES.heartbeatMs;
const ERROR_MAX = 500;
/** Baselines that fit in one record. Further nodes are compared only with other nodes. */
const NODES_COMPARED_MAX = 1000;
/** The longest that a rollout waits for its nodes' baselines. */
const USUAL_MS_MAX = 15_000;
/** How long a wave waits for requests at a node that had some before. */
const EVIDENCE_MS = 10_000;

/** This leader's observations of the current wave. */
interface Watched {
  readonly revision: number;
  readonly sinceUs: number;
  /** Boot IDs of the nodes that have sent a heartbeat during the wave. */
  readonly boots: Map<NodeId, string>;
  appliedSinceUs: number | undefined;
  readonly gates: GateWatch;
  verdict: GateVerdict;
}

export class RolloutLoop implements ControllerLoop {
  readonly name = 'rollouts';
  readonly #watched = new Map<string, Watched>();
  readonly #healths = new NodeHealths();

  step(fleet: Fleet, time: LoopTime): LoopStep {
    const { state } = fleet;
    const isSampled = this.#healths.tick(fleet, time.nowUs);
    for (const subject of rolloutSubjects(state)) {
      const { key, rollout, plan } = subject;
      if (rollout.phase === 'done' || rollout.phase === 'rolled-back') {
        this.#watched.delete(key);
        continue;
      }
      const watched = this.#watch(fleet, key, time.nowUs);
      if (isOutage(fleet, watched)) {
        this.#watched.delete(key);
        continue;
      }
      const nodes = nodesOf(fleet, watched, subject);
      const wave = nodes.filter(({ id, isSteady }) => isSteady && rollout.nodes.includes(id));
      const isAbsent =
        (wave.length === 0 && rollout.nodes.some((id) => state.nodes.has(id))) ||
        rollout.nodes.some((id) => isUnaccountedFor(fleet, id, rollout));
      const isApplied = !isAbsent && wave.every(({ hasApplied }) => hasApplied);
      watched.appliedSinceUs = isApplied ? (watched.appliedSinceUs ?? time.nowUs) : undefined;
      const sinceMs = (sinceUs: number): number => (time.nowUs - sinceUs) / 1000;
      const waveMs = sinceMs(watched.sinceUs);
      const isFirst = rollout.nodes.length === 0;
      if (isFirst && waveMs < USUAL_MS_MAX && !this.#isReady(plan, nodes)) continue;
      if (isSampled && !isFirst) this.#checkGates(watched, plan, rollout, nodes);
      const { appliedSinceUs, verdict } = watched;
      const appliedMs = appliedSinceUs === undefined ? undefined : sinceMs(appliedSinceUs);
      const unmeasured =
        appliedSinceUs === undefined ? [] : this.#unmeasured(plan, wave, appliedSinceUs);
      const bakeMs = Math.max(plan.bakeMs, unmeasured.length > 0 ? EVIDENCE_MS : 0);
      const terms = { bakeMs, verdict };
      const decision = decideRollout(rollout, nodes, waveMs, appliedMs, terms);
      if (decision.kind === 'wait') continue;
      const { phase: reached, nodes: having, error } = decision;
      const next: Rollout = {
        ...rollout,
        phase: reached,
        nodes: [...having],
        waveSinceMs: time.wallMs,
        ...(error === undefined ? {} : { error: error.slice(0, ERROR_MAX) }),
      };
      const caveat =
        unmeasured.length === 0
          ? ''
          : `; not checked, because traffic has stopped: ${few(unmeasured)}`;
      const message =
        error ??
        `version ${rollout.version}: ${reached}, ${having.length} ${having.length === 1 ? 'node' : 'nodes'}${caveat}`;
      const operation = error === undefined ? 'rollout.wave' : 'rollout.rollback';
      const change = new Change(state, time.wallMs);
      change.dependsOn(key);
      subject.write(change, next, isFirst ? this.#begun(plan, nodes) : plan);
      change.event({ operation, subject: subject.name, message });
      return { commit: change };
    }
    return NO_STEP;
  }

  /** @param key the store key of the rollout's record */
  #watch({ state, members }: Fleet, key: string, nowUs: number): Watched {
    const revision = state.revisionOf(key);
    let watched = this.#watched.get(key);
    if (watched?.revision !== revision) {
      watched = {
        revision,
        sinceUs: nowUs,
        boots: new Map(),
        appliedSinceUs: undefined,
        gates: new GateWatch(),
        verdict: { fault: undefined, isCalm: true },
      };
      this.#watched.set(key, watched);
    }
    const { boots } = watched;
    for (const { record, life, hasLeft, heartbeat } of members.values()) {
      const { id, bootId } = record;
      const isReporting = life === 'live' && heartbeat !== undefined;
      if (hasLeft) boots.delete(id);
      else if (isReporting && !boots.has(id)) boots.set(id, bootId);
    }
    return watched;
  }

  /** Whether every node has a baseline, if the gates need one. */
  #isReady({ gates }: RolloutPlan, nodes: readonly RolloutNode[]): boolean {
    const isMeasured = MEASURED_GATES.some((gate) => gates.includes(gate));
    return !isMeasured || nodes.every(({ id }) => this.#healths.isKnown(id));
  }

  /**
   * The names of the nodes that had enough traffic for the error gate before, and have had too
   * little since.
   */
  #unmeasured(
    { gates, before = [] }: RolloutPlan,
    wave: readonly RolloutNode[],
    sinceUs: number,
  ): string[] {
    if (!gates.includes('errors')) return [];
    const busy = new Set(
      before.flatMap(({ node, health }) => (health.errors === null ? [] : node)),
    );
    return wave
      .filter(({ id }) => busy.has(id) && this.#healths.now(id, sinceUs).errors === null)
      .map(({ name }) => name);
  }

  #begun(plan: RolloutPlan, nodes: readonly RolloutNode[]): RolloutPlan {
    const before = nodes.map(({ id }) => ({ node: id, health: this.#healths.usual(id) }));
    return { ...plan, before: before.slice(0, NODES_COMPARED_MAX) };
  }

  /** Evaluates the gates on samples taken since the whole wave applied the version. */
  #checkGates(
    watched: Watched,
    { gates, before = [] }: RolloutPlan,
    rollout: Rollout,
    nodes: readonly RolloutNode[],
  ): void {
    const { appliedSinceUs } = watched;
    if (appliedSinceUs === undefined) return;
    const usual = new Map(before.map(({ node, health }) => [node, health]));
    const gated = nodes
      .filter(({ isSteady }) => isSteady)
      .map(({ id, name }): GatedNode => {
        return { id, name, now: this.#healths.now(id, appliedSinceUs), before: usual.get(id) };
      });
    const isIn = ({ id }: GatedNode): boolean => rollout.nodes.includes(id);
    const others = gated.filter((node) => !isIn(node));
    watched.verdict = watched.gates.tick(gates, gated.filter(isIn), others);
  }
}

/** Whether most of the participating nodes have gone silent. */
function isOutage({ members }: Fleet, { boots }: Watched): boolean {
  const known = [...boots.keys()].flatMap((id) => members.get(id) ?? []);
  const silent = known.filter(({ heardAgoMs = Infinity }) => heardAgoMs > SILENT_MS);
  return silent.length > known.length / 2;
}

/** The participating nodes: those that have sent a heartbeat since the wave began. */
function nodesOf({ members }: Fleet, { boots }: Watched, subject: RolloutSubject): RolloutNode[] {
  return [...members.values()].flatMap(({ record, life, heartbeat }): RolloutNode[] => {
    const { id, name, bootId } = record;
    if (!boots.has(id)) return [];
    const isSteady = life === 'live' && boots.get(id) === bootId;
    const hasApplied = heartbeat !== undefined && subject.hasApplied(id, heartbeat);
    const isUsed = heartbeat?.shards.some(({ opsPerSecond }) => opsPerSecond > 0) === true;
    return [{ id, name, isSteady, hasApplied, isUsed }];
  });
}

/**
 * Whether this leader has not heard from a node of the wave, which may have crashed on the new
 * version.
 */
function isUnaccountedFor({ members }: Fleet, id: NodeId, { waveSinceMs }: Rollout): boolean {
  const member = members.get(id);
  if (member === undefined || member.hasLeft || member.heartbeat !== undefined) return false;
  return (member.record.downSinceMs ?? Infinity) >= waveSinceMs;
}
