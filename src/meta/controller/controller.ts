/**
 * The controller for one leadership term: steps the loops and pushes updates. `node-sessions.ts`
 * answers the nodes.
 *
 * It is created once its peer leads and has applied all earlier commits, and is stopped permanently
 * when the peer loses leadership. A commit still in flight then may succeed, which is safe because
 * every commit is conditional on the keys that it depends on.
 *
 * While anything is in progress it ticks every `TICK_MS`. At rest (`rest.ts`) it has no timer, and
 * checks the leases on the Raft peer's. Either timer shows `Leases` whether this leader is on time.
 */
import type { NodeId, ReportedKey } from '../../model/index.ts';
import type { RpcSession } from '../../rpc/index.ts';
import { invariant, localLagUs, type Timer } from '../../base/runtime/index.ts';
import { ObjectiveLoop } from '../objectives/index.ts';
import { type Fleet, FleetWatch, Leases, longestLease, Answers } from '../fleet/index.ts';
import { Commits, type NodePush } from '../change/index.ts';
import type { ControllerHost, ControllerOptions } from './controller-host.ts';
import { HotKeyLoop } from './hot-keys.ts';
import { makeLoops } from './loops.ts';
import { NodeReports, type NodeAccount } from './node-reports.ts';
import { NodeSessions } from './node-sessions.ts';
import {
  type Answer,
  feedAll,
  firstToHear,
  MachineProbes,
  type NodeFeed,
  SecurePorts,
} from './nodes/index.ts';
import { isAtRest } from './rest.ts';
import { RestoreLoop } from './restore/index.ts';
import { LoopSchedule } from './schedule.ts';

/** How often a controller that has no changes to handle checks whether it can rest. */
const REST_CHECK_US = 250_000;

export class Controller {
  readonly #host: ControllerHost;
  readonly #options: ControllerOptions;
  readonly #leases: Leases;
  readonly #probes: MachineProbes;
  readonly #fleet: FleetWatch;
  readonly #commits: Commits;
  readonly #sessions: NodeSessions;
  readonly #answers = new Answers();
  readonly objectives: ObjectiveLoop;
  readonly #reports = new NodeReports();
  readonly history = this.#reports.history;
  readonly #securePorts: SecurePorts;
  readonly #loops: LoopSchedule;
  readonly #feeds: ReadonlyMap<NodeId, NodeFeed>;
  /** Nodes that were down when the node records were last read. */
  readonly #down = new Set<NodeId>();
  #nodesSeen = -1;
  #seen = { revision: 0, epoch: 0 };
  /** Undefined at rest. */
  #timer: Timer | undefined;
  /** Whether anything but load figures has changed since the last tick. */
  #hasChanges = false;
  #restCheckAtUs = 0;
  #isStopped = false;

  constructor(host: ControllerHost, options: ControllerOptions) {
    this.#host = host;
    this.#options = options;
    const times = longestLease(host.state, options.times);
    const leases = new Leases(times, options.rules, options.electedAtUs, options.leaderlessSinceUs);
    this.#leases = leases;
    this.#probes = new MachineProbes(host, leases);
    this.#securePorts = new SecurePorts(options.electedAtUs);
    this.#fleet = new FleetWatch(host.state, leases, this.#answers, {
      rules: options.rules,
      promiseMs: () => options.rules.promiseLifetimeMs(times),
    });
    this.#commits = new Commits(host);
    this.objectives = new ObjectiveLoop(options.alerts);
    const restore = new RestoreLoop(host.state, leases, options.electedAtUs);
    this.#sessions = new NodeSessions(host, options, {
      leases,
      restore,
      fleet: this.#fleet,
      commits: this.#commits,
      answers: this.#answers,
      reports: this.#reports,
      objectives: this.objectives,
      securePorts: this.#securePorts,
      wake: () => this.#wake(),
      due: () => this.#due(),
      usageChanged: () => this.#loops.usageChanged(this.#nowUs()),
    });
    this.#feeds = this.#sessions.feeds;
    const { hotKeys, history, losses, interruptions, guardrails, usage } = this.#reports;
    const loops = [
      restore,
      ...makeLoops({ ...options, times }, this.#feeds),
      ...[this.objectives, new HotKeyLoop(hotKeys), history, losses],
      ...[interruptions, guardrails, usage],
    ];
    this.#loops = new LoopSchedule(
      { ...host, commits: this.#commits, fleet: () => this.fleet, push: (it) => this.#push(it) },
      loops,
    );
    for (const { id, bootId, host: machine, state } of host.state.nodes.values()) {
      if (state === 'down') this.#down.add(id);
      else leases.inherited(id, bootId, machine);
    }
    this.#tick();
  }

  /** A current snapshot of the cluster. */
  get fleet(): Fleet {
    return this.#fleet.tick(this.#nowUs());
  }

  /** Undefined unless the node is connected with a join token. */
  tokenIdOf(node: NodeId): string | undefined {
    return this.#feeds.get(node)?.session.holder?.id;
  }

  hotKeysOf(node: NodeId): readonly ReportedKey[] {
    return this.#reports.hotKeys.of(node, this.#nowUs());
  }

  accountOf(node: NodeId): NodeAccount {
    const feed = this.#feeds.get(node);
    return {
      ...this.#reports.of(node, this.#nowUs(), this.#options.electedAtUs),
      details: feed?.details,
      refused: feed?.refused ?? [],
    };
  }

  /** Stops all activity. Commits in flight may still succeed. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#loops.stop();
    this.#commits.stop();
    this.#sessions.stop();
  }

  /** To be called when the Raft peer's timer fires. Without it, no rest. */
  pulse(): void {
    const nowUs = this.#nowUs();
    if (this.#timer !== undefined) {
      if (!this.#mayRest(nowUs)) return;
      this.#timer.cancel();
      this.#timer = undefined;
    } else if (this.#hasChanges || !this.#leases.areCalm(nowUs)) {
      this.#tick();
      return;
    }
    this.#leases.tick(nowUs, localLagUs(this.#host.runtime.timers));
    this.#loops.stepDue(nowUs);
  }

  /** Must be called after each change of the cluster state. */
  stateChanged(): void {
    if (this.#isStopped) return;
    const { revision, map } = this.#host.state;
    invariant(revision >= this.#seen.revision, 'the revision of the metadata has decreased');
    invariant(map.epoch >= this.#seen.epoch, 'the epoch of the shard map has decreased');
    this.#seen = { revision, epoch: map.epoch };
    this.#takeNodes();
    this.#commits.stateChanged();
    feedAll(this.#feeds, firstToHear(map), this.#host.state, this.#nowUs());
    this.#due();
  }

  /** Handles an RPC from a node; `method` is one of `NODE_METHODS`. */
  nodeCall(method: string, session: RpcSession, body: unknown, answer: Answer): void {
    this.#sessions.take(method, session, body, answer);
  }

  sessionClosed(session: RpcSession): void {
    this.#sessions.closed(session);
  }

  /** Updates leases and reports for nodes that have registered, gone down or been removed. */
  #takeNodes(): void {
    const { state } = this.#host;
    if (state.changes.nodes === this.#nodesSeen) return;
    this.#nodesSeen = state.changes.nodes;
    const nowUs = this.#nowUs();
    for (const { id, bootId, host, state: nodeState } of state.nodes.values()) {
      if (nodeState === 'down') {
        this.#down.add(id);
        this.#leases.expire(id);
      } else if (this.#down.delete(id) || !this.#leases.knows(id, bootId)) {
        this.#leases.registered(id, bootId, nowUs, host);
        this.#answers.forget(id);
      }
    }
    for (const id of this.#leases.nodes()) {
      if (state.nodes.has(id)) continue;
      this.#leases.expire(id);
      if (!this.#leases.isAlive(id)) this.#leases.forget(id);
      this.#down.delete(id);
      this.#sessions.forget(id);
      this.#reports.forget(id);
      this.#securePorts.forget(id);
    }
  }

  #tick(): void {
    this.#leases.tick(this.#nowUs(), localLagUs(this.#host.runtime.timers));
    this.#probes.tick(this.#nowUs());
    if (this.#leases.takeHandOver(this.#nowUs())) this.#host.handOver();
    feedAll(this.#feeds, [], this.#host.state, this.#nowUs());
    this.#securePorts.notify(this.#feeds.values(), this.#leases, this.#nowUs());
    this.#hasChanges = false;
    this.#loops.stepAll();
    const waitMs = this.#leases.nextTickMs(this.#nowUs());
    this.#timer = this.#host.runtime.timers.after(waitMs, () => this.#tick());
  }

  /** Has the loops stepped from the next tick on, until the cluster is at rest again. */
  #wake(): void {
    this.#hasChanges = true;
  }

  /** Like `#wake`, and steps them at once. */
  #due(): void {
    this.#wake();
    this.#loops.stepAll();
  }

  #mayRest(nowUs: number): boolean {
    if (this.#hasChanges || nowUs < this.#restCheckAtUs) return false;
    this.#restCheckAtUs = nowUs + REST_CHECK_US;
    return (
      this.#securePorts.isSettled &&
      this.#leases.areCalm(nowUs) &&
      ![...this.#feeds.values()].some((feed) => feed.awaitsMap(this.#host.state)) &&
      isAtRest(this.fleet)
    );
  }

  #push({ node, topic, body }: NodePush): void {
    this.#feeds.get(node)?.session.push(topic, body);
  }

  #nowUs(): number {
    return this.#host.runtime.clock.monotonicUs();
  }
}
