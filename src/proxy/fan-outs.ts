/** Fans commands out to all nodes, and merges their replies into one. */
import { hasFeature, lastPrimaryChange, type MapNode } from '../model/index.ts';
import {
  Arguments,
  CARRY_PRIMARIES,
  describeNode,
  parseScanOptions,
  type Call,
  type Command,
  type NodeParts,
  type Session,
} from '../node/index.ts';
import { writeInteger, writeNull, writeVerbatim } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { answerHere } from './answer-here.ts';
import { joinInfo } from './joined-info.ts';
import { backoffMs, holdMsOf, isConnected, longHoldMsOf } from './held-shard.ts';
import {
  integerIn,
  joinBy,
  joinChannels,
  isError,
  JoinedReply,
  joinSlowLogs,
  type Join,
} from './joined-reply.ts';
import type { KeySpaces } from './key-spaces.ts';
import { LostWrites } from './lost-writes.ts';
import { isOutcomeUnknown, type NodeLinks } from './node-links.ts';
import { BLOCKED_MS } from './own-links.ts';
import {
  bytesOf,
  encoded,
  give,
  giveUp,
  receiverFor,
  whenWhole,
  writeRequest,
  type ReplyReceiver,
} from './request.ts';
import { MARKS, readCursor, stopsOf } from './scan-cursor.ts';
import { Scan } from './scan.ts';

/** The first retry delay after a node was unavailable. */
const AGAIN_MS = 20;
/** A connection that has been unused for longer may have been cut silently. */
const REUSED_US = 1_000_000;
const SLOW_LOG_COUNT_DEFAULT = 10;
/** Precedes a write, so that none of it is executed while a primary cannot be reached. */
const PROBE: NonNullable<FanOutOptions['first']> = {
  requestsFor: () => [encoded(['PING'])],
  join: (out, [reply]) => out.append(reply),
};
const NULL = /^(?:_|\$-1)\r\n/;

/** Overrides the fan-out that the command's tips describe. */
export interface FanOutOptions {
  readonly links?: NodeLinks;
  /** Whether to include nodes that lead no shard. */
  readonly isOfNodes?: boolean;
  /** See `FanOut`. Default: whether the command is on all keys of several shards. */
  readonly isOfShards?: boolean;
  readonly join?: Join;
  readonly requestFor?: (node: MapNode, nodes: readonly MapNode[]) => Uint8Array;
  /** A read that is sent to the same nodes first. Its merged reply is dropped, even an error. */
  readonly first?: Pick<FanOut, 'requestsFor' | 'join'>;
  /** Runs after all have succeeded. The client gets its reply, or a failure, on `done`. */
  readonly onSuccess?: (done: (failure?: Uint8Array) => void) => void;
}

/** A request to several nodes, whose replies are merged. */
interface FanOut {
  readonly receiver: ReplyReceiver;
  readonly number: number;
  /** The nodes to ask now. Empty if they are not known yet. */
  readonly nodes: () => readonly MapNode[];
  readonly links: NodeLinks;
  /** The requests for one node. */
  readonly requestsFor: (node: MapNode, nodes: readonly MapNode[]) => readonly Uint8Array[];
  readonly join: Join;
  /** Whether it writes. Then only the nodes that have certainly not executed it are asked again. */
  readonly changes: boolean;
  /** Whether it must cover each shard once, so that the nodes must agree on the primaries. */
  readonly isOfShards: boolean;
  readonly isWanted: () => boolean;
  readonly sinceUs: number;
  /** It is retried until this monotonic time, and once more afterwards. */
  readonly untilUs: () => number;
}

/** Replies already collected while another node was unavailable. */
interface Heard {
  /** The map's epoch; for a write, that of the last change of a primary. Keys may have moved in another one. */
  readonly epoch: number;
  /** By boot id, with one reply for each request. */
  readonly replies: ReadonlyMap<string, readonly Uint8Array[]>;
}

interface Wait {
  readonly links: NodeLinks;
  /** Those of the client's user, database and protocol. */
  readonly shared: NodeLinks;
  readonly sinceUs: number;
}

export class FanOuts {
  readonly lostWrites = new LostWrites();
  readonly #node: NodeParts;
  readonly #spaces: KeySpaces;
  /** Each client's current or last `WAIT`. */
  readonly #waits = new Map<Session, Wait>();

  constructor(node: NodeParts, spaces: KeySpaces) {
    this.#node = node;
    this.#spaces = spaces;
  }

  /** Fans out `WAIT` on dedicated connections, because it may block indefinitely. */
  wait(call: Call, command: Command): void {
    const { session } = call;
    const links = this.#ownLinks(session);
    const wanted = Number(call.text(1));
    this.#closeIfBlocked(session, links);
    const join: Join = (out, replies) => {
      const replicas = Math.min(...replies.map((reply) => integerIn(reply) ?? 0));
      writeInteger(out, this.lostWrites.resultOf(session, replicas, wanted));
    };
    this.askAll(call, command, { links, join, isOfShards: true });
  }

  /** Asks about a running script, which may hold its namespace's lock, and may be on a replica. */
  askScripts(call: Call, command: Command, options: Pick<FanOutOptions, 'join'> = {}): void {
    const links = this.#spaces.nodeLinksOf(call.session, true);
    this.askAll(call, command, { ...options, links, isOfNodes: true });
  }

  /** Those of a recent `WAIT`, if possible: a TLS handshake is costly. */
  #ownLinks(session: Session): NodeLinks {
    const shared = this.#spaces.nodeLinksOf(session);
    const sinceUs = this.#node.runtime.clock.monotonicUs();
    const last = this.#waits.get(session);
    const isReused =
      last?.shared === shared && last.links.isIdle && sinceUs - last.sinceUs < REUSED_US;
    if (!isReused) this.forget(session);
    const links = isReused ? last.links : this.#spaces.newNodeLinks(session);
    this.#waits.set(session, { links, shared, sinceUs });
    return links;
  }

  mapChanged(): void {
    const { map, nodes } = this.#cluster.routing;
    this.lostWrites.mapChanged(map);
    for (const { links } of this.#waits.values()) links.mapChanged(nodes);
  }

  /** As at a node, nothing behind a `WAIT` that blocks is executed for a client that has closed its side. */
  #closeIfBlocked(session: Session, links: NodeLinks): void {
    const { commandCount } = session.pipeline;
    const close = (): void => {
      if (session.pipeline.commandCount === commandCount && !links.isIdle)
        session.closeAfterReply();
    };
    session.proxy.whenEnded = () => void this.#node.runtime.timers.after(BLOCKED_MS, close);
    if (session.hasEnded) session.proxy.whenEnded();
  }

  /** Disconnects the clients that are in a `WAIT`, which may never end. */
  endWaits(): void {
    for (const [session, { links }] of this.#waits) if (!links.isIdle) session.loseReply(0);
  }

  /** Abandons a client's `WAIT`, when it disconnects. */
  forget(session: Session): void {
    this.#waits.get(session)?.links.close();
    this.#waits.delete(session);
  }

  /** Sends the command to all relevant nodes. The client's next requests wait for the reply. */
  askAll(call: Call, command: Command, options: FanOutOptions = {}): void {
    const { session } = call;
    const { tips = [] } = command.spec;
    const request = bytesOf(call);
    const {
      links = this.#spaces.nodeLinksOf(session),
      isOfNodes = tips.includes('request_policy:all_nodes'),
      isOfShards = command.isOnAllKeys && call.domain.slot < 0,
      join = joinBy(tips),
      requestFor = () => request,
    } = options;
    const nodes = (): MapNode[] => (isOfNodes ? this.#spaces.living : this.#primaries(session));
    const requestsFor: FanOut['requestsFor'] = (node, all) => [requestFor(node, all)];
    const changes = command.isWrite;
    this.#fanOut(call, { nodes, links, join, changes, isOfShards, requestsFor }, options);
  }

  slowLog(call: Call, command: Command): void {
    const count = call.count > 2 ? Number(call.text(2)) : SLOW_LOG_COUNT_DEFAULT;
    this.askAll(call, command, { join: joinSlowLogs(count) });
  }

  /** Starts a fan-out, and retries it for as long as a keyed request would be held. */
  #fanOut(
    call: Call,
    question: Omit<FanOut, 'receiver' | 'number' | 'isWanted' | 'sinceUs' | 'untilUs'>,
    options: Pick<FanOutOptions, 'first' | 'onSuccess'> = {},
  ): void {
    const { first = question.changes ? PROBE : undefined, onSuccess } = options;
    const { session } = call;
    const { clock } = this.#node.runtime;
    const sinceUs = clock.monotonicUs();
    const untilUs = (): number => {
      const longMs = isConnected(session) ? longHoldMsOf(session.namespace) : 0;
      return sinceUs + Math.max(holdMsOf(this.#node), longMs) * 1000;
    };
    const isWanted = (): boolean => !session.closed && !session.hasLostReply;
    const client = this.#expect(call);
    const receiver =
      onSuccess === undefined
        ? client.receiver
        : whenWhole(client.receiver, (reply) => {
            if (isError(reply)) give(client, reply);
            else onSuccess((failure) => give(client, failure ?? reply));
          });
    const fanOut = { ...question, ...client, receiver, isWanted, sinceUs, untilUs };
    if (first === undefined) {
      this.#tick(fanOut);
      return;
    }
    const next = whenWhole(receiver, () => this.#tick(fanOut));
    this.#tick({ ...fanOut, ...first, changes: false, receiver: next });
  }

  /**
   * Asks only the nodes that have not replied: on a busy machine they may never all serve at once.
   */
  #tick(fanOut: FanOut, heard?: Heard): void {
    const { links, join, changes, requestsFor, receiver, number } = fanOut;
    const { clock, timers } = this.#node.runtime;
    const isLast = clock.monotonicUs() >= fanOut.untilUs();
    const nodes = fanOut.nodes();
    const holdMs = holdMsOf(this.#node);
    const wasBusy = ({ id }: MapNode): boolean =>
      this.#cluster.busyNodes.sinceBusyUs(id) < holdMs * 1000;
    const proceed = (next?: Heard): boolean => {
      if (!fanOut.isWanted() || (isLast && !nodes.some(wasBusy))) return false;
      const delayMs = backoffMs(AGAIN_MS, changes ? clock.monotonicUs() - fanOut.sinceUs : 0);
      timers.after(delayMs, () => this.#tick(fanOut, next));
      return true;
    };
    if (nodes.length === 0 || nodes.some((node) => links.isFull(node))) {
      if (!proceed(heard)) giveUp(fanOut);
      return;
    }
    const { map } = this.#cluster.routing;
    const epoch = changes ? lastPrimaryChange(map) : map.epoch;
    const known = heard?.epoch === epoch ? heard.replies : undefined;
    // A node that has executed a write would have to repeat it, for the shards that it has gained.
    if (changes && known === undefined && (heard?.replies.size ?? 0) > 0) {
      giveUp(fanOut);
      return;
    }
    const askAgain = (replies: readonly Uint8Array[]): boolean =>
      !(changes && replies.some(isOutcomeUnknown)) &&
      proceed({ epoch, replies: repliesByNode(nodes, replies) });
    const requests = nodes.map((node) => requestsFor(node, nodes));
    const parts = requests.flat().length;
    const joined = new JoinedReply({ receiver, number, parts, join, changes, askAgain });
    const isChecked =
      fanOut.isOfShards && hasFeature(this.#cluster.featureVersion, 'checkedFanOuts');
    const checks = isChecked ? [encoded([CARRY_PRIMARIES, String(lastPrimaryChange(map))])] : [];
    let part = 0;
    for (const [at, node] of nodes.entries()) {
      const replies = known?.get(node.bootId);
      for (const [index, bytes] of requests[at].entries()) {
        const reply = replies?.[index];
        if (reply === undefined) {
          const write = (out: OutputBuffer): void => {
            for (const request of [...checks, bytes]) out.append(request);
          };
          links.ask(node, write, joined, part, !changes, checks.length + 1);
        } else {
          joined.giveReply(part, reply, 0, reply.length, true);
        }
        part++;
      }
    }
  }

  /** Merges the proxy's own `INFO` with that of the nodes that answer. */
  info(call: Call, siblings: readonly MapNode[]): void {
    const { receiver, number } = this.#expect(call);
    this.askInfo(call.session, call.keep(), siblings, receiver, number);
  }

  /** The same for a request that was kept. The reply comes in a later turn. */
  askInfo(
    session: Session,
    kept: ReturnType<Call['keep']>,
    siblings: readonly MapNode[],
    receiver: ReplyReceiver,
    number: number,
  ): void {
    const { version } = session;
    const request = new Arguments().load(kept);
    const asked = Array.from({ length: request.count - 1 }, (_, index) => request.word(index + 1));
    const own = describeNode(this.#node, session, asked);
    const nodes = [...siblings, ...this.#spaces.living];
    if (nodes.length === 0) {
      const out = new OutputBuffer(own.length + 32);
      writeVerbatim(out, 'txt', own, version);
      this.#node.runtime.timers.defer(() => give({ receiver, number }, out.view()));
      return;
    }
    const join: Join = (out, replies) => {
      const texts = replies.map((reply) => Buffer.from(reply).toString('latin1'));
      writeVerbatim(
        out,
        'txt',
        joinInfo(own, texts.slice(siblings.length), texts.slice(0, siblings.length)),
        version,
      );
    };
    const options = {
      receiver,
      number,
      parts: nodes.length,
      join,
      changes: false,
      takesErrors: true,
    };
    const joined = new JoinedReply(options);
    const links = this.#spaces.nodeLinksOf(session, true);
    for (const [part, node] of nodes.entries()) {
      links.ask(node, (out) => writeRequest(out, request), joined, part);
    }
  }

  /** Merges `PUBSUB` replies of this proxy and all reachable proxies and nodes. */
  channels(call: Call, command: Command): void {
    const own = answerHere(call, command);
    const { self, nodes } = this.#cluster.routing;
    const others = [...nodes.values()].filter(({ id, state }) => id !== self && state !== 'down');
    if (isError(own) || others.length === 0) {
      call.out.append(own);
      return;
    }
    const join: Join = (out, replies) => {
      joinChannels(out, [own, ...replies.filter((reply) => reply[0] === own[0])]);
    };
    const { receiver, number } = this.#expect(call);
    const options = {
      receiver,
      number,
      parts: others.length,
      join,
      changes: false,
      takesErrors: true,
    };
    const joined = new JoinedReply(options);
    const links = this.#spaces.nodeLinksOf(call.session);
    for (const [part, node] of others.entries()) {
      links.ask(node, (out) => writeRequest(out, call), joined, part);
    }
  }

  /** Picks one node's random key, weighted by the nodes' key counts. */
  randomKey(call: Call): void {
    const { version } = call;
    const { random } = this.#node.runtime;
    const join: Join = (out, replies) => {
      // A node may have keys, but none that the user may see.
      const sizes = replies.map((reply, at) =>
        at % 2 === 1 || isNull(replies[at + 1]) ? 0 : Math.max(1, integerIn(reply) ?? 0),
      );
      const sum = sizes.reduce((total, size) => total + size, 0);
      let place = sum === 0 ? 0 : random.uint32() % sum;
      const chosen = sizes.findIndex((size) => (place -= size) < 0);
      if (chosen < 0) writeNull(out, version);
      else out.append(replies[chosen + 1]);
    };
    const requests = [encoded(['DBSIZE']), encoded(['RANDOMKEY'])];
    const links = this.#spaces.nodeLinksOf(call.session);
    const { session } = call;
    const nodes = (): MapNode[] => this.#primaries(session);
    const isOfShards = call.domain.slot < 0;
    const requestsFor = (): Uint8Array[] => requests;
    this.#fanOut(call, { nodes, links, join, changes: false, isOfShards, requestsFor });
  }

  scan(call: Call): void {
    const { map, nodes } = this.#cluster.routing;
    const { slot: home } = call.domain;
    // A namespace with one shard is walked once in any case.
    const place = readCursor(call.text(1), home < 0 ? stopsOf(map.shards, nodes) : undefined);
    if (place === undefined) {
      call.fail('ERR invalid cursor');
      return;
    }
    const { count } = parseScanOptions(call) ?? {};
    if (count === undefined) return;
    const space = this.#spaces.of(call.session);
    const shardOf = (slot: number): number =>
      this.#cluster.routing.shardBySlot[home < 0 ? slot : home];
    const nowUs = (): number => this.#node.runtime.clock.monotonicUs();
    const options = Array.from({ length: call.count - 2 }, (_, index) => call.copy(index + 2));
    const { epoch } = map;
    const marks =
      MARKS[hasFeature(this.#cluster.featureVersion, 'longScanMarks') ? 'long' : 'short'];
    new Scan({ space, shardOf, epoch, marks, nowUs, options, count, ...this.#expect(call) }).start(
      place,
    );
  }

  get #cluster() {
    const { cluster } = this.#node;
    if (cluster === undefined) throw new Error('a proxy is a node of a cluster');
    return cluster;
  }

  #expect({ session }: Call): { readonly receiver: ReplyReceiver; readonly number: number } {
    return { receiver: receiverFor(session), number: session.expectReply(true) };
  }

  /** The primaries that cover the client's keys. Empty if any shard lacks a live one. */
  #primaries({ domain }: Session): MapNode[] {
    const { routing } = this.#cluster;
    const { nodes } = routing;
    const { shards } = routing.mapOfSlot(domain.slot);
    const primaries = new Set<MapNode | undefined>(
      shards.map(({ primary }) => (primary === null ? undefined : nodes.get(primary))),
    );
    const found = [...primaries].filter((node) => node !== undefined);
    const areUp = found.length === primaries.size && found.every(({ state }) => state !== 'down');
    return areUp ? found : [];
  }
}

/** The replies of the nodes that answered without error. Each got the same number of requests. */
function repliesByNode(
  nodes: readonly MapNode[],
  replies: readonly Uint8Array[],
): ReadonlyMap<string, readonly Uint8Array[]> {
  const each = replies.length / nodes.length;
  const all = nodes.map(
    ({ bootId }, at) => [bootId, replies.slice(at * each, (at + 1) * each)] as const,
  );
  return new Map(all.filter(([, its]) => !its.some(isError)));
}

const isNull = (reply: Uint8Array): boolean =>
  NULL.test(Buffer.from(reply.subarray(0, 5)).toString('latin1'));
