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
 * at the place of its arrival, only when that key changes.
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

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';
const KEYS_AT_ONCE = 4096;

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
}

export interface WaitingClientsHost extends LongStepHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly engine: Pick<Engine, 'hash'>;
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

  /**
   * The number of keys with blocked clients, and of those whose deletion wakes a client. A client
   * with very many keys adds all of them, even those that it shares with others.
   */
  get keyCounts(): { readonly all: number; readonly wokenByRemoval: number } {
    const waiting = [...this.#byKey.values()].filter((them) =>
      [...them].some((it) => it.awaited === undefined),
    );
    const woken = waiting.filter((them) => [...them].some((it) => it.wakesOnRemoval === true));
    const counts = { all: waiting.length, wokenByRemoval: woken.length };
    for (const { awaited, wakesOnRemoval } of this.#bySession.values()) {
      counts.all += awaited?.size ?? 0;
      if (wakesOnRemoval === true) counts.wokenByRemoval += awaited?.size ?? 0;
    }
    return counts;
  }

  /**
   * Call it before a command that may block looks at its keys.
   *
   * @returns `later` if the handler must return, because the request runs again once its keys are
   *   indexed; then those keys. Undefined if they need no index.
   */
  prepare(call: Call, range: KeyRange): AwaitedKeys | 'later' | undefined {
    if (range.end - range.first <= KEYS_AT_ONCE) return undefined;
    const { cluster, atomic, watches, longCommands, runtime } = this.#node;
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
    const others = this.#awaited.get(domain) ?? new Map<Session, AwaitedKeys>();
    this.#awaited.set(domain, others.set(session, awaited));
    longCommands.start(call, awaited);
    const dropIfUnused = (): void => {
      if (this.#bySession.get(session)?.awaited !== awaited) this.#drop(awaited);
    };
    // The request runs again right after this block ends, if at all.
    const onEnd = (): void => runtime.timers.defer(dropIfUnused);
    session.block({ reason: 'steps', request: awaited.request, onEnd });
    return 'later';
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
      ...{ session, domain, names, command },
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

  /** Marks the key in `bytes[start, end)` as ready after a change or a deletion. */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number, isThere: boolean): void {
    if (!isThere && this.#removalWaiters === 0) return;
    const name = nameOf(domain, bytes, start, end);
    const all = this.#awaited.size === 0 ? undefined : this.#awaited.get(domain);
    if (all !== undefined) {
      const hash = this.#node.engine.hash.of(bytes, start, end - start);
      for (const awaited of all.values()) {
        if (awaited.changed(hash, bytes, start, end)) this.#join(awaited, name);
      }
    }
    if (!this.#byKey.has(name)) return;
    this.#ready.add(name);
    this.hasReady = true;
  }

  #join(awaited: AwaitedKeys, name: string): void {
    const waiting = this.#bySession.get(awaited.session);
    const queue = this.#byKey.get(name) ?? new Set();
    if (waiting?.awaited !== awaited || queue.has(waiting)) return;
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
        // One attempt covers all its ready keys.
        if (awaited?.hasChanged === false) continue;
        if (from !== undefined && emptied.has(from)) continue;
        if (!this.#serveOne(call, waiting) && from !== undefined) emptied.add(from);
      }
    }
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
    for (const waiting of [...this.#bySession.values()]) {
      if (!cluster.routing.isPrimaryOf(waiting.slot)) waiting.session.resume('key');
    }
  }

  #forget(waiting: Waiting): void {
    this.#bySession.delete(waiting.session);
    if (waiting.wakesOnRemoval === true) this.#removalWaiters--;
    if (waiting.awaited !== undefined) this.#drop(waiting.awaited);
    announceStep(this.#node, waiting.names.length);
    for (const name of waiting.names) {
      const others = this.#byKey.get(name);
      others?.delete(waiting);
      if (others?.size === 0) this.#byKey.delete(name);
    }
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
