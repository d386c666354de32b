/**
 * Executes `cluster stop`: tells the nodes to stop, and ends the wait for those that do not come back.
 *
 * While a node has a stop order, its shards are not given up and no replicas are made. That only keeps
 * the saved data useful. Whether it is safe to use is decided in `admission.ts`.
 */
import {
  CachectlError,
  formatDuration,
  isProxy,
  METADATA_KEYS,
  warmRestartCallSchema,
} from '../../../cluster/index.ts';
import type { Runtime } from '../../../runtime/index.ts';
import {
  Change,
  type Commits,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
  type NodePush,
} from '../../change/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import { parsed, unknownNode, type Answer } from './node-calls.ts';

const REPEAT_US = 250_000;

export class StopLoop implements ControllerLoop {
  readonly name = 'stops';
  #pushedAtUs = -Infinity;
  /** Since when any node is back, by this leader's clock. */
  #backSinceUs: number | undefined;

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state, members } = fleet;
    const isAnyBack =
      state.stops.size > 0 &&
      [...members.values()].some(
        ({ record, life }) => life === 'live' && !isProxy(record) && !state.isStopping(record.id),
      );
    this.#backSinceUs = isAnyBack ? (this.#backSinceUs ?? nowUs) : undefined;
    if (state.stops.size === 0) return NO_STEP;
    const isDue = nowUs >= this.#pushedAtUs + REPEAT_US;
    if (isDue) this.#pushedAtUs = nowUs;
    const change = new Change(state, wallMs);
    const pushes: NodePush[] = [];
    for (const { id, waitMs, keepsRunning } of state.stops.values()) {
      const isStopping = state.isStopping(id);
      if (isStopping && !fleet.isDown(id)) {
        const body = { mapEpoch: state.map.epoch, keepsRunning };
        if (isDue) pushes.push({ node: id, topic: 'stop', body });
        continue;
      }
      if (isStopping && nowUs < (this.#backSinceUs ?? Infinity) + waitMs * 1000) continue;
      change.restsOn(METADATA_KEYS.stop(id), METADATA_KEYS.node(id));
      change.delete(METADATA_KEYS.stop(id));
      if (!isStopping) continue;
      change.event({
        operation: 'warm-restart.drop',
        subject: `node ${fleet.nameOf(id)}`,
        words: `not back within ${formatDuration(waitMs)} of the first node: its shards restart empty`,
      });
    }
    return { pushes, commit: change.isEmpty ? undefined : change };
  }
}

interface OutcomeHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly state: ClusterState;
}

/** Writes the event for what a node has saved or loaded, and answers once it is committed. */
export function recordOutcome(
  host: OutcomeHost,
  commits: Commits,
  body: unknown,
  answer: Answer,
): void {
  const call = parsed(warmRestartCallSchema, body, answer);
  if (call === undefined) return;
  const { id, bootId, outcome, words } = call;
  const node = host.state.nodes.get(id);
  if (node?.bootId !== bootId) {
    answer({ ok: false, error: unknownNode(id) });
    return;
  }
  const change = new Change(host.state, Math.floor(host.runtime.clock.wallUs() / 1000));
  change.event({ operation: `warm-restart.${outcome}`, subject: `node ${node.name}`, words });
  commits.commit(change, (committed) => {
    // Another event has taken its number.
    if (committed === 'conflict') recordOutcome(host, commits, body, answer);
    else if (committed === 'committed') answer({ ok: true, body: null });
    else answer({ ok: false, error: new CachectlError('ERR_CACHECTL_NO_QUORUM', 'not recorded') });
  });
}
