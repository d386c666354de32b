/**
 * A node's connection to the meta leader: it registers, sends heartbeats and passes pushes to
 * `push-receiver.ts`.
 *
 * - A heartbeat reply renews the lease, counted from when the heartbeat was sent.
 * - Heartbeats have the short form (`model/heartbeat-changes.ts`) once the leader has accepted a full
 *   one. A new connection or any failure leads to a full one again.
 * - The node registers on each new connection, and when the leader does not know it. It sends a
 *   heartbeat first, so a new leader that knows the node renews its lease immediately.
 * - A node belongs to the first cluster that it registered in, or to one restored from it
 *   (`rejoin.ts`). If another cluster answers, it logs that, keeps its data and keeps searching.
 *
 * It does not depend on a cache node, so the simulator can load-test it alone.
 */
import {
  CachectlError,
  grantedMs,
  hasFeature,
  heartbeatAnswerSchema,
  HeartbeatSeries,
  LEASE_TIMES,
  readKnown,
  registerAnswerSchema,
  nodesDigest,
  withLease,
  type Epoch,
  type HeartbeatCall,
  type LeaveCall,
  type NodeDetailsCall,
  type NodeFacts,
  type PushTopic,
  type RegisterAnswer,
  type RegisterCall,
  type Revision,
  type SecurePort,
  type ShardId,
  type ShutdownAnswer,
  shutdownAnswerSchema,
  type ShutdownCall,
} from '../../model/index.ts';
import { RpcClient, TLS_REQUIRED, type RpcClientState, type RpcOutcome } from '../../rpc/index.ts';
import {
  localLagUs,
  periodically,
  type Address,
  type Runtime,
  type Timer,
} from '../../base/runtime/index.ts';
import { LeaderReports } from '../observability/reports/leader-reports.ts';
import { Lease, type LeaseRules } from './lease.ts';
import type { MetaLinkHandler } from './meta-link-handler.ts';
import { PushAnswers } from './push-answers.ts';
import { PushReceiver } from './push-receiver.ts';
import { Rejoin } from './rejoin.ts';
import { forOlderLeader } from '../observability/reports/node-report.ts';
import { OwnDetails } from '../observability/reports/own-details.ts';

export interface MetaLinkOptions {
  /** Addresses of the meta peers. */
  readonly addresses: readonly Address[];
  readonly token?: string | undefined;
  readonly facts: NodeFacts;
  /** The node's TLS ports for clients. */
  readonly secure?: SecurePort | undefined;
  /**
   * Called when a first registration has been refused for `REFUSED_MS`, because another node holds
   * the name or address.
   */
  readonly onRefused?: ((error: CachectlError) => void) | undefined;
  readonly leaseRules?: LeaseRules;
}

const CONNECT_TIMEOUT_MS = 500;
const REGISTER_TIMEOUT_MS = 2000;
const REGISTER_RETRY_MS = 250;
/** Many times longer than it takes to declare a stopped node dead. */
const REFUSED_MS = 10_000;
const REPORT_TIMEOUT_MS = 2000;
const SHUTDOWN_TIMEOUT_MS = 1000;
const LEAVE_TIMEOUT_MS = 500;
const SWITCH_TIMEOUT_MS = 10_000;
/** Delay of an early heartbeat, so that changes are batched. */
const CHANGES_MS = 5;
/** The limit on heartbeats in flight. Replies to more would arrive too late to be useful. */
const HEARTBEATS_MAX = 4;
/** More heartbeats at one moment would keep the leader from its timers, and count as overload. */
const BURST_NODES_MAX = 32;
/** Errors of a leader that answers and does not know the node. */
const UNKNOWN_CODES: ReadonlySet<string> = new Set([
  'ERR_CACHECTL_NOT_FOUND',
  'ERR_CACHECTL_CONFLICT',
]);
/** The limit on distinct log messages during one outage. */
const LOGGED_MAX = 20;

/** The error's message. For a refused token it names the setting of nodes, not of clients. */
function wordsOf({ code, message }: CachectlError): string {
  const isOfTls = message.endsWith(TLS_REQUIRED) || message.includes("the certificate '");
  if (code !== 'ERR_CACHECTL_AUTH' || isOfTls) return message;
  return `${message}: set CACHECTL_META_TOKEN to the token of the meta peers, or to a join token`;
}

/** Whether a leader of an earlier release lacks the call, or rejects its fields. */
const isUnsupported = ({ code, message }: CachectlError): boolean =>
  code === 'ERR_CACHECTL_VALUE' || message.startsWith('there is no operation');

export class MetaLink {
  readonly lease: Lease;
  readonly reports: LeaderReports;
  readonly #runtime: Runtime;
  readonly #options: MetaLinkOptions;
  readonly #handler: MetaLinkHandler;
  #client: RpcClient | undefined;
  #registration: RegisterAnswer | undefined;
  /** Numbers the connections. A registration is valid only for its own connection. */
  #connections = 0;
  /** The connection of the last heartbeat reply. */
  #answeredIn = 0;
  /** The connection of the last registration. */
  #registeredIn = 0;
  /** The connection whose leader runs an earlier release and rejects newer heartbeat fields. */
  #isOlderIn = 0;
  /**
   * Set when peers that did not identify their cluster have registered this node in a different
   * one. No heartbeats or reports are sent until a registration succeeds in its own cluster.
   */
  #isWary = false;
  /** An unrelated cluster has answered. It cannot fence this node: no promises. */
  #isSuperseded = false;
  #isRegistering = false;
  /** Since when every registration has been refused as a conflict. */
  #refusedSinceUs: number | undefined;
  #registerTimer: Timer | undefined;
  #heartbeatTimer: Timer | undefined;
  #changesTimer: Timer | undefined;
  #heartbeatsInFlight = 0;
  readonly #series = new HeartbeatSeries();
  /** The length of the last lease that was granted. */
  #leaseMs = 0;
  readonly #pushes: PushReceiver;
  readonly #rejoin: Rejoin;
  readonly #details: OwnDetails;
  #hasReported = false;
  /** Messages logged since the last heartbeat reply. */
  readonly #logged = new Set<string>();

  constructor(runtime: Runtime, options: MetaLinkOptions, handler: MetaLinkHandler) {
    this.#runtime = runtime;
    this.#options = options;
    this.#handler = handler;
    this.lease = new Lease(options.leaseRules);
    this.reports = new LeaderReports(options.facts, () => this.#ownLeader);
    this.#details = new OwnDetails(options.secure);
    this.#pushes = new PushReceiver(
      { hasChanges: () => this.hasChanges(), note: (level, message) => this.#note(level, message) },
      handler,
      new PushAnswers(runtime.timers, options.facts, () => this.#client),
      this.#details,
    );
    this.#rejoin = new Rejoin(runtime, options, {
      known: () => ({ map: this.#pushes.mapTaken, namespaceNext: this.#pushes.namespaceNext }),
      onRefused: (cluster, why) => this.#supersededBy(cluster, why),
      onAccepted: (cluster, firstEpoch, leader) => this.#rejoined(cluster, firstEpoch, leader),
    });
  }

  /** The epoch of the map that was applied last; 0: none was. */
  get mapEpoch(): Epoch {
    return this.#pushes.mapEpoch;
  }

  /** The revision of the tenants that were applied last; 0: none were. */
  get tenantsRevision(): Revision {
    return this.#pushes.tenantsRevision;
  }

  /** Undefined until the node has been registered once. */
  get clusterId(): string | undefined {
    return this.#registration?.clusterId;
  }

  /**
   * Whether a leader has answered `node.details`. By then the node has received the access rules,
   * unless the leader's release does not support them.
   */
  get hasReported(): boolean {
    return this.#hasReported;
  }

  /** @param reached where the leader was last seen */
  start(reached?: Address): void {
    const { addresses, token } = this.#options;
    this.#client = new RpcClient(this.#runtime, {
      addresses,
      reached,
      token,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      isMeant: (cluster) => this.#isOwn(cluster),
      onPush: (topic, body) => this.#pushes.take(topic, body),
      onState: (state) => this.#stateChanged(state),
      onTlsWrite: () => this.#handler.onTlsWrite?.(),
    });
  }

  /** The client for calls to the leader, or undefined until the peers' cluster is verified. */
  get #ownLeader(): RpcClient | undefined {
    return this.#registration === undefined || this.#isWary ? undefined : this.#client;
  }

  /** Requests a handover of a shard to its best replica. `answer` gets whether it has begun. */
  switchAway(shard: ShardId, answer: (hasBegun: boolean) => void): void {
    const leader = this.#ownLeader;
    if (leader === undefined) answer(false);
    else leader.call('shard.failover', { shard }, SWITCH_TIMEOUT_MS, ({ ok }) => answer(ok));
  }

  /** Tells the leader that the node is shutting down. `take` gets undefined if no leader answers. */
  announceShutdown(savesData: boolean, take: (answer: ShutdownAnswer | undefined) => void): void {
    const { id, bootId } = this.#options.facts;
    const call: ShutdownCall = { id, bootId, savesData };
    const answered = (outcome: RpcOutcome): void => {
      const answer = outcome.ok ? readKnown(shutdownAnswerSchema, outcome.body) : undefined;
      take(answer?.success === true ? answer.data : undefined);
    };
    const leader = this.#ownLeader;
    if (leader === undefined) take(undefined);
    else leader.call('node.shutdown', call, SHUTDOWN_TIMEOUT_MS, answered, { isIdempotent: true });
  }

  /** Registers again with the current facts. */
  factsChanged(): void {
    if (this.#ownLeader !== undefined) this.#register();
  }

  /** Gives up the lease, notifies the leader and closes the connection. */
  stop(done: () => void): void {
    this.lease.giveUp();
    this.#rejoin.cancel();
    this.#heartbeatTimer?.cancel();
    this.#changesTimer?.cancel();
    this.#registerTimer?.cancel();
    const client = this.#client;
    if (client === undefined || this.#registration === undefined) {
      client?.close();
      done();
      return;
    }
    const { id, bootId } = this.#options.facts;
    const leave: LeaveCall = { id, bootId };
    client.call(
      'node.leave',
      leave,
      LEAVE_TIMEOUT_MS,
      () => {
        client.close();
        done();
      },
      { isIdempotent: true },
    );
    this.#client = undefined;
  }

  #stateChanged(state: RpcClientState): void {
    this.#series.restart();
    if (state.kind === 'disconnected') {
      if (state.error !== undefined) this.#note('warn', wordsOf(state.error));
      this.#reportLeaderLate();
      return;
    }
    this.#connections++;
    // Registration identifies the peers' cluster. Heartbeats must not go to another cluster.
    if (this.#registration === undefined || this.#isWary) this.#register();
    else this.#beat();
  }

  /** Whether this is the node's cluster, or may become it. */
  #isOwn(cluster: string): boolean {
    const own = this.clusterId;
    if (own === undefined || own === cluster) return true;
    if (this.#client !== undefined) this.#rejoin.offer(own, cluster, this.#client.learned);
    return false;
  }

  #supersededBy(cluster: string, why: string): void {
    this.#isSuperseded = true;
    const message = `the meta peers now serve cluster ${cluster}, and this node belongs to ${this.clusterId}`;
    const rest = 'It keeps its data and waits for its own cluster; restart it to join the other';
    this.#note('error', `${message}: ${why}. ${rest}`);
  }

  #rejoined(clusterId: string, firstEpoch: Epoch, leader: Address | undefined): void {
    this.#registration &&= { ...this.#registration, clusterId };
    this.#pushes.clusterChanged();
    this.#handler.onRejoined?.(firstEpoch);
    this.#runtime.log.write('info', `meta: rejoined the restored cluster ${clusterId}`);
    this.#client?.close();
    this.start(leader);
  }

  #register(): void {
    if (this.#isRegistering || this.#client === undefined) return;
    this.#isRegistering = true;
    this.#registerTimer?.cancel();
    const connection = this.#connections;
    const call: RegisterCall = { facts: this.#options.facts, saved: this.#handler.saved?.() };
    this.#client.call(
      'node.register',
      call,
      REGISTER_TIMEOUT_MS,
      (outcome) => {
        this.#isRegistering = false;
        if (this.#client === undefined) return;
        const answer = outcome.ok ? readKnown(registerAnswerSchema, outcome.body) : undefined;
        if (answer?.success !== true) this.#registerLater(outcome, connection);
        else this.#accept(answer.data, connection);
      },
      // A retry could reach the peers of another cluster.
      { isIdempotent: this.#registration === undefined },
    );
  }

  #registerLater(outcome: RpcOutcome, connection: number): void {
    const why = outcome.ok ? 'its response is invalid' : wordsOf(outcome.error);
    this.#note('warn', `not registered: ${why}`);
    this.#giveUpIfTaken(outcome);
    this.#registerTimer = this.#runtime.timers.after(REGISTER_RETRY_MS, () => {
      // On a new connection, the next heartbeat reply triggers the registration.
      const beats = this.#registration !== undefined && !this.#isWary;
      if (!beats || connection === this.#connections) this.#register();
    });
  }

  #giveUpIfTaken(outcome: RpcOutcome): void {
    const isTaken = !outcome.ok && outcome.error.code === 'ERR_CACHECTL_CONFLICT';
    if (!isTaken || this.#registration !== undefined) {
      this.#refusedSinceUs = undefined;
      return;
    }
    const nowUs = this.#runtime.clock.monotonicUs();
    this.#refusedSinceUs ??= nowUs;
    if (nowUs - this.#refusedSinceUs >= REFUSED_MS * 1000) this.#options.onRefused?.(outcome.error);
  }

  /** @param connection the connection on which the registration was sent */
  #accept(answer: RegisterAnswer, connection: number): void {
    const { clusterId } = answer;
    this.#isWary = !this.#isOwn(clusterId);
    if (this.#isWary) {
      const message = `the meta peers belong to cluster ${clusterId}`;
      this.#client?.skipUnknown(new CachectlError('ERR_CACHECTL_CONNECT', message));
      return;
    }
    const isFirst = this.#registration === undefined;
    this.#registration = answer;
    this.#registeredIn = connection;
    if (!isFirst) return;
    this.#leaseMs = answer.leaseMs;
    this.#runtime.log.write('info', `meta: registered in cluster ${clusterId}`);
    this.#heartbeat();
  }

  #heartbeat(): void {
    const { heartbeatMs } = this.#registration ?? LEASE_TIMES;
    const isSmall = (this.#pushes.mapTaken?.nodes.length ?? Infinity) <= BURST_NODES_MAX;
    const again = (): void => this.#heartbeat();
    this.#heartbeatTimer = isSmall
      ? periodically(this.#runtime, heartbeatMs, again)
      : this.#runtime.timers.after(heartbeatMs, again);
    const nowUs = this.#runtime.clock.monotonicUs();
    this.lease.tick(nowUs);
    this.#beat();
    // The previous heartbeat has not been answered.
    if (this.lease.grantedMs(nowUs) < this.#leaseMs - 1.5 * heartbeatMs) this.#reportLeaderLate();
  }

  #reportLeaderLate(): void {
    if (this.#registration === undefined || this.#isSuperseded) return;
    const { leaseMs } = this.#pushes.mapTaken?.witnesses ?? {};
    this.#handler.onLeaderLate?.(
      leaseMs === undefined
        ? this.#registration.leaseMs
        : grantedMs(withLease(LEASE_TIMES, leaseMs)),
    );
  }

  /** Adds to the details that are reported to the leader. */
  reportDetails(details: Pick<NodeDetailsCall, 'httpPort' | 'savesData' | 'namespace'>): void {
    this.#details.add(details);
  }

  /** Reports to the leader the parts of the topic's last push that this node ignored. */
  skipUnknown(topic: PushTopic, fields: readonly string[]): void {
    this.#details.skipUnknown(topic, fields);
  }

  #reportDetails(): void {
    const details = this.#details.due(this.#connections, this.#runtime.network.tls);
    if (details === undefined) return;
    const call: NodeDetailsCall = { id: this.#options.facts.id, ...details };
    const reported = (outcome: RpcOutcome): void => {
      // Without the details, the leader pushes no users, revocations or guardrails in this session.
      const isLost = !outcome.ok && !isUnsupported(outcome.error);
      if (isLost) this.#details.lost();
      if (isLost || this.#hasReported) return;
      this.#hasReported = true;
      this.#handler.onReported?.();
    };
    this.#ownLeader?.call('node.details', call, REPORT_TIMEOUT_MS, reported, {
      isIdempotent: true,
    });
  }

  /** Sends an early heartbeat, for a change that the leader is waiting for. */
  hasChanges(): void {
    this.#changesTimer ??= this.#runtime.timers.after(CHANGES_MS, () => {
      this.#changesTimer = undefined;
      this.#beat();
    });
  }

  #beat(): void {
    const registration = this.#registration;
    if (this.#client === undefined || registration === undefined || this.#isWary) return;
    if (this.#heartbeatsInFlight >= HEARTBEATS_MAX) return;
    const { id, bootId } = this.#options.facts;
    const isOlder = this.#isOlderIn === this.#connections;
    const reported = this.#handler.report();
    const report = isOlder ? forOlderLeader(reported) : reported;
    const witnessVersion = this.#pushes.mapTaken?.witnesses?.version;
    const call: HeartbeatCall = {
      id,
      bootId,
      mapEpoch: this.#pushes.mapEpoch,
      tenantsRevision: this.#pushes.tenantsRevision,
      configVersion: this.#pushes.configVersion,
      ...report,
      ...(witnessVersion === undefined ? {} : { witnessVersion }),
      ...(isOlder || this.#answeredIn === this.#connections ? {} : this.#firstWords()),
    };
    const sentAtUs = this.#runtime.clock.monotonicUs();
    const connection = this.#connections;
    this.#heartbeatsInFlight++;
    const isNumbered =
      !isOlder && hasFeature(this.#pushes.mapTaken?.featureVersion ?? 0, 'heartbeatChanges');
    const { method, body } = isNumbered
      ? this.#series.next(call, this.#pushes.mapTaken?.nodes.length)
      : { method: 'node.heartbeat', body: call };
    this.#client.call(method, body, this.#leaseMs, (outcome) => {
      this.#heartbeatsInFlight--;
      if (!outcome.ok) this.#series.failed(outcome.error);
      if (!isOlder && !outcome.ok && outcome.error.code === 'ERR_CACHECTL_VALUE') {
        if (method === 'node.heartbeat') this.#isOlderIn = this.#connections;
        this.#beat();
        return;
      }
      if (outcome.ok) this.#answeredIn = connection;
      this.#answered(outcome, sentAtUs, registration.leaseMs);
      const isDue = outcome.ok
        ? this.#registeredIn !== connection
        : UNKNOWN_CODES.has(outcome.error.code);
      if (isDue && connection === this.#connections) this.#register();
    });
  }

  /** Extra fields for the first heartbeats on a connection, whose leader may be new. */
  #firstWords(): Pick<HeartbeatCall, 'nodesDigest' | 'heldUpMs'> {
    if (this.#pushes.mapTaken === undefined) return {};
    const stalledMs = Math.round(localLagUs(this.#runtime.timers) / 1000);
    return { nodesDigest: nodesDigest(this.#pushes.mapTaken), heldUpMs: stalledMs };
  }

  #answered(outcome: RpcOutcome, sentAtUs: number, defaultLeaseMs: number): void {
    if (outcome.ok) {
      const answer = readKnown(heartbeatAnswerSchema, outcome.body);
      if (!answer.success) return;
      const { leaseMs = defaultLeaseMs } = answer.data;
      this.#leaseMs = leaseMs;
      if (answer.data.takesChanges === true) this.#series.accepted();
      this.#logged.clear();
      this.#isSuperseded = false;
      this.#rejoin.cancel();
      this.#reportDetails();
      this.#handler.onBusyNodes?.(answer.data.busy);
      const nowUs = this.#runtime.clock.monotonicUs();
      const wasLeased = this.lease.isHeld(nowUs);
      this.lease.answered({
        sentAtUs,
        receivedAtUs: nowUs,
        answerEpoch: answer.data.mapEpoch,
        ownEpoch: this.#pushes.mapEpoch,
        leaseMs,
      });
      if (!wasLeased && this.lease.isHeld(nowUs)) this.#handler.onLeased();
      return;
    }
    this.#note('warn', `heartbeat not answered: ${wordsOf(outcome.error)}`);
  }

  /** Logs each message at most once until the next heartbeat reply. */
  #note(level: 'info' | 'warn' | 'error', message: string): void {
    if (this.#logged.has(message) || this.#logged.size >= LOGGED_MAX) return;
    this.#logged.add(message);
    this.#runtime.log.write(level, `meta: ${message}`);
  }
}
