/** Routes requests to the primaries of a server or cluster, over one link for each node. */
import {
  BACKGROUND_LIBRARY,
  CachectlError,
  formatAddress,
  SLOT_COUNT,
} from '../../../model/index.ts';
import { encodeRequest, ReplyError, type Reply } from '../../../base/resp/index.ts';
import type { Address, ClientRuntime } from '../../../base/runtime/index.ts';
import { readMoved, Topology } from '../../../sdk/nodes/topology.ts';
import type { DatabaseMap } from '../selection.ts';
import { indexesBelow, type Batch } from './batch.ts';
import { CONNECTION_BYTES } from './headroom.ts';
import { infoOf, modeOf, type Info } from './info.ts';
import { itemsOf, ServerLink, LOST, type Request } from './link.ts';
import { Login } from './login.ts';
import type { Pace } from './pace.ts';
import { ReadBudget } from './read-budget.ts';
import { errorOf, isFatal, isOutage, isOverRate, isTransient, Retry } from './retry.ts';
import { SameServer } from './same-server.ts';
import { Sentinel } from './sentinel.ts';
import { SharedLink } from './shared-link.ts';
import { SlotChanges } from './slot-changes.ts';
import { confirmedSlots } from './slot-map.ts';

export interface Endpoint {
  readonly role: 'source' | 'target';
  readonly runtime: ClientRuntime;
  readonly seeds: readonly Address[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** If a seed is a Sentinel: the name of the primary, and the Sentinel's own password. */
  readonly sentinelPrimary?: string | undefined;
  readonly sentinelPassword?: string | undefined;
  /** Whether to read and write more than fits the server's free memory. */
  readonly allowsEviction?: boolean;
  /** Whether it is cachectl, whose connections use only the rate quota that the application leaves. */
  readonly yields?: boolean;
  /** Limits the requests on keys. Default: no limit. */
  readonly pace?: Pace | undefined;
  /** How to supply credentials, for the error when they are refused. */
  readonly loginHint?: string;
  /** What else to check if the first connection fails. */
  readonly connectHint?: string | undefined;
  /** How long a node may be silent or unreachable. */
  readonly timeoutMs: number;
  /** For a target: its number for each database of the source. Requests and `readInfos` use the source's. */
  readonly databases?: DatabaseMap | undefined;
}

interface RunOptions {
  /** Whether the caller retries after a lost connection. */
  readonly returnsLost?: boolean;
  /** Gets an element for each request, which is the same for those that were last sent together. */
  readonly pipelines?: unknown[];
}

/** A cluster or a Sentinel gets this many timeouts to fail over. Redis Cluster needs about 20 s by default. */
const FAILOVER_TIMEOUTS = 3;
const SLOTS = ['CLUSTER', 'SLOTS'];
const NOT_SERVED = new ReplyError('CLUSTERDOWN Hash slot not served');
/** A proxy reports a node's refusal of a queued command only at `EXEC`. */
const DISCARDED = /^EXECABORT Transaction discarded because of: /;
const DEMOTED = new ReplyError('MASTERDOWN the primary has become a replica');

export class Server implements Disposable {
  readonly endpoint: Endpoint;
  /** For messages, such as `the source 10.0.0.5:6379`. */
  readonly name: string;
  readonly changes = new SlotChanges();
  readonly budget: ReadBudget;
  /** `INFO` of the first node that answered. */
  info: Info = new Map();
  /** How far its clock is ahead of this machine's; NaN if it does not report its time. */
  clockOffsetMs = NaN;
  isCluster = false;
  /** Whether reads update the access times of keys, because the server refuses `CLIENT NO-TOUCH`. */
  touchesKeys = false;
  /** Set while no Sentinel confirms which server is the primary. */
  sentinelFailure: ReplyError | undefined;
  #sentinel: Sentinel | undefined;
  readonly #topology = new Topology();
  /** Each resolves to the error, if the login fails. */
  readonly #links = new Map<string, Promise<SharedLink | ReplyError>>();
  /** By address. */
  readonly #servers = new Map<string, SameServer>();
  readonly #login: Login;
  readonly #open = new Set<ServerLink>();
  #refreshing: Promise<void> | undefined;
  #isClosed = false;
  /** Whether the server has refused the mark of a connection that yields. */
  #isUnmarked = false;

  private constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
    this.budget = new ReadBudget(endpoint.role, endpoint.allowsEviction);
    this.#login = new Login(endpoint.username, endpoint.password);
    this.name = `the ${endpoint.role} ${formatAddress(endpoint.seeds[0])}`;
  }

  /** Fails at once if no seed answers. */
  static async connect(endpoint: Endpoint): Promise<Server> {
    const server = new Server(endpoint);
    try {
      await server.#discover();
      return server;
    } catch (error) {
      server[Symbol.dispose]();
      throw error;
    }
  }

  get primaries(): readonly Address[] {
    return this.#topology.nodes;
  }

  get isCachectl(): boolean {
    return this.info.get('server_name') === 'cachectl';
  }

  /** Whether another node can take the place of a primary. */
  get failsOver(): boolean {
    return this.isCluster || this.#sentinel !== undefined;
  }

  /** Warns if nothing keeps a transfer from using the application's quota. */
  warnUnlessYielding(warnings: Set<string>): void {
    if (!this.#isUnmarked || !this.isCachectl || this.endpoint.pace !== undefined) return;
    warnings.add(
      `${this.name} refuses CLIENT SETINFO, so the transfer can use up the tenant's rate quotas. Allow that command, or pass --rate`,
    );
  }

  owns(node: Address, slot: number): boolean {
    return isSame(this.ownerOf(slot), node);
  }

  ownerOf(slot: number): Address | undefined {
    return this.#topology.ownerOf(slot);
  }

  /** The node that a `MOVED` or `ASK` error names. */
  redirectOf(reply: Reply): Address | undefined {
    if (reply === NOT_SERVED || !(reply instanceof ReplyError)) return undefined;
    const moved = new ReplyError(reply.text.replace(/^ASK /, 'MOVED '));
    const node = readMoved(moved, this.endpoint.seeds[0])?.node;
    return node && (this.primaries.find((known) => isSame(known, node)) ?? node);
  }

  /** Marks all slots of a node as changed. */
  distrust(node: Address): void {
    this.changes.noteAll((slot) => this.owns(node, slot));
  }

  retry(): Retry {
    const { runtime, timeoutMs } = this.endpoint;
    return new Retry(runtime, this.name, timeoutMs * (this.failsOver ? FAILOVER_TIMEOUTS : 1));
  }

  errorOf(reply: ReplyError): CachectlError {
    return errorOf(this.name, reply);
  }

  /** Runs a batch. Errors that concern a single key are returned as replies; others are thrown. */
  async run(batch: Batch, { returnsLost = false, pipelines }: RunOptions = {}): Promise<Reply[]> {
    const replies = new Array<Reply>(batch.count);
    for (let index = 0; index < replies.length; index++) replies[index] = NOT_SERVED;
    const retry = this.retry();
    for (let open = indexesBelow(batch.count); ;) {
      const sending = [...this.#route(batch, open, replies)].map(([node, indexes]) =>
        this.#send(node, batch, indexes, replies, pipelines),
      );
      await Promise.all(sending);
      const failed: number[] = [];
      let error: ReplyError | undefined;
      for (const index of open) {
        let reply = replies[index];
        if (!(reply instanceof ReplyError)) continue;
        if (reply.code === 'READONLY' && this.#sentinel !== undefined) reply = DEMOTED;
        if (isFatal(reply)) throw this.errorOf(reply);
        if (!isTransient(reply) || (returnsLost && reply.code === LOST)) continue;
        failed.push(index);
        if (error === undefined || !isOverRate(reply)) error = reply;
        // Behind a proxy the failed node is unknown, so mark the key's slot.
        if (isOutage(reply) && reply.code !== LOST) this.changes.note(batch.slotAt(index));
      }
      if (error === undefined) return replies;
      if (!this.isCluster && isOutage(error)) this.changes.noteAll();
      if (failed.length < open.length) retry.progressed();
      await retry.after(error);
      // A quota says nothing about the slot map, and reading that would use up bandwidth.
      if (!isOverRate(error)) await this.refresh();
      open = failed;
    }
  }

  /** Sends a batch to one node, without any retry or redirect. */
  async runOnce(node: Address, batch: Batch): Promise<Reply[]> {
    const replies = Array.from({ length: batch.count }, (): Reply => NOT_SERVED);
    if (batch.count > 0) await this.#send(node, batch, indexesBelow(batch.count), replies);
    return replies;
  }

  /**
   * Like `run`, for requests on one key that must not be reordered: `run` repeats a refused request after
   * later ones have succeeded. They are sent as a transaction, which is refused as a whole.
   */
  async runInOrder(batch: Batch): Promise<Reply[]> {
    const send = (link: ServerLink): Promise<Reply[]> => {
      encodeRequest(link.out, ['MULTI']);
      batch.copyTo(link.out, 0, batch.count);
      encodeRequest(link.out, ['EXEC']);
      return link.exchange(batch.count + 2);
    };
    for (const retry = this.retry(); ;) {
      await this.endpoint.pace?.take(batch.count);
      const node = this.ownerOf(batch.slotAt(0));
      const sent = node === undefined ? NOT_SERVED : await this.#use(node, batch.database, send);
      const replies = sent instanceof ReplyError ? [sent] : sent;
      const first = replies.find((reply) => reply instanceof ReplyError);
      if (first === undefined) return [...itemsOf(replies.at(-1))];
      const error = new ReplyError(first.text.replace(DISCARDED, ''));
      if (isFatal(error)) throw this.errorOf(error);
      if (!isTransient(error) || ['ASK', 'GUARD'].includes(error.code)) return [error];
      await retry.after(error);
      if (!isOverRate(error)) await this.refresh();
    }
  }

  /**
   * Sends one request to one node. Retries transient errors, unless the connection is lost, or the node
   * is not a primary.
   *
   * @param database undefined: the request does not depend on it
   */
  async ask(node: Address, database: number | undefined, request: Request): Promise<Reply> {
    for (const retry = this.retry(); ;) {
      const reply = await this.#askOnce(node, database, request);
      if (!(reply instanceof ReplyError) || reply.code === LOST || !isTransient(reply))
        return reply;
      await retry.after(reply);
      if (this.primaries.length === 0 || isOverRate(reply)) continue;
      await this.refresh();
      if (!this.primaries.some((it) => isSame(it, node))) return reply;
    }
  }

  /** The reply of each primary, by its address. */
  async askAll(...request: Request): Promise<Map<string, Reply>> {
    for (const retry = this.retry(); ; await this.refresh()) {
      const nodes = [...this.primaries];
      const replies = await Promise.all(nodes.map((node) => this.ask(node, undefined, request)));
      const lost = replies.find((reply) => reply instanceof ReplyError && isTransient(reply));
      if (lost instanceof ReplyError) await retry.after(lost);
      else return new Map(nodes.map((node, at) => [formatAddress(node), replies[at]]));
    }
  }

  /** Fails if the commands of a transfer, and this many more connections, could make the server evict keys. */
  requireHeadroom(connections: number): void {
    if (this.budget.headroomBytes >= connections * CONNECTION_BYTES) return;
    const message = `nothing was changed, because ${this.name} is so full that a copy would make it evict keys`;
    throw new CachectlError('ERR_CACHECTL_SERVER', message, {
      hint: 'Raise its maxmemory by 1 MB or more, or pass --allow-eviction.',
    });
  }

  /** Fails if the server does not have this database. */
  async select(database: number): Promise<void> {
    await this.ask(this.primaries[0], database, ['PING']);
  }

  /** Finds broken connections, keeps the others from idling out, and updates the slot map. */
  async probe(): Promise<void> {
    const links = await Promise.allSettled(this.#links.values());
    const ping = (link: SharedLink) =>
      link.use(
        undefined,
        (it) => it.ask('PING'),
        (error) => error,
      );
    await Promise.all(
      links.map(async (it) => 'value' in it && it.value instanceof SharedLink && ping(it.value)),
    );
    await this.refresh();
  }

  /**
   * Updates the slot map, if any node answers.
   *
   * @param node the one to ask first
   */
  refresh(node?: Address): Promise<void> {
    if (node !== undefined && this.isCluster) return this.#readSlots(node);
    return (this.#refreshing ??= this.#readSlots().finally(() => (this.#refreshing = undefined)));
  }

  /** Opens a dedicated connection. Returns a retryable error, and throws others. */
  dial(node: Address): Promise<ServerLink | ReplyError> {
    const name = formatAddress(node);
    const same = this.#servers.get(name) ?? new SameServer();
    this.#servers.set(name, same);
    return same.dial(() => this.#logIn(node));
  }

  async #logIn(node: Address): Promise<ServerLink | ReplyError> {
    if (this.#isClosed) throw new CachectlError('ERR_CACHECTL_CLOSED', `${this.name} is closed`);
    const { runtime, timeoutMs, loginHint } = this.endpoint;
    const link = new ServerLink(runtime, node, timeoutMs);
    for (const old of this.#open) if (old.failure !== undefined) this.#open.delete(old);
    this.#open.add(link);
    const reply = await this.#login.run(link);
    if (reply === undefined) return link;
    link.close();
    this.#open.delete(link);
    if (isTransient(reply)) return reply;
    const hint = loginHint === undefined ? {} : { hint: loginHint };
    throw new CachectlError('ERR_CACHECTL_AUTH', `${this.name}: ${reply.text}`, hint);
  }

  /** Closes its connections, which must be idle. Later requests connect again. */
  release(): void {
    for (const link of this.#open) link.close();
    this.#open.clear();
    this.#links.clear();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#sentinel?.[Symbol.dispose]();
    for (const link of this.#open) link.close();
  }

  async #discover(): Promise<void> {
    let failure = NOT_SERVED;
    for (const seed of this.endpoint.seeds) {
      const reply = await this.#infoOf(seed);
      if (reply instanceof ReplyError) {
        failure = reply;
        continue;
      }
      this.info = infoOf(reply);
      const nowUs = this.endpoint.runtime.clock.wallUs();
      this.clockOffsetMs = (Number(this.info.get('server_time_usec')) - nowUs) / 1000;
      this.isCluster = modeOf(this.info) === 'cluster';
      if (!this.isCluster) {
        if (this.#sentinel === undefined) this.#topology.setAlone(seed);
        return;
      }
      const slots = await this.#slotsFrom(() => this.ask(seed, undefined, SLOTS));
      if (this.#topology.setSlots(slots, seed) !== undefined) return;
      if (slots instanceof ReplyError) failure = slots;
    }
    const error = this.errorOf(failure);
    const { connectHint } = this.endpoint;
    if (failure.code !== LOST || connectHint === undefined) throw error;
    throw new CachectlError(error.code, error.message, { hint: `${error.hint} ${connectHint}` });
  }

  /** `INFO` of a seed, or of its primary if it is a Sentinel. */
  async #infoOf(seed: Address): Promise<Reply> {
    const [asked] = await Promise.allSettled([this.ask(seed, undefined, ['INFO'])]);
    const isServer = asked.status === 'fulfilled' && modeOf(infoOf(asked.value)) !== 'sentinel';
    if (isServer) return asked.value;
    // The login is meant for the primary, so a Sentinel may have refused it.
    this.#sentinel = await Sentinel.open(this.endpoint, seed);
    if (this.#sentinel === undefined) {
      if (asked.status === 'rejected') throw asked.reason;
      return new ReplyError('NOAUTH it is a Sentinel, and refuses --sentinel-password');
    }
    this.release();
    await this.refresh();
    return this.sentinelFailure ?? this.ask(this.primaries[0], undefined, ['INFO']);
  }

  async #follow(sentinel: Sentinel): Promise<void> {
    const primary = await sentinel.primary();
    this.sentinelFailure = primary instanceof ReplyError ? primary : undefined;
    if (primary instanceof ReplyError || isSame(primary, this.primaries.at(0))) return;
    this.#topology.setAlone(primary);
    this.changes.noteAll();
  }

  async #readSlots(preferred?: Address): Promise<void> {
    if (this.#sentinel !== undefined && !this.#isClosed) await this.#follow(this.#sentinel);
    if (!this.isCluster) return;
    const topology = this.#topology;
    const nodes = [...this.primaries, ...this.endpoint.seeds];
    // A random start, because a node that is cut off keeps answering with its old map.
    const first = this.endpoint.runtime.random.uint32() % this.primaries.length;
    const start = preferred === undefined ? [] : [preferred];
    for (const node of [...start, ...nodes.slice(first), ...nodes.slice(0, first)]) {
      const reply = await this.#slotsFrom(() => this.#askOnce(node, undefined, SLOTS));
      const before = Array.from({ length: SLOT_COUNT }, (_, slot) => topology.ownerOf(slot));
      const hasChanged = topology.setSlots(reply, node);
      if (hasChanged === undefined) continue;
      if (hasChanged) this.changes.noteAll((slot) => !isSame(before[slot], this.ownerOf(slot)));
      return;
    }
  }

  #slotsFrom(ask: () => Promise<Reply>): Promise<Reply> {
    return this.isCachectl ? confirmedSlots(ask) : ask();
  }

  #askOnce(node: Address, database: number | undefined, request: Request): Promise<Reply> {
    return this.#use(node, database, (link) => link.ask(...request));
  }

  /** Calls `send` with the node's link in this database. Returns a retryable error. */
  async #use<T>(
    node: Address,
    database: number | undefined,
    send: (link: ServerLink) => Promise<T>,
  ): Promise<T | ReplyError> {
    const link = await this.#link(node);
    if (link instanceof ReplyError) return link;
    const own =
      database === undefined ? undefined : (this.endpoint.databases?.get(database) ?? database);
    return link.use<T | ReplyError>(own, send, (error) => {
      if (isTransient(error)) return error;
      const message = `${this.name} refuses database ${own}: ${error.text}`;
      const hint =
        'Raise its setting `databases`, or use --map-db. A Redis Cluster has only database 0.';
      throw new CachectlError('ERR_CACHECTL_SERVER', message, { hint });
    });
  }

  #link(node: Address): Promise<SharedLink | ReplyError> {
    const name = formatAddress(node);
    const known = this.#links.get(name);
    if (known !== undefined) return known;
    const dialing = this.#dialUntouching(node).then((link) => {
      if (link instanceof ReplyError) {
        this.#links.delete(name);
        return link;
      }
      link.onLost = () => {
        this.#links.delete(name);
        this.#open.delete(link);
        this.distrust(node);
      };
      return new SharedLink(link);
    });
    this.#links.set(name, dialing);
    return dialing;
  }

  /** A connection whose reads do not affect the eviction order, if the server supports that. */
  async #dialUntouching(node: Address): Promise<ServerLink | ReplyError> {
    const link = await this.dial(node);
    if (link instanceof ReplyError) return link;
    if (this.endpoint.yields === true) {
      const marked = await link.ask('CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY);
      if (marked instanceof ReplyError && !isTransient(marked)) this.#isUnmarked = true;
    }
    const reply = await link.ask('CLIENT', 'NO-TOUCH', 'ON');
    this.touchesKeys = reply instanceof ReplyError;
    if (!(reply instanceof ReplyError) || !isTransient(reply)) return link;
    link.close();
    this.#open.delete(link);
    return reply;
  }

  /** Groups requests by the node to send them to. */
  #route(batch: Batch, indexes: number[], replies: readonly Reply[]): Map<Address, number[]> {
    if (!this.isCluster) return new Map([[this.primaries[0], indexes]]);
    const groups = new Map<Address, number[]>();
    for (const index of indexes) {
      const node = this.redirectOf(replies[index]) ?? this.ownerOf(batch.slotAt(index));
      if (node === undefined) continue;
      const group = groups.get(node);
      if (group === undefined) groups.set(node, [index]);
      else group.push(index);
    }
    return groups;
  }

  async #send(
    node: Address,
    batch: Batch,
    indexes: readonly number[],
    replies: Reply[],
    pipelines?: unknown[],
  ): Promise<void> {
    const { pace } = this.endpoint;
    const burst = pace?.burst ?? indexes.length;
    for (let at = 0; at < indexes.length; at += burst) {
      const part = burst >= indexes.length ? indexes : indexes.slice(at, at + burst);
      if (pace !== undefined) await pace.take(part.length);
      if (pipelines !== undefined) for (const index of part) pipelines[index] = part;
      const error = await this.#use(node, batch.database, (link) =>
        this.#exchange(link, batch, part, replies),
      );
      if (!(error instanceof ReplyError)) continue;
      for (const index of indexes.slice(at)) replies[index] = error;
      return;
    }
  }

  async #exchange(
    link: ServerLink,
    batch: Batch,
    indexes: readonly number[],
    replies: Reply[],
  ): Promise<void> {
    if (!this.isCluster && indexes.length === batch.count) {
      batch.copyTo(link.out, 0, batch.count);
      const received = batch.count === 0 ? [] : await link.exchange(batch.count);
      for (const index of indexes) replies[index] = received[index];
      return;
    }
    link.out.reserve(Math.ceil((batch.out.length * indexes.length) / batch.count));
    /** The request of each reply; -1 for `ASKING`. */
    const order: number[] = [];
    for (const index of indexes) {
      const last = replies[index];
      if (last !== NOT_SERVED && last instanceof ReplyError && last.code === 'ASK') {
        encodeRequest(link.out, ['ASKING']);
        order.push(-1);
      }
      batch.copyTo(link.out, index);
      order.push(index);
    }
    const received = await link.exchange(order.length);
    for (let at = 0; at < order.length; at++) if (order[at] >= 0) replies[order[at]] = received[at];
  }
}

function isSame(one: Address | undefined, other: Address | undefined): boolean {
  return one?.port === other?.port && one?.host === other?.host;
}
