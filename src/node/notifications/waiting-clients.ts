/**
 * Clients blocked on keys, by `BLPOP` and similar commands.
 *
 * Right after a command changes such a key, its clients are served, oldest first, before any other
 * command can take the element. Their commands run then, and their replies are sent at the end of
 * the turn. A client that gets nothing keeps its place.
 *
 * If a key's shard moves to another node, its blocked clients are redirected there.
 *
 * In a cluster, a client with very many keys has them in `awaited-keys.ts`. It joins a key's queue,
 * at the place of its arrival, only when that key changes, and leaves it after its next attempt.
 * After very many changes at once, a stream reader loses its place, and its request runs again.
 */
import type { Collection, Domain, Engine } from '../../engine/index.ts';
import { writeError } from '../../base/resp/index.ts';
import { invariant, OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { WAYS, type Way } from '../admission/ways.ts';
import { announceStep, type LongStepHost } from '../cluster/busy-notice.ts';
import { latin1, type Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { ERRORS } from '../exec/errors.ts';
import type { RequestArguments } from '../exec/request.ts';
import { WrongTypeError } from '../exec/wrong-type.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';
import { AwaitedKeys, type KeyRange, type Marks } from './awaited-keys.ts';
import { countBlockingKeys } from './blocking-keys.ts';

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';
const KEYS_AT_ONCE = 4096;
/** A client with very many keys joins at most this many queues before it is next considered. */
const JOINS_MAX = 256;

/** What a blocked command waits for, and how it completes. */
export interface Wanted {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  /** The type that it consumes. Once one client finds nothing, others of that type are skipped. */
  readonly from?: Collection;
  /** 0: no timeout. */
  readonly timeoutMs: number;
  /** Tries to complete the command and reply; false if it must keep waiting and wrote nothing. */
  readonly take: (call: Call, marks: Marks) => boolean;
  /** Writes the timeout reply. */
  readonly giveUp: (out: OutputBuffer) => void;
  /** Whether the deletion of a key also wakes it. */
  readonly wakesOnRemoval?: boolean;
  /** The request to retry or redirect, if it differs from the one that the client sent. */
  readonly request?: RequestArguments;
  /** From `prepare`. */
  readonly awaited?: AwaitedKeys | undefined;
}

interface Waiting extends Wanted {
  readonly session: Session;
  domain: Domain;
  readonly command: Command;
  readonly request: RequestArguments;
  readonly slot: number;
  readonly arrival: number;
  /** The keys in whose queues it is. */
  names: string[];
  /** With `awaited`: the changes of its keys since it was last considered. */
  changes: number;
}

export interface WaitingClientsHost extends LongStepHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly engine: Pick<Engine, 'arena' | 'collections' | 'hash'>;
  readonly atomic: { readonly isRunning: boolean };
  readonly longCommands: { start(call: Call, work: AwaitedKeys): void };
  readonly watches: { epochOf(slot: number): number };
  readonly admission: {
    admit(call: Call, command: Command, way: Way): boolean;
    complete(call: Call, command: Command, replyStart: number): void;
  };
  readonly turn: Pick<Turn, 'afterReplies'>;
  readonly suspensions: { readonly isUsed: boolean; locks(session: Session): boolean };
  /** Undefined: the node is standalone. */
  readonly cluster:
    | (LongStepHost['cluster'] & { readonly routing: { isPrimaryOf(slot: number): boolean } })
    | undefined;
}

export class WaitingClients {
  /** Whether a key with blocked clients has changed. */
  hasReady = false;
  readonly #node: WaitingClientsHost;
  /** By key, oldest first. */
  readonly #byKey = new Map<string, Set<Waiting>>();
  readonly #bySession = new Map<Session, Waiting>();
  /** Of clients that are blocked, or about to be. */
  readonly #awaited = new Map<Domain, Map<Session, AwaitedKeys>>();
  #arrivals = 0;
  readonly #ready = new Set<string>();
  /** Ready keys whose namespace is locked. */
  readonly #locked = new Set<string>();
  /** Whether blocked clients are being served, as opposed to a client's own request. */
  isServing = false;
  /** How many blocked clients are woken by deletions. */
  #removalWaiters = 0;

  constructor(node: WaitingClientsHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#bySession.size > 0 || this.#awaited.size > 0;
  }

  /** The number of keys with blocked clients, and of those whose deletion wakes a client. */
  get keyCounts(): { readonly all: number; readonly wokenByRemoval: number } {
    const clients = [...this.#bySession.values()];
    const woken = clients.filter(({ wakesOnRemoval }) => wakesOnRemoval === true);
    return { all: countBlockingKeys(clients), wokenByRemoval: countBlockingKeys(woken) };
  }

  /**
   * Call it before a command that may block looks at its keys.
   *
   * @returns `later` if the handler must return, because the request runs again once its keys are
   *   indexed; then those keys. Undefined if they need no index.
   */
  prepare(call: Call, range: KeyRange): AwaitedKeys | 'later' | undefined {
    if (range.end - range.first <= KEYS_AT_ONCE) return undefined;
    const { cluster, atomic, watches, longCommands } = this.#node;
    const { session, domain, slot } = call;
    // A replica does not report its changes here.
    if (atomic.isRunning || cluster?.routing.isPrimaryOf(slot) !== true) {
      announceStep(this.#node, range.end - range.first);
      return undefined;
    }
    const epoch = watches.epochOf(slot);
    const known = this.#awaited.get(domain)?.get(session);
    if (known?.request.argumentBytes === call.bytes && known.isIndexed && known.epoch === epoch) {
      known.unmarkTooLate();
      return known;
    }
    const awaited = new AwaitedKeys(call, range, ++this.#arrivals, epoch);
    longCommands.start(call, awaited);
    this.runAgain(awaited);
    return 'later';
  }

  /** Runs the request again when the client's steps have ended, and marks changed keys until then. */
  runAgain(awaited: AwaitedKeys): void {
    const { domain, session, request } = awaited;
    if (session.closed) return;
    const others = this.#awaited.get(domain) ?? new Map<Session, AwaitedKeys>();
    this.#awaited.set(domain, others.set(session, awaited));
    // The request usually runs right after this block ends. Otherwise `tick` drops the keys.
    const onEnd = (): void => this.#node.runtime.timers.defer(() => this.#dropIfUnused(awaited));
    session.block({ reason: 'steps', request, onEnd });
  }

  #dropIfUnused(awaited: AwaitedKeys): void {
    const { session, request } = awaited;
    const isHeld = session.blocked?.block.request?.argumentBytes === request.argumentBytes;
    if (!isHeld && this.#bySession.get(session)?.awaited !== awaited) this.#drop(awaited);
  }

  #drop(awaited: AwaitedKeys): void {
    const { domain, session } = awaited;
    const all = this.#awaited.get(domain);
    if (all?.get(session) === awaited) all.delete(session);
    if (all?.size === 0) this.#awaited.delete(domain);
  }

  /** Blocks the client. Its request is answered later. */
  wait(call: Call, wanted: Wanted): void {
    const { session, domain, command } = call;
    invariant(command !== undefined, 'a blocking call has no command');
    const names: string[] = [];
    const { awaited } = wanted;
    awaited?.unmark();
    for (let key = wanted.first; awaited === undefined && key < wanted.end; key++) {
      names.push(nameOf(domain, call.bytes, call.starts[key], call.ends[key]));
    }
    const waiting: Waiting = {
      ...wanted,
      ...{ session, domain, names, command, changes: 0 },
      request: wanted.request ?? awaited?.request ?? call.keep(),
      arrival: awaited?.arrival ?? ++this.#arrivals,
      slot: call.slot,
    };
    this.#add(waiting);
    const { request, timeoutMs, giveUp } = waiting;
    session.block({
      reason: 'key',
      request,
      timeoutMs: timeoutMs === 0 ? Infinity : timeoutMs,
      onTimeout: () => session.answer('key', giveUp),
      onUnblock: (isError) =>
        session.answer('key', isError ? (out) => writeError(out, UNBLOCKED) : giveUp),
      onEnd: () => this.#forget(waiting),
    });
  }

  #add(waiting: Waiting): void {
    this.#bySession.set(waiting.session, waiting);
    if (waiting.wakesOnRemoval === true) this.#removalWaiters++;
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
      this.#forget(waiting);
      waiting.domain = domain;
      waiting.names = waiting.names.map((name) => name.replace(/^\d+/, `${domain.id}`));
      this.#add(waiting);
      for (const name of waiting.names) this.#ready.add(name);
      this.hasReady = true;
    }
  }

  /**
   * Marks the key in `bytes[start, end)` as ready after a change or a deletion.
   *
   * @param ref the key's record; 0 if it was deleted
   */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number, ref: number): void {
    if (ref === 0 && this.#removalWaiters === 0 && this.#awaited.size === 0) return;
    const name = nameOf(domain, bytes, start, end);
    const all = this.#awaited.size === 0 ? undefined : this.#awaited.get(domain);
    if (all !== undefined) {
      const hash = this.#node.engine.hash.of(bytes, start, end - start);
      for (const awaited of all.values()) {
        const blocked = this.#bySession.get(awaited.session);
        const waiting = blocked?.awaited === awaited ? blocked : undefined;
        if (waiting !== undefined && !this.#mayServe(ref, waiting)) continue;
        if (!awaited.changed(hash, bytes, start, end) || waiting === undefined) continue;
        if (++waiting.changes <= JOINS_MAX) this.#join(waiting, name);
      }
    }
    if (!this.#byKey.has(name) || (ref === 0 && this.#removalWaiters === 0)) return;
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
      if (waiting.domain !== domain || waiting.wakesOnRemoval !== true) continue;
      for (const name of waiting.names) this.#ready.add(name);
      this.hasReady = true;
    }
  }

  /** Serves the ready keys after a command. It borrows that command's call, and restores it. */
  serve(call: Call): void {
    const { session, domain, command, out, version, bytes, starts, ends, count, slot, failed } =
      call;
    this.isServing = true;
    try {
      this.#serveReady(call);
    } finally {
      this.hasReady = false;
      this.isServing = false;
      Object.assign(call, {
        ...{ session, domain, command, out, version, bytes, starts, ends, count, slot, failed },
      });
    }
  }

  #serveReady(call: Call): void {
    announceStep(this.#node, this.#ready.size);
    // Serving one client may make another key ready.
    for (const name of this.#ready) {
      this.#ready.delete(name);
      if (this.#isLocked(name)) {
        this.#locked.add(name);
        continue;
      }
      const emptied = new Set<Collection>();
      for (const waiting of this.#byKey.get(name) ?? []) {
        const { from, awaited } = waiting;
        if (from === undefined && waiting.changes > KEYS_AT_ONCE) {
          this.#retry(waiting);
          continue;
        }
        const isInAllQueues = waiting.changes <= JOINS_MAX;
        waiting.changes = 0;
        if (from !== undefined && emptied.has(from) && isInAllQueues) continue;
        if (this.#serveOne(call, waiting)) continue;
        if (from !== undefined) emptied.add(from);
        if (awaited !== undefined) this.#leaveQueues(waiting);
      }
    }
  }

  /** A stream reader takes from all its changed keys, so very many need the steps of a new request. */
  #retry({ session, request }: Waiting): void {
    session.block({ reason: 'reply', request });
    this.#node.turn.afterReplies(() => session.resume('reply'));
  }

  #isLocked(name: string): boolean {
    const { suspensions } = this.#node;
    if (!suspensions.isUsed) return false;
    const first = this.#byKey.get(name)?.values().next().value;
    return first !== undefined && suspensions.locks(first.session);
  }

  /** Call when a namespace is no longer locked, before `serve`. */
  unlocked(): void {
    for (const name of this.#locked) this.#ready.add(name);
    this.#locked.clear();
    this.hasReady = this.#ready.size > 0;
  }

  /** Redirects the clients whose keys have moved to another node. */
  tick(): void {
    const { cluster } = this.#node;
    if (cluster === undefined) return;
    for (const all of this.#awaited.values()) {
      for (const awaited of all.values()) this.#dropIfUnused(awaited);
    }
    for (const waiting of [...this.#bySession.values()]) {
      if (!cluster.routing.isPrimaryOf(waiting.slot)) waiting.session.resume('key');
    }
  }

  #forget(waiting: Waiting): void {
    this.#bySession.delete(waiting.session);
    if (waiting.wakesOnRemoval === true) this.#removalWaiters--;
    if (waiting.awaited !== undefined) this.#drop(waiting.awaited);
    this.#leaveQueues(waiting);
  }

  #leaveQueues(waiting: Waiting): void {
    announceStep(this.#node, waiting.names.length);
    for (const name of waiting.names) {
      const others = this.#byKey.get(name);
      others?.delete(waiting);
      if (others?.size === 0) this.#byKey.delete(name);
    }
    if (waiting.awaited === undefined) return;
    waiting.names = [];
    waiting.changes = 0;
  }

  /** @returns false if there was nothing for the client */
  #serveOne(call: Call, waiting: Waiting): boolean {
    const { session, request, command } = waiting;
    const { admission, turn } = this.#node;
    const reply = new OutputBuffer(64);
    call.session = session;
    call.domain = waiting.domain;
    call.command = command;
    call.out = reply;
    call.version = session.version;
    call.load(request);
    call.slot = waiting.slot;
    call.failed = false;
    if (admission.admit(call, command, WAYS.woken)) {
      if (!isTaken(call, waiting)) return false;
      admission.complete(call, command, 0);
    } else if (!call.failed) {
      // Admission has blocked it for another reason.
      return true;
    }
    session.block({ reason: 'reply', request });
    turn.afterReplies(() =>
      session.answer('reply', (out) => out.append(reply.bytes, 0, reply.length)),
    );
    return true;
  }
}

/** Whether the client has a reply: its result, or `WRONGTYPE`. */
function isTaken(call: Call, { take, awaited }: Waiting): boolean {
  try {
    if (take(call, awaited?.marks)) return true;
    awaited?.unmark();
    return false;
  } catch (error) {
    if (!(error instanceof WrongTypeError)) throw error;
    call.out.length = 0;
    call.fail(ERRORS.wrongType);
    return true;
  }
}

function nameOf(domain: Domain, bytes: Uint8Array, start: number, end: number): string {
  return `${domain.id}:${latin1(bytes, start, end)}`;
}
