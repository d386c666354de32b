/**
 * Decides when each loop is stepped, and executes what it returns.
 *
 * All loops are stepped after a change. While the cluster is at rest (`rest.ts`), a loop is stepped
 * only at its deadline, and once a second for those that take samples.
 */
import { TIMING } from '../../model/index.ts';
import { invariant, type Runtime } from '../../base/runtime/index.ts';
import type { Commits, ControllerLoop, LoopTime, NodePush } from '../change/index.ts';
import { TICK_MS, type ClusterState, type Fleet } from '../fleet/index.ts';

const RETRY_MS = 200;
const SAMPLE_US = 1_000_000;
/** The time between two calls of `stepDue`. Only an earlier deadline needs a timer. */
const PULSE_US = TIMING.raftHeartbeatMs * 1000;
/**
 * The least interval between two steps of all loops, per node. A step reads every node, and each
 * node's report asks for one, which in a large failover would leave no time for heartbeats.
 */
const PER_NODE_US = 50;
/** Shorter waits are skipped, as in `confirmations.ts`. */
const WAIT_US_MIN = 2000;

interface ScheduleHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly state: ClusterState;
  readonly commits: Pick<Commits, 'commit'>;
  /** Takes a new snapshot. */
  fleet(): Fleet;
  push(push: NodePush): void;
}

interface Slot {
  readonly loop: ControllerLoop;
  isCommitting: boolean;
  /** The deadline that its last step asked for. */
  wakeAtUs: number;
  /** The last deadline for which a timer was set. */
  timerAtUs: number;
}

export class LoopSchedule {
  readonly #host: ScheduleHost;
  readonly #slots: readonly Slot[];
  #sampleAtUs = 0;
  #usageChangedAtUs = -Infinity;
  #steppedAtUs = -Infinity;
  #isDue = false;
  #isStopped = false;

  /** @param loops in the order of their steps. During a restore, only the first is stepped. */
  constructor(host: ScheduleHost, loops: readonly ControllerLoop[]) {
    this.#host = host;
    const unstepped = { isCommitting: false, wakeAtUs: Infinity, timerAtUs: Infinity };
    this.#slots = loops.map((loop) => ({ loop, ...unstepped }));
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** A node has reported other figures for its tenants. */
  usageChanged(nowUs: number): void {
    this.#usageChangedAtUs = nowUs;
  }

  /** Schedules a step of all loops. Calls until then are coalesced. */
  stepAll(): void {
    if (this.#isDue || this.#isStopped) return;
    this.#isDue = true;
    const { clock, timers } = this.#host.runtime;
    const step = (): void => {
      this.#isDue = false;
      this.#steppedAtUs = clock.monotonicUs();
      this.#stepEach(this.#slots, true);
    };
    const intervalUs = PER_NODE_US * this.#host.state.nodes.size;
    const waitUs = this.#steppedAtUs + intervalUs - clock.monotonicUs();
    if (waitUs >= WAIT_US_MIN) timers.after(waitUs / 1000, step);
    else timers.defer(step);
  }

  /** Steps the loops whose time has come. To be called with each Raft heartbeat at rest. */
  stepDue(nowUs: number): void {
    const isSampled = nowUs >= this.#sampleAtUs;
    if (isSampled) this.#sampleAtUs = nowUs + SAMPLE_US;
    const { timers } = this.#host.runtime;
    const due: Slot[] = [];
    for (const slot of this.#slots) {
      const atUs = this.#deadlineOf(slot);
      if (isSampled || atUs <= nowUs) due.push(slot);
      if (atUs <= nowUs || atUs >= nowUs + PULSE_US || atUs === slot.timerAtUs) continue;
      slot.timerAtUs = atUs;
      timers.after((atUs - nowUs) / 1000, () => this.#stepEach([slot], false));
    }
    // Deferred, so that the Raft heartbeat that this rides on is not delayed.
    if (due.length > 0) timers.defer(() => this.#stepEach(due, false));
  }

  #deadlineOf({ loop, wakeAtUs }: Slot): number {
    return Math.min(wakeAtUs, loop.usageDueAtUs?.(this.#usageChangedAtUs) ?? Infinity);
  }

  #stepEach(slots: readonly Slot[], isTicking: boolean): void {
    if (this.#isStopped) return;
    let fleet = this.#host.fleet();
    for (const slot of slots) {
      // A loop must decide on the same revision that its commit is conditional on.
      if (fleet.revision !== this.#host.state.revision) fleet = this.#host.fleet();
      this.#step(slot, fleet, isTicking);
    }
  }

  #step(slot: Slot, fleet: Fleet, isTicking: boolean): void {
    const { state, runtime, commits } = this.#host;
    if (this.#isStopped || slot.isCommitting) return;
    if (state.isRestoring && slot !== this.#slots[0]) return;
    const { clock, timers } = runtime;
    const nowUs = clock.monotonicUs();
    const time: LoopTime = { nowUs, wallMs: Math.floor(clock.wallUs() / 1000) };
    const { pushes = [], wakeAtUs = Infinity, commit, undo } = slot.loop.step(fleet, time);
    for (const push of pushes) this.#host.push(push);
    slot.wakeAtUs = wakeAtUs;
    // Loops are stepped every TICK_MS anyway, so only an earlier wake-up needs a timer.
    if (isTicking && wakeAtUs < nowUs + TICK_MS * 1000 && wakeAtUs !== slot.timerAtUs) {
      slot.timerAtUs = wakeAtUs;
      timers.after(Math.max(0, (wakeAtUs - nowUs) / 1000), () => this.stepAll());
    }
    if (commit === undefined) return;
    invariant(fleet.revision === state.revision, 'a loop decided on stale metadata');
    slot.isCommitting = true;
    commits.commit(commit, (outcome) => {
      if (outcome === 'stopped') return;
      if (outcome !== 'committed') undo?.();
      const proceed = (): void => {
        slot.isCommitting = false;
        this.stepAll();
      };
      if (outcome === 'failed') timers.after(RETRY_MS, proceed);
      else proceed();
    });
  }
}
