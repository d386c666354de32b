/**
 * The routing check of admission: whether this node serves a request's keys now. If not, the request
 * is redirected, forwarded, returned to its proxy, or blocked until its shard is served.
 *
 * For a key that this node serves it costs the key's CRC16, two lookups in typed arrays and two
 * counters.
 */
import { lastPrimaryChange, type ShardId } from '../../model/index.ts';
import { refuse } from '../exec/refuse.ts';
import type { Forwarders } from '../client-compat/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { mayBeLong } from '../exec/work.ts';
import { transactionOf } from '../exec/transaction.ts';
import type { DataPath } from '../observability/reports/data-path.ts';
import type { ShardWaiters } from './shard-waiters.ts';
import {
  redirect,
  redirectionFor,
  redirectionOfTransaction,
  servedSlotIn,
  sharesShard,
  sharesSlot,
  slotAt,
  slotsOf,
} from './key-slots.ts';
import type { HeldShard } from '../replication/held-shard.ts';
import { sendBack } from '../routing/proxied.ts';
import {
  CLUSTER_ERRORS,
  SHARD_ROLE,
  type Routing,
  type ServingConditions,
} from '../routing/routing.ts';
import type { Replication } from '../replication/index.ts';

const FRAME_POLL_MS = 5;
const PARTIAL_COPY = 'LOADING this replica has only a part of a shard, try again';
const OTHER_PRIMARIES = 'TRYAGAIN the shard map of this node has other primaries';

export interface RouterHost {
  /** The cluster's clock at the current batch. */
  readonly nowUs: number;
  /** Whether the node may act as a primary in the current batch. */
  readonly isOpen: boolean;
  readonly isLoading: boolean;
  readonly routing: Routing;
  readonly replication: Pick<Replication, 'ofSlot' | 'shards'>;
  readonly dataPath: Pick<DataPath, 'refused'>;
  readonly options: { readonly replicaLagMsMax: number };
  leaseDueMs(nowUs: number): number;
}

export interface RouterParts {
  readonly forwarders: Forwarders;
  readonly waiters: ShardWaiters;
  readonly staleMs: ServingConditions['staleMs'];
}

export class Router {
  readonly #host: RouterHost;
  readonly #routing: Routing;
  readonly #forwarders: Forwarders;
  readonly #waiters: ShardWaiters;
  readonly #staleMs: ServingConditions['staleMs'];

  constructor(host: RouterHost, { forwarders, waiters, staleMs }: RouterParts) {
    this.#host = host;
    this.#routing = host.routing;
    this.#forwarders = forwarders;
    this.#waiters = waiters;
    this.#staleMs = staleMs;
  }

  /** Sets `call.slot`. */
  isHere(call: Call, command: Command): boolean {
    const { first } = command.keysOf(call);
    if (first !== 0) return this.#isSlotHere(call, command, slotAt(call, command, first));
    // Where all keys are in one slot, a script may use them without naming them.
    const { slot } = call.domain;
    if (command.isScript && slot >= 0) return this.#isSlotHere(call, command, slot);
    const named = servedSlotIn(call, command, this.#routing);
    if (named !== undefined) return !this.#awaitsFrame(call, command, named);
    if (
      call.session.isToReplica &&
      mayReadAll(call, command) &&
      this.#awaitsFrame(call, command, slot)
    )
      return false;
    if (command.proxy === 'wait') return this.#hasSamePrimaries(call, command);
    return !command.isOnAllKeys || this.#servesAllKeys(call, command);
  }

  /**
   * The same for a whole transaction, whose commands were routed when they were queued.
   *
   * @param command one of them, which writes if any does
   */
  isTransactionHere(call: Call, command: Command, slot: number): boolean {
    const shard = this.#routing.shardBySlot[slot];
    return this.#isServed(call, shard, slot) || this.#servesOtherwise(call, command, slot, true);
  }

  /**
   * The same for a proxy's request whose slots are in several shards. That is valid only if they
   * have been split since the proxy grouped the keys.
   */
  arePartsHere(call: Call, command: Command, slots: readonly number[], name: string): boolean {
    const routing = this.#routing;
    const { map, shardBySlot } = routing;
    if (slots.some((slot) => map.shards.at(shardBySlot[slot])?.split === undefined)) {
      call.failCrossSlot(CLUSTER_ERRORS.crossSlot, name);
      return false;
    }
    const refused = slots.find((slot) => !this.#isServed(call, shardBySlot[slot], slot));
    if (refused === undefined) return true;
    for (const slot of slots) sendBack(call.session.route, routing, slot);
    return refuse(call, command, sendBack(call.session.route, routing, refused));
  }

  /** Refuses to count or list the keys of replicas while one of them is incomplete. */
  hasWholeCopies(call: Call, command: Command): boolean {
    if (command.isWrite || !command.categories.includes('@keyspace')) return true;
    // Only a script with keys can meet half of a frame: other requests have waited for its end.
    const isPartial = this.#shardsOf(call.domain.slot).some(
      (it) => it.role === 'replica' && (it.isPartial || it.halfApplied?.has(call.domain) === true),
    );
    return !isPartial || refuse(call, command, PARTIAL_COPY);
  }

  #isSlotHere(call: Call, command: Command, slot: number): boolean {
    const routing = this.#routing;
    const { shardBySlot } = routing;
    const { session } = call;
    call.slot = slot;
    session.route.keyRequests++;
    // Its connection state would affect the other clients of a forwarding connection.
    if (!command.isStateless && session.origin.kind === 'node') {
      return redirect(call, command, routing.redirection(slot, session.isSecure));
    }
    if (!command.hasOneKey && !sharesSlot(call, command, slot)) {
      const maySpanShard = session.origin.routesItself && !command.isScript;
      if (!maySpanShard) {
        call.failCrossSlot(CLUSTER_ERRORS.crossSlot, command.fullName);
        return false;
      }
      if (!sharesShard(call, command, shardBySlot)) {
        return this.arePartsHere(call, command, slotsOf(call, command), command.fullName);
      }
    }
    // A queued script is redirected with its transaction, at `EXEC`.
    if (command.isScript && session.transaction !== undefined) return true;
    const shard = shardBySlot[slot];
    const isHere =
      this.#isServed(call, shard, slot) || this.#forwarders.mayQueue(call, command, slot);
    if (!isHere && !this.#servesOtherwise(call, command, slot, false)) return false;
    routing.operations[shard]++;
    return true;
  }

  #isServed({ session }: Call, shard: number, slot: number): boolean {
    const isHere = this.#host.isOpen && this.#routing.shardRoles[shard] === SHARD_ROLE.primary;
    return isHere && !session.isToReplica && session.route.sentBack?.[slot] !== 1;
  }

  #servesAllKeys(call: Call, command: Command): boolean {
    const { session } = call;
    if (session.isToReplica && command.isWrite) {
      return refuse(call, command, CLUSTER_ERRORS.readOnly);
    }
    const { route, origin } = session;
    if (this.#missesItsShard(call, command)) {
      const { slot } = call.domain;
      // `READONLY` would let this node serve it, but its client port shows no replica's keys.
      const isRouted = !origin.routesItself && (command.isWrite || !route.readonlyMode);
      if (isRouted) return this.#isSlotHere(call, command, slot);
      return refuse(
        call,
        command,
        this.#routing.redirection(slot, session.isSecure && !origin.isShared),
      );
    }
    if (!this.#hasSamePrimaries(call, command)) return false;
    const isStaleRead = session.route.readonlyMode || session.isToReplica;
    const isOpen = this.#host.isOpen || (isStaleRead && !command.isWrite && !this.#host.isLoading);
    const clearing = this.#shardsOf(call.domain.slot).find(
      (held) => held.isClearing && !session.isToReplica,
    );
    if (isOpen && clearing === undefined) return true;
    this.#holdBack(call, command, isOpen ? clearing?.id : undefined);
    return false;
  }

  /** The held shard with this slot, or all of them if it is negative. */
  #shardsOf(slot: number): HeldShard[] {
    return [...this.#host.replication.shards].filter((held) => slot < 0 || held.hasSlot(slot));
  }

  /** The parts of a fan-out cover each shard once only if all nodes agree on the primaries. */
  #hasSamePrimaries(call: Call, command: Command): boolean {
    const { primariesEpoch } = call.session.route;
    if (primariesEpoch === undefined) return true;
    const isSame = primariesEpoch === lastPrimaryChange(this.#routing.map);
    return isSame || refuse(call, command, OTHER_PRIMARIES);
  }

  /** Blocks the client while a replica has only a part of a change of its namespace. */
  #awaitsFrame(call: Call, command: Command, slot: number): boolean {
    const { session } = call;
    const databases = session.namespace?.databases;
    // `SCAN` counts as slow, but takes one page at a time.
    const mayDelayFrame = mayBeLong(call, command) && command.fullName !== 'scan';
    const isAwaited = (held: HeldShard): boolean =>
      held.isHalfApplied(databases) || (mayDelayFrame && held.awaitsReads(databases));
    if (!this.#shardsOf(slot).some(isAwaited)) return false;
    const onTimeout = (): void => session.resume('shard');
    session.block({ reason: 'shard', request: call.keep(), timeoutMs: FRAME_POLL_MS, onTimeout });
    return true;
  }

  /** Whether a command on all keys of a one-shard namespace is meant for another node. */
  #missesItsShard({ session, domain: { slot } }: Call, command: Command): boolean {
    // `EXEC` is routed as a whole.
    if (slot < 0 || session.transaction !== undefined || this.#routing.isPrimaryOf(slot))
      return false;
    if (command.isWrite) return true;
    if (session.isToReplica || !command.categories.includes('@keyspace')) return false;
    // Other clients may be asking every node, to add up the replies.
    return (
      session.origin.isShared ||
      session.route.keyRequests > 0 ||
      this.#forwarders.hasHandedOver(slot)
    );
  }

  /**
   * @param isWhole whether it is a complete transaction; otherwise the request may be a part of one
   */
  #servesOtherwise(call: Call, command: Command, slot: number, isWhole: boolean): boolean {
    const { session } = call;
    const { isOpen, nowUs, options } = this.#host;
    const { routesItself } = session.origin;
    // Reads from replicas have no order to keep.
    const mayReadReplica = session.route.readonlyMode && command.hasKeys && !command.isWrite;
    if (routesItself && !mayReadReplica) {
      return refuse(call, command, sendBack(session.route, this.#routing, slot));
    }
    const tenantLagMs = routesItself
      ? session.namespace?.tenant.record.maxUnreplicated.ms
      : undefined;
    const { isToReplica, isSecure } = session;
    const { readonlyMode, lagMsMax } = session.route;
    const { isWrite, isOfChannels } = command;
    const held = this.#host.replication.ofSlot(slot);
    // Work on a frozen shard could not be suspended, and would delay a frame that waits.
    const takesNoWork =
      held?.isFrozen === true || held?.awaitsReads(session.namespace?.databases) === true;
    const mustWait = takesNoWork && (isWhole || mayBeLong(call, command));
    const takesStale =
      readonlyMode && !mustWait && held?.isConsistent(session.namespace?.databases) !== false;
    const access = { isWrite, takesStale, isToReplica, isOfChannels, isSecure };
    const verdict = this.#routing.decide(slot, access, {
      isLeased: isOpen,
      isLeaseDue: this.#host.leaseDueMs(nowUs) > 0,
      staleMs: this.#staleMs,
      staleMsMax: Math.min(options.replicaLagMsMax, tenantLagMs ?? lagMsMax),
    });
    if (routesItself && verdict.kind !== 'serve') {
      return refuse(call, command, sendBack(session.route, this.#routing, slot));
    }
    switch (verdict.kind) {
      case 'serve':
        return true;
      case 'hold':
        this.#holdBack(call, command, verdict.shard);
        return false;
      case 'refuse': {
        const redirection = isWhole
          ? redirectionOfTransaction(call, verdict.text)
          : redirectionFor(call, command, verdict.text);
        if (this.#forwarders.takeOver(call, command, { slot, redirection, isWhole })) return false;
        // A replica that is too far behind for a read is not about to be promoted.
        const isBehind = mayReadReplica && this.#routing.isReplicaOf(slot);
        const coming = isBehind ? undefined : this.#forwarders.comingShard(call, slot);
        const isKept = coming !== undefined && this.#waiters.add(call, command, coming, !isOpen);
        if (isKept) return false;
        if (verdict.text.startsWith('CLUSTERDOWN')) this.#countDown(call);
        return refuse(call, command, redirection);
      }
    }
  }

  /** Blocks the client if the shard may be served soon, and otherwise answers `CLUSTERDOWN`. */
  #holdBack(call: Call, command: Command, shard: ShardId | undefined): void {
    const { isOpen, nowUs } = this.#host;
    const isHopeless = !isOpen && this.#host.leaseDueMs(nowUs) === 0;
    const mayWait = !isHopeless && !call.session.origin.routesItself;
    if (!mayWait || !this.#waiters.add(call, command, shard, !isOpen)) {
      this.#countDown(call);
      call.fail(CLUSTER_ERRORS.down);
    }
  }

  /** A proxy retries what a node refuses, and reports the requests that fail in the end. */
  #countDown({ session }: Call): void {
    if (session.origin.routesItself) return;
    this.#host.dataPath.refused('CLUSTERDOWN', session.namespace?.tenant);
  }
}

/** Whether a request without keys may read shards that its routing does not check. */
function mayReadAll({ session }: Call, { isExec, isOnAllKeys, isScript }: Command): boolean {
  const transaction = isExec ? transactionOf(session) : undefined;
  if (transaction === undefined) return isOnAllKeys || isScript;
  return transaction.isOnAllKeys || transaction.onlySlot === undefined;
}
