/**
 * Clients blocked on keys, by `BLPOP` and similar commands.
 *
 * Right after a command changes such a key, its clients are served, oldest first, before any other
 * command can take the element. Their commands run then, and their replies are sent at the end of
 * the turn. A client that gets nothing keeps its place. Very many clients are served in slices, and
 * their namespace is locked meanwhile. A command that takes long continues like any other.
 *
 * A timeout that falls within a lock takes effect once that has ended and the ready keys are served,
 * as in Redis. Otherwise a loop of `XREAD BLOCK … $` would miss the entries that the lock's holder adds.
 *
 * If a key's shard moves to another node, its blocked clients are redirected there.
 *
 * A client with very many or long keys has them in `awaited-keys.ts`. It joins a key's queue,
 * at the place of its arrival, only when that key changes, and leaves it after its next attempt.
 * After very many changes at once, a stream reader loses its place, and its request runs again.
 */
import type { Collection, Domain, Engine } from '../../engine/index.ts';
import { writeError } from '../../base/resp/index.ts';
import { invariant, OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { WAYS, type Way } from '../exec/ways.ts';
import { announceStall, type LongStallHost } from '../exec/stalls.ts';
import { latin1, type Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { ERRORS } from '../exec/errors.ts';
import type { RequestArguments } from '../request/request.ts';
import { restoreRequest, saveRequest } from '../exec/saved-request.ts';
import { WrongTypeError } from '../exec/wrong-type.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';
import { SHARD_ROLE, type Routing } from '../routing/routing.ts';
import { AwaitedKeys, type Marks } from './awaited-keys.ts';
import { countBlockingKeys } from './blocking-keys.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';
import type { Suspensions } from '../exec/suspensions.ts';
import {
  andThen,
  atOnce,
  isLongRequest,
  ITEMS_AT_ONCE,
  STEP_BYTES,
  STEP_ITEMS,
  type Rest,
  type Work,
} from '../exec/work.ts';

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';
/** Serving yields after this many attempts or a step's bytes, and continues under the lock after this long. */
const ATTEMPTS_A_STEP = 8;
const SLICE_US = 2000;
/** A client with very many keys joins at most this many queues before it is next considered. */
const JOINS_MAX = 256;
/** The memory overhead of a key in a queue, and in `AwaitedKeys`. */
const QUEUED_KEY_BYTES = 400;
const AWAITED_KEY_BYTES = 32;

/** What a blocked command waits for, and how it completes. */
export interface Wanted {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  /** The type that it consumes. A key that does not have it does not wake the client. */
  readonly from?: Collection;
  /** 0: no timeout. */
  readonly timeoutMs: number;
  /** Tries to complete the command and reply, or returns the rest; false if it must keep waiting. */
  readonly take: (call: Call, marks: Marks) => boolean | Work;
  /** Writes the timeout reply. */
  readonly giveUp: (out: OutputBuffer) => void;
  /** Whether the deletion of a key also wakes it. */
  readonly wakesOnRemoval?: boolean;
  /** The request to retry or redirect, if it differs from the one that the client sent. */
  readonly request?: RequestArguments;
}

interface Waiting extends Wanted {
  readonly session: Session;
  domain: Domain;
  readonly command: Command;
  readonly request: RequestArguments;
  readonly slot: number;
  readonly arrival: number;
  readonly awaited: AwaitedKeys | undefined;
  /** The keys in whose queues it is. */
  names: string[];
  /** With `awaited`: the changes of its keys since it was last considered. */
  changes: number;
}

export interface WaitingClientsHost extends LongStallHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly engine: Pick<Engine, 'arena' | 'collections' | 'find' | 'hash'>;
  readonly atomic: AtomicExecution;
  readonly executor: { callOf(session: Session): Call; finishWoken(call: Call, rest: Work): void };
  readonly nowMs: number;
  beginBatch(): void;
  readonly admission: {
    admit(call: Call, command: Command, way: Way): boolean;
    complete(call: Call, command: Command, replyStart: number): void;
  };
  readonly turn: Pick<Turn, 'afterReplies' | 'schedule'>;
  readonly suspensions: Pick<Suspensions, 'isUsed' | 'locks' | 'allows' | 'hold'>;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | (LongStallHost['cluster'] & {
        isOpenNow(): boolean;
        readonly routing: Pick<Routing, 'isPrimaryOf' | 'shardRoleOf'>;
      })
    | undefined;
}

export class WaitingClients {
  /** Whether a key with blocked clients has changed. */
  hasReady = false;
  readonly #node: WaitingClientsHost;
  /** By key, oldest first. Clients may stay for a few turns after their wait: see `forget`. */
  readonly #byKey = new Map<string, Set<Waiting>>();
  readonly #bySession = new Map<Session, Waiting>();
  /** The clients with very many keys. */
  readonly #awaiting = new Set<Waiting>();
  #arrivals = 0;
  /** The work of the current step of serving, in bytes. */
  #stepBytes = 0;
  /** When the current slice of serving ends, once it is timed. */
  #untilUs: number | undefined;
  readonly #ready = new Set<string>();
  /** Ready keys whose namespace is locked. */
  readonly #locked = new Set<string>();
  /** Clients that have timed out while their namespace was locked. */
  readonly #overdue = new Set<Waiting>();
  /** Whether blocked clients are being served, as opposed to a client's own request. */
  isServing = false;
  /** How many blocked clients are woken by deletions. */
  #removalWaiters = 0;

  constructor(node: WaitingClientsHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#bySession.size > 0;
  }

  /** The number of keys with blocked clients, and of those whose deletion wakes a client. */
  get keyCounts(): { readonly all: number; readonly wokenByRemoval: number } {
    const clients = [...this.#bySession.values()];
    const woken = clients.filter(({ wakesOnRemoval }) => wakesOnRemoval === true);
    const { size } = this.#byKey;
    return {
      all: countBlockingKeys(clients, size),
      wokenByRemoval: countBlockingKeys(woken, size),
    };
  }

  /** Blocks the client, after the rest if that is returned. Its request is answered later. */
  wait(call: Call, wanted: Wanted): Rest {
    const { cluster, atomic } = this.#node;
    const request = wanted.request ?? call.keep();
    const count = wanted.end - wanted.first;
    // A replica does not report its changes here.
    if (count > 1 && isLongRequest(call) && cluster?.routing.isPrimaryOf(call.slot) !== false) {
      return this.#waitForMany(call, wanted, new AwaitedKeys(call.engine.hash, wanted, request));
    }
    announceStall(this.#node, count);
    if (atomic.isRunning) atomic.afterwards = () => this.#block(call, wanted, request);
    else this.#block(call, wanted, request);
  }

  *#waitForMany(call: Call, wanted: Wanted, awaited: AwaitedKeys): Work {
    yield* awaited.index();
    this.#node.atomic.afterwards = () => this.#block(call, wanted, awaited.request, awaited);
  }

  #block(call: Call, wanted: Wanted, request: RequestArguments, awaited?: AwaitedKeys): void {
    const { session, domain, command, slot } = call;
    invariant(command !== undefined, 'a blocking call has no command');
    // A client that has left during the steps must not take an element that arrives afterwards.
    if (session.closed || domain.isLeaving) return;
    if (session.hasEnded && session.blocked !== undefined) return session.leave();
    const names: string[] = [];
    for (let key = wanted.first; awaited === undefined && key < wanted.end; key++) {
      names.push(nameOf(domain, call.bytes, call.starts[key], call.ends[key]));
    }
    const waiting: Waiting = {
      ...wanted,
      ...{ session, domain, names, command, slot, request, awaited, changes: 0 },
      arrival: ++this.#arrivals,
    };
    this.#add(waiting);
    const { timeoutMs, giveUp } = waiting;
    session.block({
      reason: 'key',
      request,
      bytes: awaited ? awaited.length * AWAITED_KEY_BYTES : bytesOfQueues(names),
      timeoutMs: timeoutMs === 0 ? Infinity : timeoutMs,
      onTimeout: () => {
        if (this.#node.suspensions.locks(session)) this.#overdue.add(waiting);
        else session.answer('key', giveUp);
      },
      onUnblock: (isError) =>
        this.#answerLater(waiting, isError ? (out) => writeError(out, UNBLOCKED) : giveUp),
      onEnd: () => this.#forget(waiting),
    });
  }

  #add(waiting: Waiting): void {
    this.#bySession.set(waiting.session, waiting);
    if (waiting.awaited !== undefined) this.#awaiting.add(waiting);
    if (waiting.wakesOnRemoval === true) this.#removalWaiters++;
    this.#joinQueues(waiting);
  }

  #joinQueues(waiting: Waiting): void {
    for (const name of waiting.names) {
      const others = this.#byKey.get(name);
      if (others === undefined) this.#byKey.set(name, new Set([waiting]));
      else others.add(waiting);
    }
  }

  /** After `SWAPDB`: each client waits in the domain that its session has now. */
  followSessions(): void {
    for (const waiting of [...this.#bySession.values()]) {
      const { domain } = waiting.session;
      if (domain === waiting.domain) continue;
      this.#leaveQueues(waiting);
      waiting.domain = domain;
      waiting.names = waiting.names.map((name) => name.replace(/^\d+/, `${domain.id}`));
      this.#joinQueues(waiting);
      this.#allChanged(waiting);
    }
  }

  #allChanged(waiting: Waiting): void {
    if (waiting.awaited !== undefined) {
      waiting.awaited.marks.fill(1);
      waiting.changes = Math.max(waiting.changes, JOINS_MAX + 1);
      // This is no key's name.
      this.#join(waiting, `${waiting.domain.id}`);
    }
    for (const name of waiting.names) this.#ready.add(name);
    this.hasReady = true;
  }

  /**
   * Marks the key in `bytes[start, end)` as ready after a change or a deletion.
   *
   * @param ref the key's record; 0 if it was deleted
   */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number, ref: number): void {
    if (ref === 0 && this.#removalWaiters === 0) return;
    const name = nameOf(domain, bytes, start, end);
    const hash =
      this.#awaiting.size === 0 ? 0 : this.#node.engine.hash.of(bytes, start, end - start);
    for (const waiting of this.#awaiting) {
      if (waiting.domain !== domain || !this.#mayServe(ref, waiting)) continue;
      if (waiting.awaited?.changed(hash, bytes, start, end) !== true) continue;
      if (++waiting.changes <= JOINS_MAX) this.#join(waiting, name);
    }
    if (!this.#byKey.has(name)) return;
    this.#ready.add(name);
    this.hasReady = true;
  }

  /** Whether a key with this record can end the client's wait. It skips keys of other types. */
  #mayServe(ref: number, { wakesOnRemoval, from }: Waiting): boolean {
    if (wakesOnRemoval === true) return true;
    const { arena, collections } = this.#node.engine;
    if (ref === 0) return false;
    return from === undefined ? arena.isCollection(ref) : collections.isOfType(ref, from.type);
  }

  #join(waiting: Waiting, name: string): void {
    const queue = this.#byKey.get(name) ?? new Set();
    if (queue.has(waiting)) return;
    const later = [...queue].filter(({ arrival }) => arrival > waiting.arrival);
    // In place, because the queue may be being served.
    for (const other of later) queue.delete(other);
    for (const each of [waiting, ...later]) queue.add(each);
    this.#byKey.set(name, queue);
    waiting.names.push(name);
  }

  /** Marks the keys of a flushed domain as ready for clients that deletions wake. */
  flushed(domain: Domain): void {
    for (const waiting of this.#bySession.values()) {
      if (waiting.domain === domain && waiting.wakesOnRemoval === true) this.#allChanged(waiting);
    }
  }

  /** Serves the ready keys after a command. */
  serve(): void {
    announceStall(this.#node, this.#ready.size);
    // Serving one client may make another key ready.
    for (const name of this.#ready) {
      this.#ready.delete(name);
      const session = this.#queueOf(name).next().value?.session;
      if (session === undefined) continue;
      const { suspensions } = this.#node;
      if (suspensions.isUsed && suspensions.locks(session)) {
        this.#locked.add(name);
        continue;
      }
      const serving = this.#serveKey(name);
      const mayPause = (): boolean => suspensions.allows(session, undefined);
      if (!this.#runSlice(serving, mayPause)) suspensions.hold(session, this.#laterSlices(serving));
    }
    this.hasReady = false;
    this.#untilUs = undefined;
  }

  *#laterSlices(serving: Work): Work {
    for (; ; yield) {
      this.#node.beginBatch();
      if (this.#runSlice(serving, () => true)) return;
    }
  }

  /** Returns whether the key's clients are all served. */
  #runSlice(serving: Work, mayPause: () => boolean): boolean {
    const { clock } = this.#node.runtime;
    this.isServing = true;
    try {
      while (serving.next().done !== true) {
        const nowUs = clock.monotonicUs();
        if (nowUs < (this.#untilUs ??= nowUs + SLICE_US) || !mayPause()) continue;
        this.#untilUs = undefined;
        return false;
      }
      return true;
    } finally {
      this.isServing = false;
    }
  }

  /** The clients that still wait for the key, oldest first. */
  *#queueOf(name: string): Generator<Waiting, undefined> {
    const queue = this.#byKey.get(name);
    for (const waiting of queue ?? []) {
      if (this.#bySession.get(waiting.session) === waiting) yield waiting;
      else queue?.delete(waiting);
    }
  }

  *#serveKey(name: string): Work {
    /** The type of the key's collection, once it is looked up; null if it has none. */
    let type: Collection['type'] | null | undefined;
    for (const waiting of this.#queueOf(name)) {
      const { from, awaited } = waiting;
      const role = this.#node.cluster?.routing.shardRoleOf(waiting.slot) ?? SHARD_ROLE.primary;
      if (role !== SHARD_ROLE.primary || (from === undefined && waiting.changes > ITEMS_AT_ONCE)) {
        this.#retry(waiting);
        continue;
      }
      // It must not take from another of its keys, ahead of the clients that wait there.
      if (from !== undefined && waiting.changes <= JOINS_MAX) {
        if (type === undefined) type = this.#typeAt(waiting.domain, name);
        if (type !== from.type && awaited !== undefined) this.#leaveQueue(waiting, name);
        if (type !== from.type) continue;
      }
      // Suspended work may end after the lease.
      if (this.#node.cluster?.isOpenNow() === false) {
        this.#retry(waiting);
        continue;
      }
      waiting.changes = 0;
      type = undefined;
      const { atomic } = this.#node;
      const isServed = this.#serveOne(waiting);
      if (this.#node.atomic !== atomic) return void this.#locked.add(name);
      if (!isServed && awaited !== undefined) this.#leaveQueues(waiting);
      if ((this.#stepBytes += STEP_BYTES / ATTEMPTS_A_STEP) < STEP_BYTES) continue;
      this.#stepBytes = 0;
      yield;
    }
  }

  #typeAt(domain: Domain, name: string): Collection['type'] | null {
    const { engine } = this.#node;
    const key = Buffer.from(name.slice(name.indexOf(':') + 1), 'latin1');
    const ref = engine.find(domain, key, 0, key.length);
    return ref !== 0 && engine.arena.isCollection(ref) ? engine.collections.typeOf(ref) : null;
  }

  /**
   * Runs the request again, which routes it: its shard may have been handed over during a lock. A stream
   * reader takes from all its changed keys, so very many need the steps of a new request too.
   */
  #retry({ session, request }: Waiting): void {
    session.block({ reason: 'reply', request });
    this.#node.turn.afterReplies(() => session.resume('reply'));
  }

  /** Call when a namespace is no longer locked, before `serve`. */
  unlocked(): void {
    const inOrder = [...this.#locked, ...this.#ready];
    this.#locked.clear();
    this.#ready.clear();
    for (const name of inOrder) this.#ready.add(name);
    this.hasReady = this.#ready.size > 0;
  }

  /** Call after `unlocked` and `serve`. A lock that begins later does not postpone these timeouts. */
  endOverdue(): void {
    const { suspensions, turn } = this.#node;
    for (const waiting of this.#overdue) {
      const { session, giveUp } = waiting;
      if (suspensions.locks(session)) continue;
      this.#overdue.delete(waiting);
      turn.schedule(session.namespace?.tenant, () => {
        if (this.#bySession.get(session) === waiting) session.answer('key', giveUp);
      });
    }
  }

  /** Redirects the clients whose keys have moved to another node. */
  tick(): void {
    const { cluster } = this.#node;
    if (cluster === undefined) return;
    for (const waiting of [...this.#bySession.values()]) {
      if (!cluster.routing.isPrimaryOf(waiting.slot)) waiting.session.resume('key');
    }
  }

  #forget(waiting: Waiting): void {
    this.#bySession.delete(waiting.session);
    if (waiting.wakesOnRemoval === true) this.#removalWaiters--;
    this.#awaiting.delete(waiting);
    this.#overdue.delete(waiting);
    // Many clients can disconnect in one turn.
    if (waiting.names.length <= STEP_ITEMS / ATTEMPTS_A_STEP) this.#leaveQueues(waiting);
    else
      this.#node.turn.schedule(waiting.session.namespace?.tenant, () => this.#leaveQueues(waiting));
  }

  #leaveQueues(waiting: Waiting): void {
    announceStall(this.#node, waiting.names.length);
    for (const name of waiting.names) this.#dequeue(waiting, name);
    if (waiting.awaited === undefined) return;
    waiting.names = [];
    waiting.changes = 0;
  }

  /** For a client with very many keys. It stays in the queues of its other changed keys. */
  #leaveQueue(waiting: Waiting, name: string): void {
    this.#dequeue(waiting, name);
    waiting.names = waiting.names.filter((other) => other !== name);
    waiting.changes = waiting.names.length;
    if (waiting.changes === 0) waiting.awaited?.marks.fill(0);
  }

  #dequeue(waiting: Waiting, name: string): void {
    const others = this.#byKey.get(name);
    others?.delete(waiting);
    if (others?.size === 0) this.#byKey.delete(name);
  }

  /** Borrows the node's call. Returns false if there was nothing for the client. */
  #serveOne(waiting: Waiting): boolean {
    const call = this.#node.executor.callOf(waiting.session);
    const { session, domain, failed } = call;
    const request = saveRequest(call);
    try {
      return this.#attempt(call, waiting);
    } finally {
      // Otherwise it belongs to a suspended command now.
      if (this.#node.atomic.call === call) {
        restoreRequest(call, request);
        Object.assign(call, { session, domain, failed });
      }
    }
  }

  #attempt(call: Call, waiting: Waiting): boolean {
    const { session, request, command } = waiting;
    const { admission, atomic, executor } = this.#node;
    const reply = OutputBuffer.borrowing(64);
    call.session = session;
    call.domain = waiting.domain;
    call.command = command;
    call.out = reply;
    call.version = session.version;
    call.load(request);
    call.slot = waiting.slot;
    call.nowMs = this.#node.nowMs;
    call.failed = false;
    if (admission.admit(call, command, WAYS.woken)) {
      atomic.claim.command = call;
      const taken = takeFor(call, waiting);
      if (typeof taken !== 'boolean') executor.finishWoken(call, taken);
      if (this.#node.atomic !== atomic) {
        session.endSkip();
        return true;
      }
      if (atomic.isRunning) atOnce(andThen(atomic.end(call)));
      atomic.memory.commandEnded(false);
      if (taken === false) return false;
      // The table may drop a key at once, and invalidate it.
      if (session.isTracking) session.beginReply();
      admission.complete(call, command, 0);
    } else if (!call.failed) {
      // Admission has blocked it for another reason.
      return true;
    }
    this.#stepBytes += reply.length;
    this.#answerLater(waiting, (out) => {
      out.append(reply.bytes, 0, reply.length);
      if (reply.length > STEP_BYTES) reply.giveBack();
    });
    return true;
  }

  /** Ends the wait now, and replies at the end of the turn. */
  #answerLater({ session, request }: Waiting, write: (out: OutputBuffer) => void): void {
    session.block({ reason: 'reply', request });
    // Invalidations of what it has read must follow the reply.
    if (session.isTracking) session.beginReply();
    this.#node.turn.afterReplies(() => session.answer('reply', write));
  }
}

/** False unless the client gets a reply: its result, or `WRONGTYPE`. */
function takeFor(call: Call, { take, awaited }: Waiting): boolean | Work {
  try {
    const taken = take(call, awaited?.marks);
    if (taken === false) awaited?.marks.fill(0);
    return taken;
  } catch (error) {
    if (!(error instanceof WrongTypeError)) throw error;
    call.out.length = 0;
    call.fail(ERRORS.wrongType);
    return true;
  }
}

const bytesOfQueues = (names: readonly string[]): number =>
  names.reduce((sum, { length }) => sum + QUEUED_KEY_BYTES + length, 0);

function nameOf(domain: Domain, bytes: Uint8Array, start: number, end: number): string {
  return `${domain.id}:${latin1(bytes, start, end)}`;
}
