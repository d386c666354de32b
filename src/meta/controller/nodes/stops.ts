/**
 * Keeps track of the nodes whose saved data is worth waiting for, and executes `cluster stop`.
 *
 * Every node with warm restarts has a `StopOrder` record, which is written while it runs, so that
 * any later leader knows of it. When the node is down, its shards without another copy are not
 * given up while the record exists. The record is deleted when the wait is over, or at once if the
 * node is known to have saved nothing. This only keeps saved data useful: `admission.ts` decides
 * whether it is safe to use.
 */
import {
  CachectlError,
  formatDuration,
  isProxy,
  METADATA_KEYS,
  NODE_WAIT_MS,
  warmRestartCallSchema,
  type NodeDetailsCall,
  type NodeId,
  type StopOrder,
} from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import {
  Change,
  type Commits,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  type NodePush,
} from '../../change/index.ts';
import { type ClusterState, type Fleet, trackFirstSeen, type Member } from '../../fleet/index.ts';
import { parsed, unknownNode, type Answer } from './node-calls.ts';

const REPEAT_US = 250_000;

/** Matches no process's boot ID, so a record with it stops nothing. */
const NO_PROCESS = '';

export class StopLoop implements ControllerLoop {
  readonly name = 'stops';
  readonly #detailsOf: (node: NodeId) => NodeDetailsCall | undefined;
  #pushedAtUs = -Infinity;
  /** Since when each node has been waited for, by this leader's clock. */
  readonly #awaitedSinceUs = new Map<NodeId, number>();

  constructor(detailsOf: (node: NodeId) => NodeDetailsCall | undefined) {
    this.#detailsOf = detailsOf;
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state, members } = fleet;
    const change = new Change(state, wallMs);
    const running = [...members.values()].filter(
      ({ record, life }) => life === 'live' && !isProxy(record) && !state.isStopping(record.id),
    );
    const { isResuming } = state;
    for (const { record } of running) this.#update(change, state, record.id, isResuming);
    const down = [...state.stops.values()].filter(({ id }) => fleet.isDown(id));
    // The time counts only while some node runs.
    const awaited = running.length === 0 ? [] : down.map(({ id }) => id);
    trackFirstSeen(this.#awaitedSinceUs, new Set(awaited), nowUs);
    for (const order of down) this.#endWait(change, fleet, order, nowUs);
    return { pushes: this.#orders(fleet, nowUs), commit: change.isEmpty ? undefined : change };
  }

  /** Creates or deletes a running node's record, depending on whether it saves its data. */
  #update(change: Change, state: ClusterState, id: NodeId, isResuming: boolean): void {
    const details = this.#detailsOf(id);
    if (details === undefined) return;
    const order = state.stops.get(id);
    if (details.savesData !== true) {
      if (order !== undefined) write(change, id, undefined);
      return;
    }
    // The wait that `cluster stop` has set applies until all nodes are back.
    if (order !== undefined && (isResuming || order.bootId === NO_PROCESS)) return;
    write(change, id, { id, bootId: NO_PROCESS, waitMs: NODE_WAIT_MS, keepsRunning: false });
  }

  #endWait(change: Change, fleet: Fleet, { id, waitMs }: StopOrder, nowUs: number): void {
    const { state } = fleet;
    const member = fleet.members.get(id);
    if (member === undefined || !(state.isStopping(id) || mayReturnWithData(state, member))) {
      write(change, id, undefined);
      return;
    }
    if (nowUs < (this.#awaitedSinceUs.get(id) ?? Infinity) + waitMs * 1000) return;
    write(change, id, undefined);
    if (!state.map.shards.some(({ primary }) => primary === id)) return;
    change.event({
      operation: 'warm-restart.drop',
      subject: `node ${fleet.nameOf(id)}`,
      message: `not back within ${formatDuration(waitMs)}: its shards restart empty`,
    });
  }

  #orders(fleet: Fleet, nowUs: number): NodePush[] {
    const { state } = fleet;
    if (!state.isResuming || nowUs < this.#pushedAtUs + REPEAT_US) return [];
    this.#pushedAtUs = nowUs;
    return [...state.stops.values()]
      .filter(({ id }) => state.isStopping(id) && !fleet.isDown(id))
      .map(({ id, keepsRunning }) => ({
        node: id,
        topic: 'stop',
        body: { mapEpoch: state.map.epoch, keepsRunning },
      }));
  }
}

/** A node has crashed only if this leader heard from it, and then got no notice of its shutdown. */
function mayReturnWithData(state: ClusterState, { record, hasLeft, heardAgoMs }: Member): boolean {
  return !state.isDeparting(record.id) && (hasLeft || heardAgoMs === undefined);
}

function write(change: Change, id: NodeId, order: StopOrder | undefined): void {
  const key = METADATA_KEYS.stop(id);
  change.dependsOn(key, METADATA_KEYS.node(id));
  if (order === undefined) change.delete(key);
  else change.put(key, order);
}

interface OutcomeHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly state: ClusterState;
}

/** Records the event for a node's save or load, and answers once it is committed. */
export function recordOutcome(
  host: OutcomeHost,
  commits: Commits,
  body: unknown,
  answer: Answer,
): void {
  const call = parsed(warmRestartCallSchema, body, answer);
  if (call === undefined) return;
  const { id, bootId, outcome, words: message } = call;
  const node = host.state.nodes.get(id);
  if (node?.bootId !== bootId) {
    answer({ ok: false, error: unknownNode(id) });
    return;
  }
  const change = new Change(host.state, Math.floor(host.runtime.clock.wallUs() / 1000));
  // After `cluster stop`, it may try again.
  if (outcome === 'save-failed' && host.state.stops.has(id) && !host.state.isStopping(id))
    write(change, id, undefined);
  change.event({
    operation: `warm-restart.${outcome}`,
    subject: `node ${node.name}`,
    message,
  });
  commits.commit(change, (committed) => {
    // Another event took the same sequence number, so retry.
    if (committed === 'conflict') recordOutcome(host, commits, body, answer);
    else if (committed === 'committed') answer({ ok: true, body: null });
    else answer({ ok: false, error: new CachectlError('ERR_CACHECTL_NO_QUORUM', 'not recorded') });
  });
}
