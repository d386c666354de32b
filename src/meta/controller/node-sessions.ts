/** Answers the calls of nodes during one leadership term, and keeps each heartbeat session's feed. */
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
  shutdownCallSchema,
  usageCallSchema,
  withLease,
  type BusyCall,
  type HeartbeatAnswer,
  type HeartbeatCall,
  type NodeDetailsCall,
  type NodeId,
  type RegisterAnswer,
  type RegisterCall,
} from '../../model/index.ts';
import type { RpcSession } from '../../rpc/index.ts';
import { isObject } from '../../base/runtime/json.ts';
import type { ObjectiveLoop } from '../objectives/index.ts';
import { type Answers, type FleetWatch, type Leases, ReportedTenants } from '../fleet/index.ts';
import type { Commits } from '../change/index.ts';
import { Confirmations } from './confirmations.ts';
import type { ControllerHost, ControllerOptions } from './controller-host.ts';
import { shutdownAnswer } from './moves/index.ts';
import type { NodeReports, TakeReport } from './node-reports.ts';
import {
  type AdmissionView,
  type Answer,
  parsed,
  unknownNode,
  FunctionChanges,
  EncodedMaps,
  NodeFeed,
  recordOutcome,
  Registrations,
  type SecurePorts,
} from './nodes/index.ts';
import type { RestoreLoop } from './restore/index.ts';

/** The parts of the controller that the calls update. */
interface Term {
  readonly leases: Leases;
  readonly fleet: FleetWatch;
  readonly commits: Commits;
  readonly answers: Answers;
  readonly reports: NodeReports;
  readonly restore: RestoreLoop;
  readonly objectives: ObjectiveLoop;
  readonly securePorts: SecurePorts;
  /** Has the loops stepped from the next tick on. */
  wake(): void;
  /** Like `wake`, and steps them at once. */
  due(): void;
  /** Only load figures have changed. */
  usageChanged(): void;
}

export class NodeSessions {
  readonly feeds = new Map<NodeId, NodeFeed>();
  readonly #feedsBySession = new WeakMap<RpcSession, NodeFeed>();
  readonly #host: ControllerHost;
  readonly #options: ControllerOptions;
  readonly #term: Term;
  readonly #confirmations: Confirmations;
  readonly #registrations: Registrations;
  readonly #functions: FunctionChanges;
  readonly #reportedTenants = new ReportedTenants();
  readonly #maps = new EncodedMaps();
  #isStopped = false;

  constructor(host: ControllerHost, options: ControllerOptions, term: Term) {
    this.#host = host;
    this.#options = options;
    this.#term = term;
    const { commits, leases } = term;
    this.#confirmations = new Confirmations(host);
    this.#registrations = new Registrations(
      {
        runtime: host.runtime,
        view: () => this.#admissionView(),
        notLeading: () => host.notLeading(),
      },
      commits,
    );
    this.#functions = new FunctionChanges(host, commits, () =>
      [...this.feeds].flatMap(([id, feed]) => (leases.isAlive(id) ? [feed.functionsDigest] : [])),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#functions.stop();
  }

  /** Call when a node has been removed from the cluster. */
  forget(id: NodeId): void {
    this.feeds.delete(id);
    this.#reportedTenants.forget(id);
  }

  /** Handles an RPC from a node; `method` is one of `NODE_METHODS`. */
  take(method: string, session: RpcSession, body: unknown, answer: Answer): void {
    if (method === 'node.heartbeat-changes') this.#heartbeatChanges(session, body, answer);
    else if (method === 'node.register') this.#takeRegistration(body, answer);
    else if (method === 'node.heartbeat') this.#heartbeat(session, body, answer);
    else if (method === 'node.rejoin') this.#rejoin(body, answer);
    else if (method === 'node.report') this.#report(session, body, answer);
    else if (method === 'node.fenced') this.#fenced(body, answer);
    else if (method === 'node.service-levels') this.#takeServiceLevels(body, answer);
    else if (method === 'node.shutdown') this.#shutdown(body, answer);
    else if (method === 'node.leave') this.#leave(body, answer);
    else if (method === 'node.warm-restart')
      recordOutcome(this.#host, this.#term.commits, body, answer);
    else if (method === 'node.functions') this.#storeFunctions(body, answer);
    else this.#takeOwn(method, session, body, answer);
  }

  closed(session: RpcSession): void {
    for (const [node, feed] of this.feeds) {
      if (feed.session !== session) continue;
      this.feeds.delete(node);
      this.#term.leases.disconnected(node, this.#nowUs());
    }
  }

  #takeRegistration(body: unknown, answer: Answer): void {
    const call = parsed(registerCallSchema, body, answer);
    if (call === undefined) return;
    this.#term.wake();
    this.#term.restore.restarted(call.facts.id, this.#nowUs());
    if (!this.#refusesForRestore(answer)) this.#register(call, answer);
  }

  #storeFunctions(body: unknown, answer: Answer): void {
    const call = parsed(functionsCallSchema, body, answer);
    if (call !== undefined && !this.#refusesForRestore(answer)) this.#functions.add(call, answer);
  }

  #rejoin(body: unknown, answer: Answer): void {
    const call = parsed(rejoinCallSchema, body, answer);
    if (call === undefined) return;
    this.#term.wake();
    const result = this.#term.restore.offered(call, this.#nowUs());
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
    this.#term.wake();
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
    if (reported.tenants !== previous?.tenants) this.#term.usageChanged();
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
    if (!this.#term.leases.heard(heartbeat, this.#nowUs())) {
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
    if (this.feeds.get(report.nodeId)?.session !== session) {
      answer({ ok: false, error: unknownNode(report.nodeId) });
      return;
    }
    if (report.error === undefined) this.#term.answers.add(report);
    else this.#host.runtime.log.write('warn', report.error, { node: report.nodeId });
    answer({ ok: true, body: null });
    this.#term.due();
  }

  #fenced(body: unknown, answer: Answer): void {
    const call = parsed(fencedCallSchema, body, answer);
    if (call === undefined) return;
    this.#term.fleet.fences.confirmed(call, this.#nowUs());
    answer({ ok: true, body: null });
    this.#term.due();
  }

  #takeServiceLevels(body: unknown, answer: Answer): void {
    const call = parsed(serviceLevelsCallSchema, body, answer);
    if (call === undefined) return;
    if (!this.#term.leases.isAliveAs(call.id, call.bootId)) {
      answer({ ok: false, error: unknownNode(call.id) });
      return;
    }
    this.#term.objectives.take(call, this.#nowUs());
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
      take(usageCallSchema, (it) => (reply = this.#term.reports.usage.take(it, this.#host.state)));
    else this.#term.reports.take(method, take, nowUs);
  }

  #takeBusy(session: RpcSession, call: BusyCall): void {
    this.#term.leases.busy(call, this.#nowUs());
    session.expectSilence(call.forMs);
  }

  #takeDetails(call: NodeDetailsCall): void {
    const feed = this.feeds.get(call.id);
    feed?.onDetails(call);
    // Push before replying: until it has the access settings, the node serves only local clients.
    feed?.feed(this.#host.state, this.#nowUs());
    this.#term.securePorts.take(call);
    this.#term.wake();
  }

  /** Whether this is the node's heartbeat session. If not, answers the call with an error. */
  #isOfNode(id: NodeId, session: RpcSession, answer: Answer): boolean {
    const isSo = this.feeds.get(id)?.session === session;
    if (!isSo) answer({ ok: false, error: unknownNode(id) });
    return isSo;
  }

  #shutdown(body: unknown, answer: Answer): void {
    const call = parsed(shutdownCallSchema, body, answer);
    if (call === undefined) return;
    const { leases, fleet } = this.#term;
    if (!leases.isAliveAs(call.id, call.bootId)) {
      answer({ ok: false, error: unknownNode(call.id) });
      return;
    }
    if (leases.shutdownOf(call.id) === undefined) this.#term.due();
    leases.beganShutdown(call, this.#nowUs());
    answer({ ok: true, body: shutdownAnswer(fleet.tick(this.#nowUs()), call.id) });
  }

  #leave(body: unknown, answer: Answer): void {
    const call = parsed(leaveCallSchema, body, answer);
    if (call === undefined) return;
    this.#term.leases.left(call.id, call.bootId);
    answer({ ok: true, body: null });
    this.#term.due();
  }

  #answerHeartbeat(
    { id, bootId }: HeartbeatCall,
    leaseMs: number | undefined,
    takesChanges: boolean,
    answer: Answer,
  ): void {
    // The node may have been declared dead while leadership was being confirmed.
    if (!this.#term.leases.isAliveAs(id, bootId)) {
      answer({ ok: false, error: unknownNode(id) });
      return;
    }
    const { state } = this.#host;
    this.feeds.get(id)?.feed(state, this.#nowUs());
    const { rules, times } = this.#options;
    const body: HeartbeatAnswer = {
      mapEpoch: state.map.epoch,
      ...(leaseMs === undefined ? {} : { leaseMs: rules.grantedMs(withLease(times, leaseMs)) }),
      ...(takesChanges && { takesChanges }),
    };
    const busy = hasFeature(state.featureVersion, 'busyNodes')
      ? this.#term.leases.busyNodes(this.#nowUs())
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
    this.#term.leases.applied(call.facts.id, call.facts.bootId);
    this.#registrations.add(call, (error) => {
      answer(error === undefined ? { ok: true, body } : { ok: false, error });
    });
  }

  #admissionView(): AdmissionView {
    const wallMs = Math.floor(this.#host.runtime.clock.wallUs() / 1000);
    const { rules, times } = this.#options;
    return { fleet: this.#term.fleet.tick(this.#nowUs()), rules, times, wallMs };
  }

  #feedOf(session: RpcSession, { id, bootId }: HeartbeatCall): NodeFeed {
    const known = this.feeds.get(id);
    if (known?.session === session && known.bootId === bootId) return known;
    const feed = new NodeFeed(session, bootId, this.#maps);
    if (feed.details !== undefined) this.#term.securePorts.take(feed.details);
    this.feeds.set(id, feed);
    this.#feedsBySession.set(session, feed);
    this.#term.wake();
    return feed;
  }

  #nowUs(): number {
    return this.#host.runtime.clock.monotonicUs();
  }
}
