/**
 * Forwards requests to other nodes for clients that would report a redirection as an error.
 *
 * All clients of a namespace share one connection to each node. So only stateless commands
 * (`isStateless`), and whole transactions of them, are forwarded.
 */
import {
  asShardId,
  type MapNode,
  type ShardId,
  type ShardMap,
  type NodeId,
} from '../../model/index.ts';
import {
  encodeRequest,
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeError,
  writeNullArray,
} from '../../base/resp/index.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { WAYS } from '../exec/ways.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { latin1, type RequestArguments } from '../request/request.ts';
import type { Session } from '../connection/session.ts';
import { transactionOf, type Transaction } from '../exec/transaction.ts';
import { Forwarder, type Forwarded } from './forwarder.ts';
import { ForwardingOrder, type Forward } from './forwarding-order.ts';
import { Handovers } from './handovers.ts';
import { isIoredis } from './ioredis.ts';
import { isStackExchange } from './stack-exchange.ts';
import type { BusyNodes } from '../routing/busy-nodes.ts';
import { CLUSTER_ERRORS, type Routing } from '../routing/routing.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import type { TenantLimits } from '../admission/tenant-limits.ts';
import type { Tenants } from '../tenants/tenants.ts';

/** The time that a client needs to refresh its slot map. */
const MAP_AGAIN_US = 1_000_000;
/** A node that stops is down in the map before its last replies have arrived. */
const LAST_REPLIES_MS = 100;

/** A request for a slot that another node serves. */
interface Redirected {
  readonly slot: number;
  /** The client's error reply if the request could not be sent. */
  readonly redirection: string;
  /** Whether this is a transaction's `EXEC`, as opposed to a request that may be queued. */
  readonly isWhole: boolean;
}

interface KnownScripts {
  find(
    session: Session,
    sha: Uint8Array,
    start: number,
    end: number,
  ): { readonly body: Uint8Array } | undefined;
}

interface ForwardedRequest extends RequestArguments {
  readonly command: Command;
}

const isByDigest = ({ spec }: Command): boolean => spec.counted?.subject === 'sha1';

export interface ForwarderHost {
  /** The monotonic time of the current batch. */
  readonly nowUs: number;
  readonly routing: Routing;
  readonly tenants: Tenants;
  readonly busyNodes: BusyNodes;
  readonly dataPath: {
    awaits(kind: 'forwarding', node: NodeId, tenant: TenantState | undefined): void;
    answered(kind: 'forwarding', node: NodeId): void;
  };
  readonly limits: Pick<TenantLimits, 'allowsRequest' | 'isWithinQuota' | 'charge'>;
}

export class Forwarders {
  readonly #runtime: Pick<Runtime, 'network' | 'timers'>;
  readonly #host: ForwarderHost;
  readonly #scripts: KnownScripts;
  readonly #handovers: Handovers;
  readonly #byContext = new Map<
    string,
    { readonly node: MapNode; readonly forwarder: Forwarder }
  >();
  readonly #orders = new WeakMap<Session, ForwardingOrder>();
  #isSendingAway = false;

  constructor(
    runtime: Pick<Runtime, 'network' | 'timers'>,
    host: ForwarderHost,
    scripts: KnownScripts,
  ) {
    this.#runtime = runtime;
    this.#host = host;
    this.#scripts = scripts;
    this.#handovers = new Handovers(host.routing.self);
  }

  /** Begins the shutdown: clients should learn their new nodes. */
  part(): void {
    this.#handovers.isShuttingDown = true;
  }

  /**
   * Stops forwarding, so that the remaining clients are redirected at once. Most clients follow a
   * redirection within a pipeline, and none survives a closed connection.
   */
  sendAway(): void {
    this.#isSendingAway = true;
  }

  /** Records that the leader has asked this node to take over these shards. */
  expect(shards: readonly ShardId[], nowUs: number): void {
    this.#handovers.expect(shards, nowUs);
  }

  /** The shard of another node's slot, if the next map is likely to give it to this node. */
  comingShard({ session }: Call, slot: number): ShardId | undefined {
    const { nowUs, routing } = this.#host;
    const shard = routing.map.shards.at(routing.shardBySlot[slot]);
    if (shard === undefined || session.isToReplica) return undefined;
    return this.#handovers.isComing(shard.id, nowUs) ? shard.id : undefined;
  }

  /** Whether a recent switchover has taken the slot from this node. */
  hasHandedOver(slot: number): boolean {
    const { nowUs, routing } = this.#host;
    return this.#handovers.isRecent(asShardId(routing.shardBySlot[slot]), nowUs);
  }

  mapChanged(before: ShardMap, map: ShardMap, nowUs: number): void {
    this.#handovers.mapChanged(before, map, nowUs);
    for (const { node, forwarder } of this.#byContext.values()) {
      if (!this.#isGone(node)) continue;
      // Its clients would otherwise wait for the silence timeout, long after the failover.
      this.#runtime.timers.after(LAST_REPLIES_MS, () => {
        if (this.#isGone(node)) forwarder.end();
      });
    }
  }

  #isGone({ id, bootId }: MapNode): boolean {
    const now = this.#host.routing.nodes.get(id);
    return now?.bootId !== bootId || now.state === 'down';
  }

  /**
   * Whether a command is queued although its slot has moved. The transaction is then forwarded as a
   * whole at `EXEC`, or else refused as a whole.
   */
  mayQueue({ session }: Call, { isStateless, isAtOnce }: Command, slot: number): boolean {
    const isQueued = session.transaction !== undefined && !isAtOnce && !this.#isSendingAway;
    return isQueued && isStateless && this.#successorOf(session, slot) !== undefined;
  }

  /** Forwards or answers the request. If it returns false, the caller redirects the client. */
  takeOver(call: Call, command: Command, redirected: Redirected): boolean {
    const isTaken = this.#takeOver(call, command, redirected);
    if (!isTaken) call.session.route.sentForMapUs = this.#host.nowUs;
    return isTaken;
  }

  #takeOver(call: Call, command: Command, { slot, redirection, isWhole }: Redirected): boolean {
    const { session } = call;
    const transaction = transactionOf(session);
    if (this.#isSendingAway) {
      // ioredis retries a whole pipeline if all its requests failed with the same error.
      const isRefused =
        session.route.sendsPipelines && transaction === undefined && isIoredis(session);
      if (isRefused) call.fail(CLUSTER_ERRORS.down);
      return isRefused;
    }
    const primary = this.#primaryForReader(call, command, slot);
    const successor = primary ?? this.#successorOf(session, slot);
    if (successor === undefined) return false;
    if (transaction !== undefined)
      return isWhole && this.#takeTransaction(call, transaction, successor, redirection);
    if (!command.isStateless) return false;
    // A client without replies would not hear a redirection.
    const mayRedirect = primary === undefined && session.isAlone && session.replyMode === 'on';
    if (mayRedirect && !this.#isUnreached(session, slot) && this.#mayLearn(session, slot)) {
      if (!session.route.sendsPipelines || !isIoredis(session)) return false;
      if (this.#host.nowUs >= session.route.sentForMapUs + MAP_AGAIN_US) {
        session.route.sentForMapUs = this.#host.nowUs;
        call.fail(CLUSTER_ERRORS.down);
        return true;
      }
    }
    if (!this.#isAllowed(call, command) || !this.#pays(call, command)) return true;
    if (command.isWrite) session.noted.hasForwardedWrite = true;
    const { bytes: argumentBytes, starts, ends, count: argumentCount } = call;
    this.#forward(call, successor, redirection, 1, (out) =>
      this.#writeRequest(out, call.session, {
        command,
        argumentBytes,
        starts,
        ends,
        argumentCount,
      }),
    );
    return true;
  }

  /** `EVALSHA` arrives at the other node as `EVAL`, so `denied-commands` is applied to it here. */
  #isAllowed(call: Call, command: Command): boolean {
    const rules = call.session.namespace?.rules;
    if (rules === undefined || !isByDigest(command)) return true;
    return this.#host.limits.allowsRequest(call, command, rules, WAYS.resumed);
  }

  /** The quota check of admission, which a transaction's commands passed when they were queued. */
  #pays(call: Call, command: Command): boolean {
    const { limits } = this.#host;
    const tenant = call.session.namespace?.tenant;
    if (tenant === undefined || !command.isOperation) return true;
    if (tenant.isLimited && !limits.isWithinQuota(call, command, tenant)) return false;
    limits.charge(call, command, tenant);
    return true;
  }

  #mayLearn({ route, noted }: Session, slot: number): boolean {
    const { nowUs, routing } = this.#host;
    if (route.sendsPipelines) return this.#handovers.isCalm(nowUs);
    // `WAIT` cannot count the replicas of a forwarded write.
    if (noted.usesWait) return true;
    return this.#handovers.shouldRedirect(asShardId(routing.shardBySlot[slot]), nowUs);
  }

  /** Forwards a transaction at its `EXEC`. */
  #takeTransaction(
    call: Call,
    transaction: Transaction,
    successor: MapNode,
    redirection: string,
  ): boolean {
    if (!transaction.isStateless) return false;
    if (call.session.watched === undefined) {
      if (transaction.writesOrPublishes) call.session.noted.hasForwardedWrite = true;
      this.#forward(call, successor, redirection, transaction.count + 2, (out) => {
        encodeRequest(out, ['MULTI']);
        for (let index = 0; index < transaction.count; index++) {
          transaction.seek(index);
          this.#writeRequest(out, call.session, transaction);
        }
        encodeRequest(out, ['EXEC']);
      });
    } else {
      // The watched keys may have changed since the shard moved.
      writeNullArray(call.out, call.version);
    }
    return true;
  }

  /** The primary that serves a read in place of this replica port: see `stack-exchange.ts`. */
  #primaryForReader({ session }: Call, command: Command, slot: number): MapNode | undefined {
    if (!session.isToReplica || command.isWrite || !isStackExchange(session)) return undefined;
    if (session.transaction !== undefined || session.getsInvalidations) return undefined;
    const { map, shardBySlot, nodes } = this.#host.routing;
    const primary = map.shards.at(shardBySlot[slot])?.primary ?? null;
    return primary === null ? undefined : nodes.get(primary);
  }

  /** The new primary of a slot that was just handed over, if the client may be forwarded to it. */
  #successorOf(session: Session, slot: number): MapNode | undefined {
    const { nowUs, routing } = this.#host;
    const shard = routing.map.shards.at(routing.shardBySlot[slot]);
    if (shard === undefined || shard.primary === null) return undefined;
    // A transfer follows redirections, and needs its pipeline to run without pauses.
    const isRecent = this.#handovers.isRecent(shard.id, nowUs) && !session.labels.isBackground;
    if (!isRecent && !this.#isUnreached(session, slot)) return undefined;
    // A tracking client must read from the node that sends its invalidations.
    if (session.isToReplica || session.getsInvalidations) return undefined;
    // A request is forwarded once at most, and a proxy has the map itself.
    if (session.origin.isShared) return undefined;
    return routing.nodes.get(shard.primary);
  }

  /** Whether the primary has no port of the client's kind, so that a redirection would fail. */
  #isUnreached({ isSecure }: Session, slot: number): boolean {
    const { map, shardBySlot, endpoints } = this.#host.routing;
    const primary = map.shards.at(shardBySlot[slot])?.primary ?? null;
    return primary !== null && endpoints.for(isSecure).unreached.has(primary);
  }

  /**
   * Forwards requests. The reply to the last one answers the client's current request.
   *
   * @param write appends `requests` requests
   */
  #forward(
    { session, version }: Call,
    successor: MapNode,
    redirection: string,
    requests: number,
    write: (out: OutputBuffer) => void,
  ): void {
    const namespace = this.#host.tenants.numberOf(session.domain);
    const user = session.user?.access === undefined ? undefined : session.user.record.name;
    const order = this.#orders.get(session) ?? new ForwardingOrder();
    this.#orders.set(session, order);
    const context = `${namespace} ${version} ${user ?? ''}`;
    const send: Forward['send'] = (bytes, done) =>
      this.#forwarderTo(successor, namespace, version, user).forward(requests, bytes, done);
    const { dataPath } = this.#host;
    dataPath.awaits('forwarding', successor.id, session.namespace?.tenant);
    const isMuted = session.replyMode !== 'on';
    // A request without a reply is awaited too, so that none of its client's later ones overtakes it.
    session.awaitReply((reply) => {
      const done = (outcome: Forwarded): void => {
        const isAnswered = outcome instanceof Uint8Array;
        if (isAnswered) dataPath.answered('forwarding', successor.id);
        // Only a disconnect can tell such a client that its request was lost.
        if (isMuted) reply(isAnswered && !isRedirection(outcome) ? NO_REPLY : undefined);
        else if (outcome === 'unsent') reply(errorOf(redirection));
        else reply(outcome === 'unknown' ? undefined : outcome);
      };
      order.add({ context, send, write, done });
    });
  }

  /** Sends `EVALSHA` as `EVAL`, since the other node may not have the script. */
  #writeRequest(out: OutputBuffer, session: Session, request: ForwardedRequest): void {
    const { command, argumentBytes, starts, ends, argumentCount } = request;
    const body = isByDigest(command)
      ? this.#scripts.find(session, argumentBytes, starts[1], ends[1])?.body
      : undefined;
    writeArrayHeader(out, argumentCount);
    let index = 0;
    if (body !== undefined) {
      writeBulkText(out, command.fullName.replace('evalsha', 'eval'));
      writeBulk(out, body, 0, body.length);
      index = 2;
    }
    for (; index < argumentCount; index++) {
      writeBulk(out, argumentBytes, starts[index], ends[index]);
    }
  }

  close(): void {
    for (const { forwarder } of [...this.#byContext.values()]) forwarder.end();
  }

  /** @param user the ACL user, checked there too: a script's commands are not known here */
  #forwarderTo(
    node: MapNode,
    namespace: number,
    version: number,
    user: string | undefined,
  ): Forwarder {
    const { bootId } = node;
    const context = `${bootId} ${namespace} ${version} ${user ?? ''}`;
    let forwarder = this.#byContext.get(context)?.forwarder;
    if (forwarder === undefined) {
      const { endpoints } = this.#host.routing;
      forwarder = new Forwarder(
        this.#runtime,
        endpoints.wayTo(node),
        endpoints.greetingTo(node, namespace, version, user === undefined ? [] : ['USER', user]),
        () => this.#host.busyNodes.sinceBusyUs(node.id),
        () => {
          this.#byContext.delete(context);
        },
      );
      this.#byContext.set(context, { node, forwarder });
    }
    return forwarder;
  }
}

const NO_REPLY = new Uint8Array(0);

const isRedirection = (reply: Uint8Array): boolean =>
  /^-(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING) /.test(latin1(reply, 0, Math.min(reply.length, 16)));

function errorOf(text: string): Uint8Array {
  const out = new OutputBuffer(256);
  writeError(out, text);
  return out.bytes.slice(0, out.length);
}
