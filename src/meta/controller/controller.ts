/**
 * The controller for one leadership term: steps the loops, answers nodes and pushes updates.
 *
 * It is created once its peer leads and has applied all earlier commits, and is stopped permanently
 * when the peer loses leadership. A commit still in flight then may succeed, which is safe because
 * every commit is conditional on the keys that it depends on.
 *
 * While anything is in progress it ticks every `TICK_MS`. At rest (`rest.ts`) it has no timer, and
 * checks the leases on the Raft peer's. Either timer shows `Leases` whether this leader is on time.
 */
import {
  busyCallSchema,
  CachectlError,
  fencedCallSchema,
  functionsCallSchema,
  hasFeature,
  heartbeatAfter,
  heartbeatCallSchema,
  leaveCallSchema,
  nodeDetailsCallSchema,
  registerCallSchema,
  rejoinCallSchema,
  reportCallSchema,
  serviceLevelsCallSchema,
  usageCallSchema,
  withLease,
  type BusyCall,
  type HeartbeatAnswer,
  type HeartbeatCall,
  type ReportedKey,
  type LeaseTimes,
  type NodeDetailsCall,
  type NodeId,
  type RegisterAnswer,
  type RegisterCall,
} from '../../model/index.ts';
import type { RpcSession } from '../../rpc/index.ts';
import { invariant, localLagUs, type Runtime, type Timer } from '../../base/runtime/index.ts';
import { isObject } from '../../base/runtime/json.ts';
import { ObjectiveLoop, type AlertSink } from '../objectives/index.ts';
import type { MetadataStore } from '../store/index.ts';
import {
  type ClusterState,
  type Fleet,
  FleetWatch,
  Leases,
  longestLease,
  Answers,
  ReportedTenants,
} from '../fleet/index.ts';
import { Commits, type NodePush } from '../change/index.ts';
import { Confirmations } from './confirmations.ts';
import { HotKeyLoop } from './hot-keys.ts';
import { makeLoops, type LoopOptions } from './loops.ts';
import { NodeReports, type NodeAccount, type TakeReport } from './node-reports.ts';
import {
  type AdmissionView,
  type Answer,
  parsed,
  unknownNode,
  FunctionChanges,
  feedAll,
  firstToHear,
  EncodedMaps,
  MachineProbes,
  NodeFeed,
  recordOutcome,
  Registrations,
  SecurePorts,
} from './nodes/index.ts';
import { isAtRest } from './rest.ts';
import { RestoreLoop } from './restore/index.ts';
import { LoopSchedule } from './schedule.ts';

export interface ControllerHost {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'network' | 'timers'>;
  readonly store: MetadataStore;
  readonly state: ClusterState;
  /** Whether this peer still led, in the same term, after this call was made. */
  confirmLeadership(done: (leads: boolean) => void): void;
  /** Transfers leadership to another peer, if there is one. */
  handOver(): void;
  /** The error that redirects a caller to the leader. */
  notLeading(): CachectlError;
}

export interface ControllerOptions extends LoopOptions {
  /** Default durations; the cluster's settings can override the lease length. */
  readonly times: LeaseTimes;
  /** Monotonic; when the peer learned that it leads. */
  readonly electedAtUs: number;
  /** Monotonic; the latest time at which an earlier leader can have granted a lease, if known. */
  readonly leaderlessSinceUs?: number | undefined;
  readonly alerts?: AlertSink | undefined;
}

/** How often a controller that has no changes to handle checks whether it can rest. */
const REST_CHECK_US = 250_000;

export class Controller {
  readonly #host: ControllerHost;
  readonly #options: ControllerOptions;
  readonly #leases: Leases;
  readonly #probes: MachineProbes;
  readonly #fleet: FleetWatch;
  readonly #commits: Commits;
  readonly #confirmations: Confirmations;
  readonly #registrations: Registrations;
  readonly #functions: FunctionChanges;
  readonly #restore: RestoreLoop;
  readonly #answers = new Answers();
  readonly #reportedTenants = new ReportedTenants();
  readonly objectives: ObjectiveLoop;
  readonly #reports = new NodeReports();
  readonly history = this.#reports.history;
  readonly #securePorts: SecurePorts;
  readonly #loops: LoopSchedule;
  readonly #maps = new EncodedMaps();
  readonly #feeds = new Map<NodeId, NodeFeed>();
  readonly #feedsBySession = new WeakMap<RpcSession, NodeFeed>();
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
    this.#confirmations = new Confirmations(host);
    this.#registrations = new Registrations(
      {
        runtime: host.runtime,
        view: () => this.#admissionView(),
        notLeading: () => host.notLeading(),
      },
      this.#commits,
    );
    this.#functions = new FunctionChanges(host, this.#commits, () =>
      [...this.#feeds].flatMap(([id, feed]) => (leases.isAlive(id) ? [feed.functionsDigest] : [])),
    );
    this.objectives = new ObjectiveLoop(options.alerts);
    this.#restore = new RestoreLoop(host.state, leases, options.electedAtUs);
    const { hotKeys, history, losses, interruptions, guardrails, usage } = this.#reports;
    const loops = [
      this.#restore,
      ...makeLoops({ ...options, times }, (node) => this.#feeds.get(node)?.details),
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
    this.#functions.stop();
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
    if (method === 'node.heartbeat-changes') this.#heartbeatChanges(session, body, answer);
    else if (method === 'node.register') this.#takeRegistration(body, answer);
    else if (method === 'node.heartbeat') this.#heartbeat(session, body, answer);
    else if (method === 'node.rejoin') this.#rejoin(body, answer);
    else if (method === 'node.report') this.#report(session, body, answer);
    else if (method === 'node.fenced') this.#fenced(body, answer);
    else if (method === 'node.service-levels') this.#takeServiceLevels(body, answer);
    else if (method === 'node.leave') this.#leave(body, answer);
    else if (method === 'node.warm-restart') recordOutcome(this.#host, this.#commits, body, answer);
    else if (method === 'node.functions') this.#storeFunctions(body, answer);
    else this.#takeOwn(method, session, body, answer);
  }

  sessionClosed(session: RpcSession): void {
    for (const [node, feed] of this.#feeds) {
      if (feed.session !== session) continue;
      this.#feeds.delete(node);
      this.#leases.disconnected(node, this.#nowUs());
    }
  }

  #takeRegistration(body: unknown, answer: Answer): void {
    const call = parsed(registerCallSchema, body, answer);
    if (call === undefined) return;
    this.#wake();
    this.#restore.restarted(call.facts.id, this.#nowUs());
    if (!this.#refusesForRestore(answer)) this.#register(call, answer);
  }

  #storeFunctions(body: unknown, answer: Answer): void {
    const call = parsed(functionsCallSchema, body, answer);
    if (call !== undefined && !this.#refusesForRestore(answer)) this.#functions.add(call, answer);
  }

  #rejoin(body: unknown, answer: Answer): void {
    const call = parsed(rejoinCallSchema, body, answer);
    if (call === undefined) return;
    this.#wake();
    const result = this.#restore.offered(call, this.#nowUs());
    answer(result instanceof Error ? { ok: false, error: result } : { ok: true, body: result });
  }

  /**
   * Refuses calls during a restore. This error keeps running nodes from registering as if
   * restarted.
   */
  #refusesForRestore(answer: Answer): boolean {
    if (!this.#host.state.isRestoring) return false;
    const message = 'the restore is not complete; see cachectl status';
    answer({ ok: false, error: new CachectlError('ERR_CACHECTL_UNHEALTHY', message) });
    return true;
  }

  #heartbeat(session: RpcSession, body: unknown, answer: Answer): void {
    const reported = parsed(heartbeatCallSchema, body, answer);
    if (reported === undefined) return;
    this.#wake();
    this.#heard(session, reported, 'full', answer);
  }

  #heartbeatChanges(session: RpcSession, body: unknown, answer: Answer): void {
    const previous = this.#feedsBySession.get(session)?.reported;
    const changes = isObject(body) ? body : {};
    const reported = previous && heartbeatAfter(previous, changes);
    if (reported === undefined) {
      const message =
        'the changes are invalid, or do not follow the last heartbeat of this session';
      answer({ ok: false, error: new CachectlError('ERR_CACHECTL_VALUE', message) });
      return;
    }
    if (reported.tenants !== previous?.tenants) this.#loops.usageChanged(this.#nowUs());
    this.#heard(session, reported, 'short', answer);
  }

  #heard(
    session: RpcSession,
    reported: HeartbeatCall,
    form: 'full' | 'short',
    answer: Answer,
  ): void {
    if (this.#refusesForRestore(answer)) return;
    const heartbeat = this.#reportedTenants.complete(reported, this.#host.state.tenants.size);
    if (!this.#leases.heard(heartbeat, this.#nowUs())) {
      answer({ ok: false, error: unknownNode(heartbeat.id) });
      return;
    }
    const feed = this.#feedOf(session, heartbeat);
    feed.heard(heartbeat);
    feed.reported = reported;
    const takesChanges = form === 'full' && reported.number !== undefined;
    // Read on receipt: if the lease grew before the reply, the leader would wait too briefly for
    // it.
    const leaseMs = this.#host.state.settings?.leaseMs;
    if (!this.#options.rules.confirmsLeadership()) {
      this.#answerHeartbeat(heartbeat, leaseMs, takesChanges, answer);
      return;
    }
    this.#confirmations.ask((leads) => {
      if (!leads || this.#isStopped) answer({ ok: false, error: this.#host.notLeading() });
      else this.#answerHeartbeat(heartbeat, leaseMs, takesChanges, answer);
    });
  }

  #report(session: RpcSession, body: unknown, answer: Answer): void {
    const report = parsed(reportCallSchema, body, answer);
    if (report === undefined) return;
    if (this.#feeds.get(report.nodeId)?.session !== session) {
      answer({ ok: false, error: unknownNode(report.nodeId) });
      return;
    }
    if (report.error === undefined) this.#answers.add(report);
    else this.#log('warn', report.error, { node: report.nodeId });
    answer({ ok: true, body: null });
    this.#due();
  }

  #fenced(body: unknown, answer: Answer): void {
    const call = parsed(fencedCallSchema, body, answer);
    if (call === undefined) return;
    this.#fleet.fences.confirmed(call, this.#nowUs());
    answer({ ok: true, body: null });
    this.#due();
  }

  #takeServiceLevels(body: unknown, answer: Answer): void {
    const call = parsed(serviceLevelsCallSchema, body, answer);
    if (call === undefined) return;
    if (!this.#leases.isAliveAs(call.id, call.bootId)) {
      answer({ ok: false, error: unknownNode(call.id) });
      return;
    }
    this.objectives.take(call, this.#nowUs());
    answer({ ok: true, body: null });
  }

  /** Handles the reports that a node must send on its heartbeat session. */
  #takeOwn(method: string, session: RpcSession, body: unknown, answer: Answer): void {
    const nowUs = this.#nowUs();
    let reply: unknown = null;
    const take: TakeReport = (schema, keep) => {
      const call = parsed(schema, body, answer);
      if (call === undefined || !this.#isOfNode(call.id, session, answer)) return;
      keep(call);
      answer({ ok: true, body: reply });
    };
    if (method === 'node.busy') take(busyCallSchema, (it) => this.#takeBusy(session, it));
    else if (method === 'node.details') take(nodeDetailsCallSchema, (it) => this.#takeDetails(it));
    else if (method === 'node.usage')
      take(usageCallSchema, (it) => (reply = this.#reports.usage.take(it, this.#host.state)));
    else this.#reports.take(method, take, nowUs);
  }

  #takeBusy(session: RpcSession, call: BusyCall): void {
    this.#leases.busy(call, this.#nowUs());
    session.expectSilence(call.forMs);
  }

  #takeDetails(call: NodeDetailsCall): void {
    const feed = this.#feeds.get(call.id);
    feed?.onDetails(call);
    // Push before replying: until it has the access settings, the node serves only local clients.
    feed?.feed(this.#host.state, this.#nowUs());
    this.#securePorts.take(call);
    this.#wake();
  }

  /** Whether this is the node's heartbeat session. If not, answers the call with an error. */
  #isOfNode(id: NodeId, session: RpcSession, answer: Answer): boolean {
    const isSo = this.#feeds.get(id)?.session === session;
    if (!isSo) answer({ ok: false, error: unknownNode(id) });
    return isSo;
  }

  #leave(body: unknown, answer: Answer): void {
    const call = parsed(leaveCallSchema, body, answer);
    if (call === undefined) return;
    this.#leases.left(call.id, call.bootId);
    answer({ ok: true, body: null });
    this.#due();
  }

  #answerHeartbeat(
    { id, bootId }: HeartbeatCall,
    leaseMs: number | undefined,
    takesChanges: boolean,
    answer: Answer,
  ): void {
    // The node may have been declared dead while leadership was being confirmed.
    if (!this.#leases.isAliveAs(id, bootId)) {
      answer({ ok: false, error: unknownNode(id) });
      return;
    }
    const { state } = this.#host;
    this.#feeds.get(id)?.feed(state, this.#nowUs());
    const { rules, times } = this.#options;
    const body: HeartbeatAnswer = {
      mapEpoch: state.map.epoch,
      ...(leaseMs === undefined ? {} : { leaseMs: rules.grantedMs(withLease(times, leaseMs)) }),
      ...(takesChanges && { takesChanges }),
    };
    const busy = hasFeature(state.featureVersion, 'busyNodes')
      ? this.#leases.busyNodes(this.#nowUs())
      : [];
    answer({ ok: true, body: busy.length === 0 ? body : { ...body, busy } });
  }

  #register(call: RegisterCall, answer: Answer): void {
    const { settings } = this.#host.state;
    if (settings === undefined) {
      const message = 'the cluster is being created';
      answer({ ok: false, error: new CachectlError('ERR_CACHECTL_UNHEALTHY', message) });
      return;
    }
    const { rules, times } = this.#options;
    const { heartbeatMs } = times;
    const body: RegisterAnswer = {
      clusterId: settings.id,
      heartbeatMs,
      leaseMs: rules.grantedMs(times),
    };
    this.#leases.applied(call.facts.id, call.facts.bootId);
    this.#registrations.add(call, (error) => {
      answer(error === undefined ? { ok: true, body } : { ok: false, error });
    });
  }

  #admissionView(): AdmissionView {
    const wallMs = Math.floor(this.#host.runtime.clock.wallUs() / 1000);
    const { rules, times } = this.#options;
    return { fleet: this.fleet, rules, times, wallMs };
  }

  #feedOf(session: RpcSession, { id, bootId }: HeartbeatCall): NodeFeed {
    const known = this.#feeds.get(id);
    if (known?.session === session && known.bootId === bootId) return known;
    const feed = new NodeFeed(session, bootId, this.#maps);
    if (feed.details !== undefined) this.#securePorts.take(feed.details);
    this.#feeds.set(id, feed);
    this.#feedsBySession.set(session, feed);
    this.#wake();
    return feed;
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
      this.#feeds.delete(id);
      this.#reportedTenants.forget(id);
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

  #log(level: 'warn', message: string, fields: Readonly<Record<string, string>>): void {
    this.#host.runtime.log.write(level, message, fields);
  }
}
