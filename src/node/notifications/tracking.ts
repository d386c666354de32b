/**
 * Invalidations for client-side caching (`CLIENT TRACKING`).
 *
 * In the default mode the node remembers who has read a key until it has invalidated it once
 * (`tracking-table.ts`); in broadcast mode a client registers prefixes instead. Invalidations are
 * RESP3 pushes, or are redirected to another client, which may be a RESP2 subscriber.
 */
import { OtherTables, type Domain, type Engine } from '../../engine/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import { Broadcasts } from './broadcasts.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';
import { latin1, type Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { noteReceivers, RECEIVERS_AT_ONCE, type FanOutHost } from '../exec/stalls.ts';
import { isLongRequest, STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';
import type { Session } from '../connection/session.ts';
import type { ProxyHook } from '../proxy-hook.ts';
import type { NodeSettings } from '../settings.ts';
import {
  pushBrokenRedirect,
  pushInvalidation,
  share,
  takesPushes,
} from './invalidation-messages.ts';
import type { TrackingMode } from './tracking-mode.ts';
import { TrackingTable, type Reader, type TrackingLimits } from './tracking-table.ts';

/** The largest share of the data memory that the tracking table may use. */
const MEMORY_SHARE = 1 / 4;
/** The pause between two steps of `tidy`. */
const TIDY_PAUSE_MS = 1;

export interface TrackingHost extends FanOutHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly engine: Engine;
  readonly settings: Pick<NodeSettings, 'trackingKeysMax' | 'scriptHardMsMax'>;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly proxyHook: Pick<ProxyHook, 'redirects'> | undefined;
  readonly observers: { update(): void };
  readonly atomic: Pick<
    AtomicExecution,
    'isRunning' | 'hasParts' | 'mayWrite' | 'claim' | 'call' | 'messages'
  >;
  readonly databases: { namespaceOf(domain: Domain): Session['namespace'] };
  readonly turn: { afterReplies(callback: () => void): void };
  readonly suspensions: { locks(session: Pick<Session, 'namespace'>): boolean };
}

export class Tracking {
  /** Whether any client tracks. Callers skip all other calls while none does. */
  isUsed = false;
  readonly #node: TrackingHost;
  readonly #modes = new Map<Session, TrackingMode>();
  readonly #readers = new Map<Session, Reader<Session>>();
  readonly #table: TrackingTable<Session>;
  #broadcasters = 0;
  readonly #broadcasts = new Broadcasts(this.#modes, (session, keys) => this.send(session, keys));
  #willFlush = false;
  #isTidying = false;

  constructor(node: TrackingHost) {
    this.#node = node;
    const { engine, settings } = node;
    const limits = (): TrackingLimits => ({
      keysMax: settings.trackingKeysMax,
      bytesMax: engine.memoryBytes * MEMORY_SHARE,
    });
    const memory = new OtherTables(engine);
    this.#table = new TrackingTable(engine.hash, memory, limits, (key, readers) => {
      // `NOLOOP` does not apply: an eviction is not the client's own change.
      this.#notify(readers, key);
    });
  }

  get clients(): number {
    return this.#modes.size;
  }

  get keys(): number {
    return this.#table.keys;
  }

  /** The total number of readers over all keys. */
  get items(): number {
    return this.#table.items;
  }

  /** The memory of the tracking table. */
  get bytes(): number {
    return this.#table.bytes;
  }

  /** The number of distinct broadcast prefixes. No prefix counts as the empty one. */
  get prefixes(): number {
    const named = [...this.#modes.values()]
      .filter(({ broadcast }) => broadcast)
      .flatMap(({ prefixes }) => (prefixes.length === 0 ? [''] : prefixes));
    return new Set(named).size;
  }

  modeOf(session: Session): TrackingMode | undefined {
    return this.#modes.get(session);
  }

  enable(session: Session, mode: TrackingMode): void {
    this.#forget(this.#modes.get(session));
    this.#modes.set(session, mode);
    if (mode.broadcast) this.#broadcasters++;
    else if (!this.#readers.has(session)) this.#readers.set(session, this.#table.join(session));
    this.isUsed = true;
    this.#node.observers.update();
    session.setTracking(mode);
  }

  disable(session: Session): void {
    const mode = this.#modes.get(session);
    if (mode === undefined) return;
    this.#forget(mode);
    this.#modes.delete(session);

    const reader = this.#readers.get(session);
    if (reader !== undefined) this.#table.leave(reader);
    this.#readers.delete(session);
    session.setTracking(undefined);
    this.isUsed = this.#modes.size > 0;
    if (this.#readers.size === 0) this.#table.clear();
    else this.tidy();
    this.#node.observers.update();
  }

  #forget(mode: TrackingMode | undefined): void {
    if (mode?.broadcast) this.#broadcasters--;
  }

  /** To be called after each command while tracking is used. */
  commandDone(session: Session): void {
    if (session.isTracking) this.#table.makeReady();
    this.flushBroadcasts();
    // `CLIENT CACHING` applies to one command, or to a whole transaction.
    const mode = this.#modes.get(session);
    if (mode?.caching === undefined || session.lastCommand.startsWith('client|')) return;
    if (session.transaction === undefined && !session.isBlocked) mode.caching = undefined;
  }

  /** Records the keys that a tracking client's command has read. */
  remember(call: Call, command: Command): void {
    const mode = this.#modes.get(call.session);
    if (mode?.isRemembered === true) mode.isRemembered = false;
    // A long command that was stopped has not recorded its keys, and nobody caches its error.
    else if (!call.failed || !isLongRequest(call))
      for (let key = 0; key !== -1;) key = this.#rememberSome(call, command, key);
  }

  /** Runs the work of a long command, and then does that of `remember` in steps. */
  *rememberAfter(call: Call, command: Command, work: Work, onWorkDone: () => void): Work {
    const { session } = call;
    yield* work;
    onWorkDone();
    // A command that has just blocked must not be suspended.
    if (session.blocked !== undefined && session.blocked.reason !== 'steps') return;
    for (let key = 0; (key = this.#rememberSome(call, command, key)) !== -1;) yield;
    const mode = this.#modes.get(session);
    if (mode !== undefined) mode.isRemembered = true;
  }

  /** Records one step's keys. Returns the next key, or -1 after the last. */
  #rememberSome(call: Call, command: Command, from: number): number {
    const { session, domain, bytes, starts, ends } = call;
    const reader = this.#readers.get(session);
    if (reader === undefined || !command.isTracked || !this.remembers(session)) return -1;
    const keys = command.keysOf(call);
    const { atomic, engine } = this.#node;
    // A transaction or script that may write has settled its memory.
    const mayGrow =
      !(atomic.hasParts && atomic.mayWrite) ||
      engine.allocator.isFreeFor(domain, atomic.claim.reservedBytes + 2 * this.bytes + STEP_BYTES);
    for (let key = from, size = 0; key < keys.count; key++) {
      if (key - from === STEP_ITEMS || size >= STEP_BYTES) return key;
      if (mayGrow) this.#table.makeReady();
      const index = keys.at(key);
      this.#table.add(domain, bytes, starts[index], ends[index], reader);
      size += ends[index] - starts[index];
    }
    return -1;
  }

  /** Whether the client's current reads are tracked. */
  remembers(session: Session): boolean {
    const mode = this.#modes.get(session);
    if (mode === undefined || mode.broadcast) return false;
    return mode.optIn ? mode.caching === true : !mode.optOut || mode.caching !== false;
  }

  /** Records a key that another node has read for the client, if `remembers` allowed it. */
  note(session: Session, domain: Domain, key: Uint8Array): void {
    const reader = this.#readers.get(session);
    if (reader === undefined) return;
    this.#table.makeReady();
    this.#table.add(domain, key, 0, key.length, reader);
  }

  /** Incrementally reclaims dead entries, and evicts keys if a limit was lowered. */
  tidy(): void {
    if (this.#isTidying) return;
    this.#isTidying = this.#table.tidy();
    if (!this.#isTidying) return;
    this.#node.runtime.timers.after(TIDY_PAUSE_MS, () => {
      this.#isTidying = false;
      this.tidy();
    });
  }

  /** Invalidates the key `bytes[start, end)`. Expiry and eviction have no `writer`. */
  invalidate(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    writer: Session | undefined,
  ): void {
    this.invalidateReaders(domain, bytes, start, end, writer);
    if (this.#broadcasters === 0) return;
    this.broadcast(this.#node.databases.namespaceOf(domain), bytes, start, end, writer);
  }

  /** The part of `invalidate` for the default mode. A proxy learns of the two parts separately. */
  invalidateReaders(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    writer?: Session,
  ): void {
    const { atomic, databases } = this.#node;
    const isOfRequest =
      atomic.isRunning && atomic.call?.session.namespace === databases.namespaceOf(domain);
    const countMax = isOfRequest ? RECEIVERS_AT_ONCE : Infinity;
    const readers = this.#table.take(domain, bytes, start, end, countMax);
    if (readers?.length === 0) return;
    if (readers !== undefined) return this.#notify(readers, bytes.slice(start, end), writer);
    const name = latin1(bytes, start, end);
    const send = (): Work => this.#invalidateHeld(domain, Buffer.from(name, 'latin1'), writer);
    atomic.messages.addOnce(`${domain.id}:${name}`, send);
  }

  /** The key has stayed in the table, so that holding it costs the same for any number of readers. */
  *#invalidateHeld(domain: Domain, key: Uint8Array, writer: Session | undefined): Work {
    const readers = this.#table.take(domain, key, 0, key.length) ?? [];
    this.#notify(readers, key, writer);
    // A writer that is not notified may have read the key again after its change.
    const isSkipped = writer && this.#modes.get(writer)?.noLoop && readers.includes(writer);
    const reader = isSkipped ? this.#readers.get(writer) : undefined;
    if (reader !== undefined) this.#table.add(domain, key, 0, key.length, reader);
    yield;
  }

  /** The part of `invalidate` for broadcast mode. */
  broadcast(
    namespace: Session['namespace'],
    bytes: Uint8Array,
    start: number,
    end: number,
    writer?: Session,
  ): void {
    // A suspended request has no `commandDone` in this turn, nor has an expiry.
    if (!this.#willFlush) this.#node.turn.afterReplies(this.#endTurn);
    this.#willFlush = true;
    this.#broadcasts.note(namespace, latin1(bytes, start, end), writer);
    const { atomic } = this.#node;
    if (atomic.isRunning && writer !== undefined && writer.namespace === namespace)
      this.#broadcasts.holdIfLarge(namespace, this.#broadcasters, atomic.messages);
  }

  readonly #endTurn = (): void => {
    this.#willFlush = false;
    this.flushBroadcasts();
  };

  /** To be called when a namespace is unlocked, before another request can lock it. */
  flushBroadcasts(): void {
    if (this.#broadcasts.areWaiting) this.#broadcasts.flush(this.#isLocked, this.#noteBusy);
  }

  readonly #noteBusy = (): void => noteReceivers(this.#node, Infinity);

  readonly #isLocked = (namespace: Session['namespace']): boolean =>
    this.#node.suspensions.locks({ namespace });

  /** Invalidates everything after a flush of these databases of the writer's namespace. */
  invalidateAll(writer: Session, domains: readonly Domain[]): void {
    for (const domain of domains) this.#table.forget(domain);
    this.tidy();
    // Including the writer, even with `NOLOOP`, as in Redis.
    for (const session of this.#modes.keys()) {
      if (session.namespace === writer.namespace) this.send(session, undefined);
    }
  }

  /** Invalidates the whole cache of the selected clients. */
  forgetAll(isMeant: (session: Session) => boolean): void {
    for (const session of this.#modes.keys()) {
      if (isMeant(session)) this.send(session, undefined);
    }
  }

  #notify(readers: readonly Session[], key: Uint8Array, writer?: Session): void {
    const keys = [key];
    if (readers.length > RECEIVERS_AT_ONCE) share(keys);
    noteReceivers(this.#node, readers.length);
    for (const session of readers)
      if (session !== writer || this.#modes.get(session)?.noLoop === false)
        this.send(session, keys);
  }

  /** @param keys undefined: all keys */
  send(session: Session, keys: readonly Uint8Array[] | undefined): void {
    const { redirect } = this.#modes.get(session) ?? {};
    if (redirect === undefined) return;
    const listener = this.#node.sessions.get(redirect);
    if (redirect === 0) {
      if (takesPushes(session)) this.deliver(session, keys);
    } else if (this.canListen(listener, session)) {
      this.deliver(listener, keys);
    } else if (this.#node.proxyHook?.redirects.invalidate(session, redirect, keys) !== true) {
      this.breakRedirect(session);
    }
  }

  /** Whether `listener` may get the invalidations of `session`. It lingers briefly after `QUIT`. */
  canListen(listener: Session | undefined, session: Session): listener is Session {
    if (listener?.origin.isShared !== false || listener.isClosing) return false;
    return listener.namespace?.tenant === session.namespace?.tenant;
  }

  deliver(listener: Session, keys: readonly Uint8Array[] | undefined): void {
    pushInvalidation(listener, keys);
  }

  /** Reports that the client's redirect target is gone. */
  breakRedirect(session: Session): void {
    const mode = this.#modes.get(session);
    if (mode === undefined) return;
    mode.isBroken = true;
    if (session.version === 3) pushBrokenRedirect(session, mode.redirect);
  }
}
