/**
 * Executes clients' commands at the nodes that own their keys.
 *
 * A client's requests are pipelined, and its replies return in order. A request that could overtake
 * an earlier one waits: see `isTurnOf`. Connection state, such as the name or an open transaction,
 * is kept at the proxy, as at any node.
 */
import { hasFeature, type MapNode } from '../model/index.ts';
import {
  type Call,
  type Command,
  type ProxyHook,
  type ProxyCounts,
  type NodeParts,
  type RemoteHandling,
  type Session,
} from '../node/index.ts';
import { OutputBuffer, type Timer } from '../base/runtime/index.ts';
import { receiverWith, trackedKeys, trackOnReply } from './client-reply.ts';
import { Config } from './config.ts';
import { Draining } from './draining.ts';
import { ERRORS } from './errors.ts';
import { FanOuts } from './fan-outs.ts';
import { Feeds } from './feeds.ts';
import { FurtherPorts } from './further-ports.ts';
import { holdMsOf } from './held-shard.ts';
import { HANDLING_RULES } from './handling.ts';
import { APART, commonSlot, NO_KEYS, slotWithoutKeys } from './key-places.ts';
import { KeySpaces, takesStale } from './key-spaces.ts';
import { KeylessCommands } from './keyless-commands.ts';
import type { Destination, UpstreamLink } from './link.ts';
import type { NearCache } from './near-cache.ts';
import { NearCaches } from './near-caches.ts';
import { NodeProbes } from './node-probes.ts';
import { OtherProxies, PUBLISHING } from './other-proxies.ts';
import { logRequestError } from './request-errors.ts';
import { OwnLinks } from './own-links.ts';
import {
  CHANGES,
  READS,
  receiverFor,
  sizeOf,
  writeRequest,
  type ReplyReceiver,
} from './request.ts';
import { firstClientId, Redirects } from './redirects.ts';
import type { Script } from './script-texts.ts';
import { Scripts } from './scripts.ts';
import { Sentinel } from './sentinel.ts';
import { askParts, partsOf } from './shard-parts.ts';
import { Transactions } from './transactions.ts';
import { WaitQueues } from './wait-queues.ts';

const TICK_MS = 250;
/** The tick interval while requests wait for a shard. */
const TICK_HOLDING_MS = 5;
/** The tick interval while requests are in flight, to detect stalled connections. */
const TICK_BUSY_MS = 50;
const TIDY_US = 15_000_000;

export class ClusterProxy implements ProxyHook {
  readonly #node: NodeParts;
  readonly #spaces: KeySpaces;
  readonly #fanOuts: FanOuts;
  readonly #ownLinks: OwnLinks;
  readonly #waitQueues: WaitQueues;
  readonly #transactions: Transactions;
  readonly #proxies: OtherProxies;
  readonly redirects: Redirects;
  readonly sentinel: Sentinel;
  readonly ports: FurtherPorts;
  readonly #scripts: Scripts;
  readonly #keyless: KeylessCommands;
  readonly #nears: NearCaches;
  readonly #feeds: Feeds;
  readonly #probes: NodeProbes;
  /** Connections with output to flush. */
  #written: UpstreamLink[] = [];
  /** The cached time of this turn of the event loop; 0: not read yet. */
  #turnUs = 0;
  #timer: Timer | undefined;
  #tickMs = Infinity;
  #tickedUs = 0;
  #tidiedUs = 0;
  #isClosed = false;
  readonly #beginDraining: () => Draining;
  #draining: Draining | undefined;
  /** Encodes a request that has no route yet. */
  readonly #scratch = new OutputBuffer(1024);

  constructor(node: NodeParts) {
    this.#node = node;
    node.clients.nextId = firstClientId(node);
    const onWritten = (link: UpstreamLink): void => this.#onWritten(link);
    const onHeld = (): void => this.#tickIn(TICK_HOLDING_MS);
    const holdMs = (): number => holdMsOf(node);
    const inFlight = {
      bytes: 0,
      get bytesMax() {
        return node.settings.inputBytesMax;
      },
    };
    const isWatching = (session: Session): boolean => this.#ownLinks.of(session) !== undefined;
    this.#spaces = new KeySpaces({ node, inFlight, onWritten, onHeld, isWatching });
    this.#fanOuts = new FanOuts(node, this.#spaces);
    this.#ownLinks = new OwnLinks({
      ...{ runtime: node.runtime, inFlight, onWritten, counts: this.#spaces.counts },
      onLate: ({ namespace }) => this.#spaces.countFailure(namespace, holdMs() * 1000),
      clientCount: () => node.sessions.size,
      destinationOf: (it, session) => this.#spaces.destinationOf(it, session),
      primaryOf: (slot) => this.#primaryOf(slot),
    });
    this.#waitQueues = new WaitQueues(node.runtime, this.#ownLinks);
    this.#proxies = new OtherProxies(node, this.#spaces);
    this.redirects = new Redirects(node, this.#proxies);
    this.#scripts = new Scripts(this.#fanOuts, this.#proxies);
    this.#nears = new NearCaches(node, this.#spaces);
    this.#keyless = new KeylessCommands({
      ...{ node, fanOuts: this.#fanOuts, proxies: this.#proxies },
      ...{ scripts: this.#scripts, nears: this.#nears },
      config: new Config(node, this.#fanOuts, this.#proxies),
    });
    this.#transactions = new Transactions({
      ...{ node, spaces: this.#spaces, ownLinks: this.#ownLinks },
      ...{ waitQueues: this.#waitQueues, fanOuts: this.#fanOuts },
      ...{ scripts: this.#scripts, nears: this.#nears, proxies: this.#proxies },
    });
    this.#feeds = new Feeds(node, this.#spaces, this.#proxies);
    const destinationOf = (it: MapNode): Destination =>
      this.#spaces.destinationIn(it, { domain: node.defaultDomain, user: undefined }, 2);
    this.#probes = new NodeProbes({
      ...{ runtime: node.runtime, inFlight, routing: this.#routing(), holdMs },
      destinationOf,
    });
    this.ports = new FurtherPorts(node, (purpose, connection) => {
      if (purpose === 'sentinel') this.sentinel.port.accept(connection);
      else node.clients.accept(connection, { isToReplica: true });
    });
    this.sentinel = new Sentinel({
      ...{ node, inFlight, destinationOf, ports: this.ports },
      others: () => this.#proxies.all,
      isOpen: () => this.#isInformed() && !this.isDraining,
      unservedShards: () => this.unservedShards,
    });
    this.#beginDraining = () =>
      new Draining({
        ...{ node, inFlight, onWritten, spaces: this.#spaces, ownLinks: this.#ownLinks },
        ...{ waitQueues: this.#waitQueues, fanOuts: this.#fanOuts },
      });
    this.#tickIn(TICK_MS);
  }

  get isDraining(): boolean {
    return this.#draining !== undefined;
  }

  get undelivered(): number {
    return this.#draining?.undelivered ?? 0;
  }

  get unservedShards(): number {
    return this.#probes.unservedShards(this.#node.runtime.clock.monotonicUs());
  }

  get silentNodes(): ProxyHook['silentNodes'] {
    return this.#probes.silentNodes(this.#node.runtime.clock.monotonicUs());
  }

  get isReady(): boolean {
    if (this.isDraining) return false;
    const { shards } = this.#routing().map;
    return shards.length > 0 && shards.every(({ primary }) => primary !== null);
  }

  get counts(): ProxyCounts {
    const { requests: held, failed: nodeErrors } = this.#spaces.counts;
    const blockedClients = this.#ownLinks.blockedClients + this.#waitQueues.count;
    const splitBatches = this.#transactions.batches.count;
    return { held, nearReads: this.#nears.hits, splitBatches, nodeErrors, blockedClients };
  }

  #routing() {
    const { cluster } = this.#node;
    if (cluster === undefined) throw new Error('a proxy is a node of a cluster');
    return cluster.routing;
  }

  /** Whether it has received the shard map and the tenants. */
  #isInformed(): boolean {
    return this.#routing().map.shards.length > 0 && this.#node.cluster?.hasTenants === true;
  }

  #primaryOf(slot: number): MapNode | undefined {
    const { map, nodes, shardBySlot } = this.#routing();
    const primary = map.shards.at(shardBySlot[slot])?.primary ?? undefined;
    const node = primary === undefined ? undefined : nodes.get(primary);
    return node?.state === 'down' ? undefined : node;
  }

  isTurnOf(call: Call, command: Command): boolean {
    const { session } = call;
    if (!session.isBehindOthers) return true;
    const isQueued = session.transaction !== undefined && !command.isAtOnce;
    if (isQueued || this.#isInOrder(session, command)) return true;
    session.block({ reason: 'order', request: call.keep() });
    return false;
  }

  /** Whether the command may execute before the client's earlier ones are answered. */
  #isInOrder(session: Session, command: Command): boolean {
    switch (HANDLING_RULES[command.proxy].pipelines) {
      case 'same-space':
        return session.proxy.askedSpace === this.#spaces.for(session, command).id;
      case 'own-connection':
        return command.spec.group === 'connection' || command.spec.group === 'transactions';
      case 'after-publish':
        return session.proxy.askedSpace === PUBLISHING;
      case 'always':
        return true;
      case 'never':
        return false;
    }
  }

  admits(call: Call, command: Command): boolean {
    const { out, session } = call;
    const replyStart = out.length;
    try {
      return this.#admits(call, command);
    } catch (error) {
      const { message } = logRequestError(this.#node.runtime, error, command.fullName);
      out.length = replyStart;
      call.fail(`ERR the request failed in the proxy: ${message}`);
      // The client might otherwise wait forever for a reply.
      if (session.isBehindOthers) session.destroy();
      return false;
    }
  }

  answersWriter(session: Session): void {
    this.#nears.answersWriter(session);
  }

  /** Returns true if the command is to be executed or queued locally. */
  #admits(call: Call, command: Command): boolean {
    const { proxy: handling } = command;
    const { session } = call;
    const isQueued = session.transaction !== undefined && !command.isAtOnce;
    if (this.#draining?.isClosing === true) {
      session.close();
      return false;
    }
    if (!this.#isInformed() && !isQueued && HANDLING_RULES[handling].needsMap) {
      if (session.overdue === 'map') session.close();
      else session.block({ reason: 'map', request: call.keep(), timeoutMs: holdMsOf(this.#node) });
      return false;
    }
    // Requests from another proxy are answered locally.
    if (session.origin.kind === 'proxy') return !this.#scripts.takeReport(call, handling);
    if (session.isToReplica && command.isWrite) {
      call.fail(ERRORS.readOnly);
      return false;
    }
    if (command.isWrite) this.#fanOuts.lostWrites.wrote(session, this.#routing().map.epoch);
    if (handling === 'subscribe') this.sentinel.noticeSubscription(call);
    if (handling === 'tracking' && !this.redirects.isLookedUp(call)) return false;
    if (handling === 'subscribe' || handling === 'tracking' || handling === 'monitor')
      return this.#feeds.isConnected(call, handling);
    if (isQueued) return this.#transactions.mayQueue(call, command);
    const mayChangeString = command.isExec || (command.isWrite && !command.isBlocking);
    if (mayChangeString) session.proxy.wroteAtMs ||= call.nowMs;
    if (handling === 'exec') return this.#transactions.exec(call, this.#nowUs());
    if (handling === 'unwatch') this.#ownLinks.unwatch(session);
    if (handling === 'local' || handling === 'select' || handling === 'functions') return true;
    if (handling === 'multi' || handling === 'unwatch') return true;
    const isForSiblings =
      handling === 'publish' || handling === 'clients' || handling === 'client-list';
    if (isForSiblings && this.#proxies.siblings.length === 0) return true;
    // A command that is not queued inside a transaction reports that error itself.
    if (session.transaction !== undefined) return true;
    command.calls++;
    session.noteCommand(command.fullName);
    session.timed?.replied(command);
    if (this.#node.monitors.isUsed) this.#node.monitors.forwarded(call, command);
    if (handling === 'key' || handling === 'near-cache') this.#askKey(call, command);
    else this.#ask(call, command, handling);
    return false;
  }

  #askKey(call: Call, command: Command): void {
    const { session } = call;
    const slot = call.slotOf(command.keysOf(call).first);
    if (command.writesOtherDatabase) this.#nears.wroteInAnyDatabase(slot, call.nowMs, session);
    const near = this.#nears.of(session);
    const mayUseCache =
      command.proxy === 'near-cache' &&
      !session.getsInvalidations &&
      !takesStale(session) &&
      session.replyMode === 'on';
    const isHot = mayUseCache && near?.concerns(slot) === true;
    // A stale value could predate the watch, which would then miss its change.
    if (isHot && this.#ownLinks.of(session) === undefined) this.#readHot(call, command, slot, near);
    else this.#send(call, command, slot);
  }

  /** Reads from a slot with a hot key, whose value may be in the near cache. */
  #readHot(call: Call, command: Command, slot: number, near: NearCache): void {
    const { session } = call;
    const shard = this.#routing().shardBySlot[slot];
    const space = this.#spaces.of(session);
    const link = space.routeTo(shard);
    const reply = near.find(call, slot);
    if (reply !== undefined) {
      call.out.append(reply);
    } else if (link === undefined || link.isFull) {
      this.#send(call, command, slot);
    } else {
      const { read, isOnItsWay } = near.share(call, space.id, session, session.expectReply());
      session.proxy.askedSpace = space.id;
      if (isOnItsWay) return;
      writeRequest(link.out, call);
      link.add(read, 0, shard, READS, 1, this.#nowUs());
    }
  }

  #ask(
    call: Call,
    command: Command,
    handling: Exclude<RemoteHandling, 'key' | 'near-cache'>,
  ): void {
    switch (handling) {
      case 'slot': {
        const slot = commonSlot(call, command);
        if (slot === APART) {
          call.failCrossSlot(ERRORS.apart, command.fullName);
          return;
        }
        if (slot !== NO_KEYS && command.writesOtherDatabase)
          this.#nears.wroteInAnyDatabase(slot, call.nowMs, call.session);
        this.#send(call, command, slot === NO_KEYS ? 0 : slot);
        return;
      }
      case 'shards':
        this.#askShards(call, command);
        return;
      case 'script':
        this.#askScript(call, command);
        return;
      case 'blocking':
      case 'lease':
        this.#transactions.askOnce(call, command);
        return;
      case 'watch':
        this.#transactions.watch(call, command);
        return;
      case 'refused':
        call.fail(ERRORS.noCluster);
        return;
      default:
        this.#keyless.ask(call, command, handling);
    }
  }

  /** Sends the request to the slot's primary. */
  #send(call: Call, command: Command, slot: number, scripts?: readonly Script[]): void {
    const effect = command.isWrite ? CHANGES : READS;
    const { session } = call;
    const shard = this.#routing().shardBySlot[slot];
    const space = this.#spaces.for(session, command);
    const nowUs = this.#nowUs();
    const link = space.routeTo(shard);
    const number = this.#spaces.expectReply(session, link?.isFull !== false, sizeOf(call));
    if (number === undefined) return;
    space.requests++;
    if (effect !== READS) this.#wrote(call, slot);
    const isPlain = !session.isTracking && scripts === undefined;
    const receiver = isPlain
      ? receiverFor(session)
      : this.#receiverWith(call, command, number, scripts);
    session.proxy.askedSpace = space.id;
    if (link !== undefined) {
      if (scripts !== undefined) link.load(scripts, shard, nowUs);
      writeRequest(link.out, call);
      link.add(receiver, number, shard, effect, 1, nowUs);
      return;
    }
    const out = this.#scratch;
    writeRequest(out, call);
    const bytes = out.bytes.slice(0, out.length);
    out.clear();
    space.submit({ receiver, number, shard, effect, replies: 1, sinceUs: nowUs, bytes });
  }

  /** Invalidates the near cache for a slot that is being written. */
  #wrote({ session, nowMs }: Call, slot: number): void {
    const near = this.#nears.of(session);
    if (near?.concerns(slot) === true) near.wrote(slot, nowMs);
  }

  /** The reply taker for a request that needs scripts, or whose client tracks its reads. */
  #receiverWith(
    call: Call,
    command: Command,
    number: number,
    scripts: readonly Script[] = [],
  ): ReplyReceiver {
    const { session } = call;
    const isTracked = session.isTracking && this.#node.tracking.remembers(session);
    const onReply = isTracked
      ? trackOnReply(this.#node, session, trackedKeys(call, command))
      : undefined;
    return receiverWith(session, number, { scripts, onReply });
  }

  #askShards(call: Call, command: Command): void {
    const { session } = call;
    const { shardBySlot } = this.#routing();
    if ((call.count - 1) % command.keysOf(call).step !== 0) {
      call.fail(`ERR wrong number of arguments for '${command.fullName}' command`);
      return;
    }
    const parts = partsOf(call, command, shardBySlot);
    if (command.isWrite && this.#nears.of(session) !== undefined) {
      const keys = command.keysOf(call);
      for (let key = 0; key < keys.count; key++) this.#wrote(call, call.slotOf(keys.at(key)));
    }
    if (parts.size === 1) {
      this.#send(call, command, call.slotOf(1));
      return;
    }
    const space = this.#spaces.for(session, command);
    const nowUs = this.#nowUs();
    const mustWait = [...parts.keys()].some((shard) => space.isCongested(shard));
    const number = this.#spaces.expectReply(session, mustWait, sizeOf(call));
    if (number === undefined) return;
    const receiver = receiverFor(session);
    session.proxy.askedSpace = space.id;
    const { tracking } = this.#node;
    const isRemembered = session.isTracking && command.isTracked && tracking.remembers(session);
    const { domain } = session;
    const onRead = (key: Uint8Array): void => tracking.note(session, domain, key);
    const request = { call, command, parts, receiver, number, nowUs };
    askParts(space, isRemembered ? { ...request, onRead } : request);
  }

  #askScript(call: Call, command: Command): void {
    const common = commonSlot(call, command);
    if (common === APART) {
      call.failCrossSlot(ERRORS.apart, command.fullName);
      return;
    }
    const scripts = this.#scripts.neededFor(call.session, call, command);
    const slot = common === NO_KEYS ? slotWithoutKeys(call) : common;
    if (command.isWrite && this.#nears.isUsed)
      this.#nears.wroteInAnyDatabase(slot, call.nowMs, call.session);
    this.#send(call, command, slot, scripts);
  }

  #onWritten(link: UpstreamLink): void {
    this.#written.push(link);
    // This also schedules the flush at the end of the turn.
    this.#nowUs();
  }

  /** Flushes all requests of this turn of the event loop together. */
  readonly #sendWritten = (): void => {
    const links = this.#written;
    this.#written = [];
    this.#turnUs = 0;
    this.#nears.endTurn();
    for (const link of links) link.flush();
  };

  #nowUs(): number {
    if (this.#turnUs === 0) {
      this.#turnUs = this.#node.runtime.clock.monotonicUs();
      this.#node.turn.afterReplies(this.#sendWritten);
      this.#tickIn(TICK_BUSY_MS);
    }
    return this.#turnUs;
  }

  #tickIn(delayMs: number): void {
    if (this.#isClosed || this.#tickMs <= delayMs) return;
    this.#timer?.cancel();
    this.#tickMs = delayMs;
    this.#timer = this.#node.runtime.timers.after(delayMs, () => {
      this.#tickMs = Infinity;
      this.#tick(this.#node.runtime.clock.monotonicUs());
      if (this.#spaces.isHolding) this.#tickIn(TICK_HOLDING_MS);
      else this.#tickIn(this.#spaces.isBusy ? TICK_BUSY_MS : TICK_MS);
    });
  }

  #tick(nowUs: number): void {
    this.#spaces.tick(nowUs);
    if (nowUs - this.#tickedUs < TICK_MS * 1000) return;
    this.#tickedUs = nowUs;
    this.#nears.tick(nowUs);
    if (this.#isInformed()) this.#probes.tick(nowUs);
    this.#feeds.tick();
    this.sentinel.tick();
    if (nowUs - this.#tidiedUs < TIDY_US) return;
    this.#tidiedUs = nowUs;
    this.#spaces.tidy(nowUs);
    this.#ownLinks.tidy();
  }

  mapChanged(): void {
    this.#fanOuts.mapChanged();
    this.#spaces.mapChanged();
    this.#proxies.mapChanged();
    this.redirects.mapChanged();
    if (this.#isInformed()) this.#node.blocked.resumeAll('map');
    this.#ownLinks.mapChanged(this.#routing().nodes);
    this.#nears.mapChanged();
    this.#feeds.tick();
    this.sentinel.mapChanged();
    const { cluster } = this.#node;
    if (cluster === undefined || !hasFeature(cluster.featureVersion, 'proxyNamespaces')) return;
    const { tenant = 'default', name = 'default' } = cluster.options.entry ?? {};
    cluster.reportDetails({ namespace: `${tenant}/${name}` });
  }

  drain(done: () => void): void {
    this.#draining ??= this.#beginDraining();
    this.#draining.run(done);
    this.sentinel.beginDraining();
  }

  forget(session: Session): void {
    this.#waitQueues.forget(session);
    this.#ownLinks.forget(session);
    this.#fanOuts.forget(session);
    this.sentinel.forget(session);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#nears.close();
    this.#feeds.close();
    this.#probes.close();
    this.ports.close();
    this.sentinel.close();
    this.#spaces.close();
    this.#waitQueues.close();
    this.#ownLinks.close();
  }
}
