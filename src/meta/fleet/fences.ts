/**
 * Tracks which dead nodes can no longer serve on the promises of witnesses. Pure.
 *
 * A witness counts toward fencing a node once it has confirmed the fence, or once its own process
 * has ended and its last promise has expired. Only the witnesses keep fences, so a new leader asks
 * again.
 */
import {
  asEpoch,
  METADATA_KEYS,
  type Fence,
  type FencedCall,
  type NodeId,
  type NodeRecord,
  type WitnessSet,
} from '../../model/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import type { ControllerRules } from '../rules.ts';
import type { ClusterState } from './cluster-state.ts';
import type { Leases } from './leases.ts';

type Witness = WitnessSet['members'][number];

interface Fencing {
  /** Revision of the node's record. If it changes, the node may have served again. */
  readonly revision: number;
  readonly fence: Fence;
  /** Boot ids of the witnesses that have confirmed it. */
  readonly confirmedBy: Set<string>;
  /** The latest time at which a promise to the node may have been valid. */
  promisedUntilUs: number;
  isDone: boolean;
}

export interface FencesHost {
  readonly state: ClusterState;
  readonly leases: Pick<Leases, 'isAlive' | 'hasLeft' | 'heartbeatOf'>;
  readonly rules: Pick<ControllerRules, 'fencesNeeded' | 'fencedSets'>;
  /** How long the promises of a process may outlive it. */
  promiseMs(): number;
}

/** The read-only part of `Fences`, for the loops. */
export type Fenced = Pick<Fences, 'isFenced' | 'canBeFenced' | 'pendingAt' | 'promisedAgoMs'>;

export class Fences {
  readonly #host: FencesHost;
  readonly #fencings = new Map<NodeId, Fencing>();
  /** When this leader learned that a witness's process had ended, by boot ID. */
  #endedAtUs = new Map<string, number>();
  #tickedAtUs = 0;

  constructor(host: FencesHost) {
    this.#host = host;
  }

  confirmed({ bootId: witness, fences }: FencedCall, nowUs: number): void {
    const byBootId = new Map(fences.map((fence) => [fence.bootId, fence]));
    for (const fencing of this.#fencings.values()) {
      const { epoch = 0, expiredMs = Infinity } = byBootId.get(fencing.fence.bootId) ?? {};
      if (epoch < fencing.fence.epoch) continue;
      fencing.confirmedBy.add(witness);
      fencing.promisedUntilUs = Math.max(fencing.promisedUntilUs, nowUs - expiredMs * 1000);
    }
  }

  /** Must be called before the queries below, in the same event loop turn. */
  tick(nowUs: number): void {
    const { state, leases } = this.#host;
    this.#tickedAtUs = nowUs;
    this.#findEnded(nowUs);
    for (const [id, { revision }] of this.#fencings) {
      if (state.revisionOf(METADATA_KEYS.node(id)) !== revision) this.#fencings.delete(id);
      else invariant(state.nodes.get(id)?.state === 'down', 'a live node counts as fenced');
    }
    const endedBeforeUs = nowUs - this.#host.promiseMs() * 1000;
    for (const node of state.nodes.values()) {
      if (node.state !== 'down') continue;
      const fencing = this.#fencingOf(node);
      if (fencing.isDone) continue;
      const hasConfirmed = ({ bootId }: Witness): boolean => fencing.confirmedBy.has(bootId);
      const hasEnded = ({ bootId }: Witness): boolean =>
        (this.#endedAtUs.get(bootId) ?? Infinity) <= endedBeforeUs;
      fencing.isDone = this.#isQuorum(node, hasConfirmed);
      if (fencing.isDone) continue;
      const needsNone =
        leases.hasLeft(node.id) || !state.map.shards.some(({ primary }) => primary === node.id);
      fencing.isDone = needsNone || this.#isQuorum(node, (it) => hasConfirmed(it) || hasEnded(it));
      // A witness that has ended cannot report its last promise, so assume the latest time.
      if (fencing.isDone && !needsNone) fencing.promisedUntilUs = nowUs;
    }
  }

  /** A lower bound on the time since a fenced node's last promise expired. */
  promisedAgoMs(node: NodeId): number {
    const untilUs = this.#fencings.get(node)?.promisedUntilUs ?? -Infinity;
    return Math.max(0, Math.floor((this.#tickedAtUs - untilUs) / 1000));
  }

  /** False for a node that is not down. A node with no primary shard needs no fence. */
  isFenced(node: NodeId): boolean {
    return this.#fencings.get(node)?.isDone ?? !this.#host.state.nodes.has(node);
  }

  /** Whether enough witnesses are alive to fence the node. */
  canBeFenced(node: NodeRecord): boolean {
    return this.#isQuorum(node, (witness) => this.#isAlive(witness));
  }

  /** The fences that a witness has not confirmed, and that are still needed. */
  pendingAt(witness: Witness): Fence[] {
    if (!this.#isAlive(witness)) return [];
    return [...this.#fencings.values()]
      .filter(({ isDone, confirmedBy }) => !isDone && !confirmedBy.has(witness.bootId))
      .map(({ fence }) => fence);
  }

  #fencingOf({ id, bootId }: NodeRecord): Fencing {
    let fencing = this.#fencings.get(id);
    if (fencing === undefined) {
      const { state } = this.#host;
      // Any map from this epoch on shows the node as down, or shows the shards that it has lost.
      const fence = { bootId, epoch: asEpoch(state.map.epoch + 1) };
      const revision = state.revisionOf(METADATA_KEYS.node(id));
      fencing = {
        revision,
        fence,
        confirmedBy: new Set(),
        promisedUntilUs: -Infinity,
        isDone: false,
      };
      this.#fencings.set(id, fencing);
    }
    return fencing;
  }

  /** Whether enough witnesses match, in each set that the node may rely on. */
  #isQuorum(node: NodeRecord, matches: (witness: Witness) => boolean): boolean {
    const { state, leases, rules } = this.#host;
    const knownVersion = leases.heartbeatOf(node.id)?.witnessVersion ?? 0;
    return rules
      .fencedSets(state.witnesses, knownVersion)
      .every(({ members }) => members.filter(matches).length >= rules.fencesNeeded(members.length));
  }

  #isAlive({ id, bootId }: Witness): boolean {
    const node = this.#host.state.nodes.get(id);
    return node?.bootId === bootId && node.state !== 'down' && this.#host.leases.isAlive(id);
  }

  #findEnded(nowUs: number): void {
    const { current, previous } = this.#host.state.witnesses;
    const before = this.#endedAtUs;
    const ended = [...current.members, ...(previous?.members ?? [])].filter(
      (witness) => before.has(witness.bootId) || this.#hasEnded(witness),
    );
    this.#endedAtUs = new Map(ended.map(({ bootId }) => [bootId, before.get(bootId) ?? nowUs]));
  }

  /** Whether the witness announced its shutdown or its name was reused. Removal proves nothing. */
  #hasEnded({ id, bootId }: Witness): boolean {
    const { state, leases } = this.#host;
    return (state.nodes.get(id)?.bootId ?? bootId) !== bootId || leases.hasLeft(id);
  }
}
