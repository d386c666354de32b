/**
 * `MULTI` to `EXEC`: the proxy queues the commands, as a node does, and sends them together to the
 * primary of their slot. A client that watches keys has a dedicated connection until then.
 */
import {
  NO_SLOT,
  transactionOf,
  type Call,
  type Command,
  type NodeParts,
  type Session,
  type Transaction,
} from '../node/index.ts';
import {
  REPLIES,
  writeArrayHeader,
  writeEncoded,
  writeInteger,
  writeNullArray,
} from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { Batches, isPlainBatch } from './batches.ts';
import { timeoutOf } from './blocking-timeout.ts';
import {
  invalidateOnReply,
  receiverWith,
  trackedKeys,
  trackOnReply,
  type ReplyWork,
} from './client-reply.ts';
import { ERRORS } from './errors.ts';
import type { FanOuts } from './fan-outs.ts';
import { HANDLING_RULES } from './handling.ts';
import { elementsOf, integerIn, isError } from './joined-reply.ts';
import { APART, commonSlot, NO_KEYS, slotWithoutKeys } from './key-places.ts';
import type { KeySpaces } from './key-spaces.ts';
import { nameLatestIds } from './latest-ids.ts';
import type { NearCaches } from './near-caches.ts';
import type { OtherProxies } from './other-proxies.ts';
import { BLOCKED_MS, type LongRequest, type OwnLinks } from './own-links.ts';
import {
  bytesOf,
  CHANGES,
  give,
  READS,
  receiverFor,
  sizeOf,
  whenWhole,
  type ReplyReceiver,
} from './request.ts';
import type { Scripts } from './scripts.ts';
import {
  connectionCommandIn,
  needsNode,
  planOf,
  type TransactionPlan,
} from './transaction-plan.ts';
import type { WaitQueues } from './wait-queues.ts';

const ARRAY_MARK = 0x2a;
/** A blocking request is kept for a retry, as the name of its queue, and by its link. */
const BLOCKED_COPIES = 3;

export interface TransactionsHost {
  readonly node: NodeParts;
  readonly spaces: KeySpaces;
  readonly ownLinks: OwnLinks;
  readonly waitQueues: WaitQueues;
  readonly fanOuts: FanOuts;
  readonly scripts: Scripts;
  readonly nears: NearCaches;
  readonly proxies: OtherProxies;
}

export class Transactions {
  readonly batches: Batches;
  readonly #host: TransactionsHost;

  constructor(host: TransactionsHost) {
    this.#host = host;
    this.batches = new Batches(host);
  }

  /** Whether a command may be queued. If not, it is answered with an error. */
  mayQueue(call: Call, command: Command): boolean {
    switch (HANDLING_RULES[command.proxy].queues) {
      case 'always':
        return true;
      case 'by-keys': {
        // Blocking commands do not block inside a transaction.
        const slot = commonSlot(call, command);
        if (slot === NO_KEYS) return true;
        if (slot === APART) return this.#mayQueueApart(call, command);
        call.slot = slot;
        return true;
      }
      case 'one-slot':
        return (call.domain.slot >= 0 && command.isOnAllKeys) || refuseToQueue(call, command);
      case 'one-node':
        return call.domain.slot >= 0 || refuseToQueue(call, command);
      case 'never':
        return refuseToQueue(call, command);
    }
  }

  /** A command whose own keys are in several slots can only be in a batch. */
  #mayQueueApart(call: Call, command: Command): boolean {
    const { session } = call;
    const transaction = transactionOf(session);
    const isBatch =
      command.spec.isBatchable?.(call) === true && this.#host.ownLinks.of(session) === undefined;
    if (transaction === undefined || !isBatch || !this.batches.areSplitFor(session)) {
      call.failCrossSlot(isBatch ? ERRORS.batchApart : ERRORS.apart, command.fullName, isBatch);
      return false;
    }
    call.slot = call.slotOf(1);
    transaction.isAcrossSlots = true;
    return true;
  }

  /** Returns true if `EXEC` must run locally, as without keys. Otherwise this handles it. */
  exec(call: Call, nowUs: number): boolean {
    const { session } = call;
    const transaction = transactionOf(session);
    const { node, ownLinks } = this.#host;
    if (transaction === undefined || transaction.isBroken) {
      ownLinks.unwatch(session);
      return true;
    }
    const own = ownLinks.of(session);
    const { commonSlot: named } = transaction;
    const local = connectionCommandIn(transaction);
    const isKeyless = own === undefined && named === NO_SLOT;
    // Scripts and `INFO` need a node, and connection commands must run at the proxy.
    if (isKeyless && (local !== undefined || !needsNode(transaction))) return true;
    const slot = named === NO_SLOT ? (own?.slot ?? slotWithoutKeys(call)) : named;
    if (transaction.isAcrossSlots || (own !== undefined && own.slot !== slot)) {
      const isBatch = own === undefined && isPlainBatch(transaction);
      if (isBatch && this.batches.areSplitFor(session)) {
        this.#showToMonitors(call, transaction);
        this.batches.send(call, transaction, nowUs);
      } else {
        call.failCrossSlot(isBatch ? ERRORS.batchApart : ERRORS.apart, 'exec', isBatch);
      }
    } else if (local !== undefined) {
      const others = node.table.byName(local)?.isOnAllKeys === true ? ' or without' : '';
      call.fail(
        `EXECABORT Transaction discarded: at a proxy '${local}' cannot be in a transaction with keys${others}`,
      );
    } else if (own?.isLost === true) {
      writeNullArray(call.out, call.version);
    } else {
      this.#send(call, transaction, slot, nowUs);
    }
    ownLinks.unwatch(session);
    session.endTransaction();
    node.transactions.recycle(transaction);
    return false;
  }

  #showToMonitors(call: Call, transaction: Transaction): void {
    const { monitors } = this.#host.node;
    if (!monitors.isUsed) return;
    const exec = call.keep();
    for (let index = 0; index < transaction.count; index++) {
      transaction.seek(index);
      monitors.forwarded(call.load(transaction), transaction.command);
    }
    monitors.notify(call.load(exec));
  }

  #send(call: Call, transaction: Transaction, slot: number, nowUs: number): void {
    const { session } = call;
    const { node, spaces, ownLinks, scripts, nears } = this.#host;
    const shard = spaces.routing.shardBySlot[slot];
    const space = spaces.of(session);
    const isTracked = session.isTracking && node.tracking.remembers(session);
    const plan = planOf(session, transaction, scripts, isTracked);
    const isWatching = ownLinks.of(session) !== undefined;
    const isShared = !isWatching && plan.isStateless;
    const number = isShared
      ? spaces.expectReply(session, space.isCongested(shard), transaction.bytes)
      : session.expectReply(true);
    if (number === undefined) return;
    this.#showToMonitors(call, transaction);
    const isRead = !transaction.writesOrPublishes;
    if (!isRead && nears.isUsed) nears.wroteInAnyDatabase(slot, call.nowMs, session);
    session.proxy.askedSpace = space.id;
    const track = isShared ? trackOnReply : invalidateOnReply;
    const receiver = receiverWith(session, number, {
      scripts: plan.scripts,
      onReply: isTracked ? track(node, session, plan.trackedKeys) : undefined,
      onWhole: this.#completion(session, plan),
    });
    const { request } = plan;
    const replies = transaction.count + 2;
    const long = { session, slot, request, replies, isRead, mayBlock: false, receiver, number };
    if (isWatching) ownLinks.exec(long, plan.isStateless);
    else if (!isShared) ownLinks.askOnce(long);
    else
      space.submit({
        receiver,
        number,
        shard,
        effect: isRead ? READS : CHANGES,
        replies,
        sinceUs: nowUs,
        bytes: request,
      });
  }

  /** The proxy's remaining work after the node has executed the transaction, if any. */
  #completion(
    session: Session,
    { selections, publications, infos, waits }: TransactionPlan,
  ): ReplyWork['onWhole'] {
    if (selections.length + publications.length + infos.length + waits.length === 0)
      return undefined;
    return (reply, done) => {
      const elements = reply[0] === ARRAY_MARK ? elementsOf(reply) : [];
      if (elements.length === 0) {
        done(reply);
        return;
      }
      const selection = selections.findLast(({ index }) => !isError(elements[index]));
      if (selection !== undefined) this.#select(session, selection.database);
      let left = infos.length + 1;
      const oneDone = (): void => {
        if (--left > 0) return;
        const out = new OutputBuffer(reply.length);
        writeArrayHeader(out, elements.length);
        for (const element of elements) out.append(element);
        done(out.view());
      };
      const { fanOuts, proxies } = this.#host;
      for (const index of waits) {
        const replicas = integerIn(elements[index]);
        if (replicas !== undefined)
          elements[index] = Buffer.from(`:${fanOuts.lostWrites.resultOf(session, replicas)}\r\n`);
      }
      for (const { index, request } of infos) {
        const receiver = whenWhole(session, (info) => {
          if (!isError(elements[index])) elements[index] = info;
          oneDone();
        });
        fanOuts.askInfo(session, request, proxies.siblings, receiver, 0);
      }
      this.#addListeners(session, publications, elements, oneDone);
    };
  }

  #select(session: Session, database: number): void {
    const domain = this.#host.node.databases.find(session, database);
    // Its next commands must not reach the database that it has left.
    if (typeof domain === 'string') session.destroy();
    else session.select(database, domain);
  }

  /**
   * A node counts its own subscribers only. Adds those of this proxy and its siblings to
   * `elements`.
   */
  #addListeners(
    session: Session,
    publications: TransactionPlan['publications'],
    elements: Uint8Array[],
    done: () => void,
  ): void {
    const { node, proxies } = this.#host;
    let left = 1;
    const oneDone = (): void => {
      if (--left === 0) done();
    };
    for (const { index, isOfShard, channel } of publications) {
      const atNode = integerIn(elements[index]);
      if (atNode === undefined) continue;
      const here = node.pubSub.listeners(session, isOfShard ? 'shardChannel' : 'channel', channel);
      const add = (atSiblings: number): void => {
        const out = new OutputBuffer(32);
        writeInteger(out, atNode + here + atSiblings);
        elements[index] = out.view();
        oneDone();
      };
      left++;
      if (proxies.siblings.length === 0) add(0);
      else proxies.countListeners(session, isOfShard, channel, add);
    }
    oneDone();
  }

  /** Sends `WATCH` on the client's dedicated connection. */
  watch(call: Call, command: Command): void {
    const { session } = call;
    const slot = commonSlot(call, command);
    const before = this.#host.ownLinks.of(session);
    if (slot === APART || (before !== undefined && before.slot !== slot))
      call.failCrossSlot(ERRORS.apart, command.fullName);
    else if (before?.isLost === true) writeEncoded(call.out, REPLIES.ok);
    else
      this.#host.ownLinks.watch(
        session,
        slot,
        call,
        receiverFor(session),
        session.expectReply(true),
      );
  }

  /** Sends a command that may block, on a connection that the client holds until the reply. */
  askOnce(call: Call, command: Command): void {
    const { session } = call;
    const common = commonSlot(call, command);
    // Any node can report the error for a request without keys.
    const slot = common === NO_KEYS ? 0 : common;
    if (slot === APART) {
      call.failCrossSlot(ERRORS.apart, command.fullName);
      return;
    }
    const { node, ownLinks, waitQueues } = this.#host;
    const number = session.expectReply(true);
    if (command.spec.timeout?.indexIn(call) !== undefined) {
      session.proxy.blockedBytes = BLOCKED_COPIES * sizeOf(call);
      session.proxy.blockedTimer?.cancel();
      // A pipeline whose commands find their elements keeps its back-pressure.
      session.proxy.blockedTimer = node.runtime.timers.after(BLOCKED_MS, () => {
        session.proxy.isBlocked = true;
        session.readAhead();
      });
    }
    const isTracked = session.isTracking && node.tracking.remembers(session);
    const onReply = isTracked
      ? invalidateOnReply(node, session, trackedKeys(call, command))
      : undefined;
    const receiver = receiverWith(session, number, { onReply });
    const isRead = !command.isWrite;
    const timeout = timeoutOf(call, command);
    const longOf = (request: Uint8Array, its: ReplyReceiver): LongRequest => {
      return { session, slot, request, replies: 1, isRead, mayBlock: true, receiver: its, number };
    };
    const proceed = (request: Uint8Array): void => {
      if (timeout === undefined) ownLinks.askOnce(longOf(request, receiver));
      else waitQueues.add(longOf(request, receiver), timeout);
    };
    const isAsked = nameLatestIds(call, command, {
      ask: (request, done) => ownLinks.askOnce(longOf(request, whenWhole(receiver, done))),
      proceed,
      fail: (reply) => give({ receiver, number }, reply),
    });
    if (!isAsked) proceed(bytesOf(call));
  }
}

function refuseToQueue(call: Call, { fullName }: Command): false {
  call.fail(
    `ERR ${fullName} is not allowed in a transaction through a proxy: it runs on several nodes`,
  );
  return false;
}
