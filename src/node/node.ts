/**
 * A cache node: accepts connections, holds the sessions and executes commands on the engine.
 *
 * A batch is handled in one event loop turn: a client's requests are parsed in place, executed in
 * order, and answered with one send.
 */
import {
  asNodeId,
  isLoopback,
  LoginAttempts,
  REPLICATED_VALUE_BYTES_MAX,
  type NodeId,
  type ScriptLimits,
} from '../model/index.ts';
import { Engine, type Domain } from '../engine/index.ts';
import type { RequestLimits } from '../base/resp/index.ts';
import { OutputBuffer, type Address, type Runtime } from '../base/runtime/index.ts';
import { Admission, Pause, reviewRights } from './admission/index.ts';
import { Cluster, ShardSizes } from './cluster/index.ts';
import {
  AtomicExecution,
  commandOf,
  CommandTable,
  Databases,
  ERRORS,
  LongReads,
  Suspensions,
  Transactions,
  WorkingMemory,
} from './exec/index.ts';
import { Executor } from './executor.ts';
import { COMMANDS } from './commands/index.ts';
import { NODE_RULES, type NodeOptions, type NodeRules } from './config.ts';
import type { Started } from './connection/client-ports.ts';
import {
  BlockedClients,
  ClientMemory,
  ClientPorts,
  Clients,
  IdleClients,
  Outputs,
  Turn,
  type Session,
  RequestTimes,
} from './connection/index.ts';
import type { ProxyHook } from './proxy-hook.ts';
import { HotKeys } from './observability/hot-keys/index.ts';
import { NodeHousekeeping } from './housekeeping.ts';
import { LatencyMonitor, Monitors, SlowLog, Traces } from './observability/index.ts';
import { NodeStats } from './stats/stats.ts';
import type { MakeProxyHook, NodeParts } from './node-parts.ts';
import { WarmRestart } from './persistence/index.ts';
import type { ProcessFacts } from './process-facts.ts';
import type { Ranges } from './replication/index.ts';
import { sameBytes } from './same-bytes.ts';
import { FunctionLibraries, Scripts } from './scripts/index.ts';
import { StandaloneAuth } from './auth/standalone-auth.ts';
import { slotIn } from './slots.ts';
import { NODE_SETTINGS, requestLimits, type NodeSettings } from './settings.ts';
import {
  KeyObservers,
  FillCoordinator,
  PubSub,
  Tracking,
  WaitingClients,
  Watches,
} from './notifications/index.ts';

const DEFAULT_DOMAIN = 0;
/** The output buffer's initial size. */
const OUTPUT_BYTES = 16 * 1024;
/** The buffer keeps up to this much between batches, and shrinks every `OUTPUT_ROUNDS` rounds. */
const OUTPUT_BYTES_KEPT = 32 * 1024 * 1024;
const OUTPUT_ROUNDS = 20;

/** How long clients get at shutdown to read their pending replies. */
const DRAIN_MS = 5000;
const DRAIN_POLL_MS = 10;

export class CacheNode implements NodeParts {
  readonly runtime: Runtime;
  readonly options: NodeOptions;
  readonly rules: NodeRules;
  readonly settings: NodeSettings;
  readonly engine: Engine;
  readonly table: CommandTable;
  /** The current batch's replies. */
  readonly out = new OutputBuffer(OUTPUT_BYTES, OUTPUT_BYTES_KEPT);
  readonly outputs = new Outputs();
  readonly stats = new NodeStats();
  readonly slowLog = new SlowLog();
  readonly latency = new LatencyMonitor(
    () => this.nowMs,
    () => this.settings.latencyThresholdMs,
  );
  readonly tracking: Tracking;
  readonly fills: FillCoordinator;
  readonly waiting: WaitingClients;
  readonly executor: Executor = new Executor(this);
  readonly longReads = new LongReads(this);
  readonly workingMemory = new WorkingMemory(this);
  readonly transactions: Transactions;
  context: AtomicExecution = new AtomicExecution(this);
  readonly suspensions: Suspensions = new Suspensions(this);
  readonly watches = new Watches(this);
  readonly pubSub = new PubSub(this);
  readonly observers = new KeyObservers(this);
  readonly scripts = new Scripts(this);
  readonly functions: FunctionLibraries = new FunctionLibraries(this);
  readonly hotKeys: HotKeys;
  readonly traces = new Traces(this);
  readonly monitors = new Monitors(this);
  readonly requestTimes: RequestTimes;
  /** Undefined for a standalone node. */
  readonly cluster: Cluster | undefined;
  /** Unused in a cluster. */
  readonly standaloneAuth: StandaloneAuth;
  readonly proxyHook: ProxyHook | undefined;
  readonly warmRestart: WarmRestart | undefined;
  readonly sessions = new Map<number, Session>();
  readonly nodeId: NodeId;
  readonly processFacts: () => ProcessFacts;
  readonly startedAtUs: number;
  readonly startedAtWallMs: number;
  /** Memory in use at start-up, before any key was stored. */
  readonly startupBytes: number;
  defaultDomain: Domain;
  readonly databases: Databases;
  requestLimits: RequestLimits;
  readonly clients = new Clients(this);
  readonly clientMemory = new ClientMemory(this);
  /** Keys changed since the start. */
  changes = 0;
  readonly pause = new Pause(this);
  readonly blocked: BlockedClients<Session>;
  readonly admission = new Admission(this);

  readonly turn: Turn;
  readonly #ports: ClientPorts;
  readonly housekeeping = new NodeHousekeeping(this, (rounds) => this.#eachRound(rounds));

  #rounds = 0;
  readonly #idleClients: IdleClients;
  readonly #logins: LoginAttempts;

  /** @param makeProxyHook makes the node a proxy; only in a cluster */
  constructor(
    runtime: Runtime,
    options: NodeOptions,
    processFacts: () => ProcessFacts,
    makeProxyHook?: MakeProxyHook,
  ) {
    this.runtime = runtime;
    this.options = options;
    const commands = COMMANDS.map((spec) => commandOf(spec, this));
    this.table = new CommandTable(commands, options.renamedCommands);
    this.standaloneAuth = new StandaloneAuth(this);
    this.rules = { ...NODE_RULES, ...options.rules };
    this.settings = { ...NODE_SETTINGS, ...options.settings };
    this.requestLimits = requestLimits(this.settings);
    this.processFacts = processFacts;
    this.startedAtUs = runtime.clock.monotonicUs();
    this.blocked = new BlockedClients(runtime);
    this.#idleClients = new IdleClients(this);
    this.#logins = new LoginAttempts(runtime);
    this.requestTimes = new RequestTimes(runtime.clock);
    this.context.nowMs = Math.floor(runtime.clock.wallUs() / 1000);
    const sizes = options.cluster === undefined ? undefined : new ShardSizes(runtime.timers);
    this.engine = new Engine({
      host: this,
      ...(sizes === undefined ? {} : { records: sizes }),
      memoryBytes: this.settings.memoryBytes,
      random: runtime.random,
      pages: runtime.pages,
      isOwn: (domain, octets, start, length) =>
        this.cluster?.replication.mayEvict(domain, octets, start, start + length) ?? true,
      onRemoval: (domain, octets, start, length, reason) => {
        this.housekeeping.removed(reason);
        if (reason === 'evicted') this.stats.evicted++;
        this.cluster?.replication.removed(domain, octets, start, length);
        if (this.waiting.isUsed) {
          this.waiting.changed(domain, octets, start, start + length, 0);
        }
        if (this.observers.isUsed) {
          this.observers.removed(domain, octets, start, start + length, reason);
        }
      },
      onFieldsExpired: (domain, ref) => this.#fieldsExpired(domain, ref),
      onHugeEdit: () => {
        this.turn.checkNext();
        this.atomic.checkNext();
        this.cluster?.atomicContinues(runtime.clock.monotonicUs(), this.settings.scriptHardMsMax);
      },
    });
    this.transactions = new Transactions(options.cluster !== undefined);
    this.engine.collections.store.journal.isOn = options.cluster !== undefined;
    Object.assign(this.engine.collections.store.limits, options.collectionLimits);
    this.startedAtWallMs = this.nowMs;
    this.startupBytes = this.engine.usedBytes;
    this.tracking = new Tracking(this);
    this.hotKeys = new HotKeys(this);
    this.defaultDomain = this.engine.addDomain(DEFAULT_DOMAIN, this.settings.policy);
    this.databases = new Databases(this);
    this.turn = new Turn(this.engine, this.defaultDomain, runtime);
    this.fills = new FillCoordinator(runtime, this.turn, this.engine.hash, this.sessions);
    this.waiting = new WaitingClients(this);
    if (options.cluster !== undefined && sizes !== undefined) {
      sizes.watch(this.engine.arena);
      this.cluster = new Cluster(this, options.cluster, sizes);
    }
    this.nodeId =
      this.cluster?.self ??
      asNodeId(options.nodeId ?? Buffer.from(runtime.random.bytes(20)).toString('hex'));
    this.#ports = new ClientPorts(runtime, options, (connection) =>
      this.clients.accept(connection, { isToReplica: false }),
    );
    this.proxyHook = makeProxyHook?.(this);
    this.warmRestart = options.warmRestart && new WarmRestart(this, options.warmRestart);
    this.settingsChanged();
  }

  /** Starts listening. */
  start(done: Started): void {
    this.#ports.open((error, address) => {
      if (error !== undefined) {
        done(error, address);
        return;
      }
      this.housekeeping.start();
      if (this.cluster === undefined) {
        this.warnIfOpen('CACHECTL_SECRET');
        done(undefined, address);
      } else {
        this.cluster.start(this.#ports, done);
      }
    });
  }

  /** Notifies the cluster, stops listening, flushes replies and closes all connections. */
  stop(done: () => void): void {
    if (this.cluster === undefined) this.suspensions.stop(() => this.#close(done));
    else this.cluster.stop(() => this.#close(done));
  }

  #close(done: () => void): void {
    this.housekeeping.stop();
    for (const session of this.sessions.values()) {
      // A long read is still answered.
      if (session.blocked?.reason === 'steps') session.closeAfterReply();
      else session.close();
    }
    let isListening = true;
    this.#ports.close(() => (isListening = false));
    const { clock, timers } = this.runtime;
    const deadlineUs = clock.monotonicUs() + DRAIN_MS * 1000;
    const poll = (): void => {
      if (this.sessions.size === 0 && !isListening) {
        this.scripts.flush();
        done();
        return;
      }
      if (clock.monotonicUs() >= deadlineUs) {
        for (const session of this.sessions.values()) session.destroy();
      }
      timers.after(DRAIN_POLL_MS, poll);
    };
    poll();
  }

  /** The listening address, with the actual port if 0 was requested. */
  get address(): { readonly host: string; readonly port: number } {
    return this.#ports.address;
  }

  /** The TLS address, if there is one. */
  get tlsAddress(): Address | undefined {
    return this.#ports.tlsAddress;
  }

  /** To be called after a change to `settings`. */
  settingsChanged(): void {
    const { settings } = this;
    this.housekeeping.wake();
    if (this.cluster !== undefined) {
      settings.valueBytesMax = Math.min(settings.valueBytesMax, REPLICATED_VALUE_BYTES_MAX);
    }
    settings.clientsMax = Math.min(settings.clientsMax, this.options.connectionsMax ?? Infinity);
    this.requestLimits = requestLimits(settings);
    for (const { reader } of this.sessions.values()) reader.request.setLimits(this.requestLimits);
    this.slowLog.shorten(settings.slowlogLength);
    this.observers.update();
    this.hotKeys.settingsChanged();
    this.clientMemory.checkInput();
    this.clientMemory.checkUnread();
    this.updateTiming();
    if (this.engine.memoryBytes !== settings.memoryBytes) {
      this.engine.setMemoryBytes(settings.memoryBytes);
    }
    this.tracking.tidy();
    if (this.cluster !== undefined) return;
    for (const domain of this.databases.default.values()) {
      this.engine.setPolicy(domain, settings.policy);
    }
  }

  /** Recomputes whether every call must be timed. */
  updateTiming(): void {
    this.executor.updateTiming();
  }

  /** Assigns a new client to its tenant. Returns an error if it is rejected. */
  admit(session: Session): string | undefined {
    return (this.cluster?.auth ?? this.standaloneAuth).opened(session);
  }

  /** Releases all state held for a disconnected client. */
  forget(session: Session): void {
    if (this.suspensions.isUsed && this.suspensions.keeps(session)) return;
    this.tracking.disable(session);
    this.pubSub.leave(session);
    this.traces.forget(session);
    this.fills.forget(session);
    this.monitors.remove(session);
    session.endTransaction();
    this.cluster?.closed(session);
    this.proxyHook?.forget(session);
    this.longReads.forget(session);
  }

  rightsChanged(session: Session): void {
    if (this.rules.reviewsRights()) reviewRights(this, session);
  }

  /** Reads the clock, once for all requests of a batch and all batches of a turn. */
  beginBatch(): void {
    this.housekeeping.wake();
    this.turn.beginBatch();
    const isSameTurn = this.turn.hasReplies;
    if (isSameTurn && this.cluster === undefined) return;
    const wallUs = this.runtime.clock.wallUs();
    if (this.cluster !== undefined) this.cluster.beginBatch(wallUs);
    if (isSameTurn) return;
    this.context.nowMs = Math.floor(wallUs / 1000);
  }

  get atomic(): AtomicExecution {
    return this.context;
  }

  get nowMs(): number {
    return this.context.nowMs;
  }

  get requestSettings(): NodeSettings {
    return this.context.settings ?? this.settings;
  }

  get scriptLimits(): ScriptLimits | undefined {
    return this.atomic.call?.session.namespace?.tenant.record;
  }

  countError(text: string): void {
    this.stats.countError(text);
  }

  /** Whether a connection has to authenticate before it may do anything. */
  needsSecret(): boolean {
    return (this.cluster?.auth ?? this.standaloneAuth).needsSecret();
  }

  isOpenToAll(): boolean {
    return !this.needsSecret() && this.cluster?.hasTenants !== false;
  }

  /**
   * Logs a warning if the node is reachable from the network without a secret.
   *
   * @param remedy the setting to suggest
   */
  warnIfOpen(remedy: string): void {
    const { alsoListens = [], isProtected } = this.options;
    const host = [this.address, ...alsoListens].find((at) => !isLoopback(at.host))?.host;
    if (this.needsSecret() || isProtected === true || host === undefined) return;
    const message = `no secret is set: anyone who can reach this node on ${host} can read and write all keys`;
    this.runtime.log.write('warn', message, { remedy: `set ${remedy}, or listen on 127.0.0.1` });
  }

  /**
   * Logs a connection in to a tenant if the secret is right.
   *
   * @param answer called once, possibly synchronously, with the error if there is one
   */
  authenticate(
    session: Session,
    user: string,
    secret: Uint8Array,
    answer: (problem: string | undefined) => void,
  ): void {
    const done = (problem: string | undefined): void => {
      const isRight = problem === undefined;
      if (!isRight && problem !== ERRORS.wrongPass) {
        answer(problem);
        return;
      }
      this.#logins.tried(session.connection.remote.host, user, isRight, () => answer(problem));
    };
    if (this.cluster === undefined) done(this.standaloneAuth.authenticate(session, user, secret));
    else this.cluster.auth.authenticate(session, user, secret, done);
  }

  /** Whether this is the node's own secret. If none is set, any secret matches. */
  isSecret(given: Uint8Array): boolean {
    const { secret } = this.settings;
    return secret === '' || sameBytes(given, Buffer.from(secret));
  }

  /**
   * Reports that a command changed the value or TTL of the key in `bytes[start, end)`, or deleted
   * it.
   *
   * @param slot the key's slot; used only in a cluster
   * @param ref the key's record; 0 if it was deleted
   * @param ranges the modified parts of a long string; absent if anything may have changed
   */
  keyChanged(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
    ref: number,
    writer: Session | undefined,
    ranges?: Ranges,
  ): void {
    this.changes++;
    if (this.cluster !== undefined) {
      this.cluster.changed(domain, bytes, start, end, slot, ref, writer, ranges);
      this.engine.collections.store.journal.out.clear();
    }
    this.fills.changed(domain, bytes, start, end);
    if (this.waiting.isUsed) this.waiting.changed(domain, bytes, start, end, ref);
    if (this.observers.isUsed) {
      this.observers.changed(domain, bytes, start, end, ref, writer, this.atomic.call);
    }
  }

  /** Called after fields of a hash have expired. */
  #fieldsExpired(domain: Domain, ref: number): void {
    const { arena } = this.engine;
    const start = arena.keyStart(ref);
    const key = arena.octets(ref).slice(start, start + arena.keyLength(ref));
    const slot = this.cluster === undefined ? 0 : slotIn(domain, key, 0, key.length);
    this.keyChanged(domain, key, 0, key.length, slot, ref, undefined);
    if (this.observers.isUsed) this.observers.fieldsExpired(domain, key);
  }

  /** Called when a key has changed in a shard whose primary is another node. */
  keyInvalidated(domain: Domain, bytes: Uint8Array, start: number, end: number): void {
    if (this.observers.isUsed) this.observers.changed(domain, bytes, start, end, 0);
  }

  /** Serves the blocked clients whose keys have changed outside a request. */
  /** Returns how many milliseconds the next round may be put off on an idle node. */
  #eachRound(rounds: number): number {
    this.stats.sample(this.runtime.clock.monotonicUs(), this.sessions.size, this.engine.usedBytes);
    const { out } = this;
    this.#rounds = (this.#rounds + rounds) % OUTPUT_ROUNDS;
    if (this.#rounds < rounds && out.bytes.length > 16 * OUTPUT_BYTES) out.release();
    this.pause.tick();
    if (this.observers.isUsed) this.observers.update();
    const isAnyClientDue = this.#idleClients.tick();
    this.fills.leases.sweep(this.fills.nowMs);
    if (this.waiting.isUsed) this.waiting.tick();
    // An expiry or eviction can unblock a client too.
    if (this.waiting.hasReady) this.waiting.serve();
    this.hotKeys.tick(rounds);
    this.cluster?.tick();
    if (isAnyClientDue || this.pause.isOn) return 0;
    if (this.cluster === undefined) return Infinity;
    return this.tracking.isUsed ? 0 : this.cluster.tickDueMs();
  }
}
