/**
 * Clients blocked on keys, by `BLPOP` and similar commands.
 *
 * Right after a command changes such a key, its clients are served, oldest first, before any other
 * command can take the element. Their commands run then, and their replies are sent at the end of
 * the turn. A client that gets nothing keeps its place.
 *
 * If a key's shard moves to another node, its blocked clients are redirected there.
 */
import type { Collection, Domain } from '../../engine/index.ts';
import { writeError } from '../../base/resp/index.ts';
import { invariant, OutputBuffer } from '../../base/runtime/index.ts';
import { WAYS, type Way } from '../admission/ways.ts';
import { latin1, type Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { ERRORS } from '../exec/errors.ts';
import type { RequestArguments } from '../exec/request.ts';
import { WrongTypeError } from '../exec/wrong-type.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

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
  readonly take: (call: Call) => boolean;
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
  names: readonly string[];
}

export interface WaitingClientsHost {
  readonly admission: {
    admit(call: Call, command: Command, way: Way): boolean;
    complete(call: Call, command: Command, replyStart: number): void;
  };
  readonly turn: Pick<Turn, 'afterReplies'>;
  readonly suspensions: { readonly isUsed: boolean; locks(session: Session): boolean };
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly routing: { isPrimaryOf(slot: number): boolean } } | undefined;
}

export class WaitingClients {
  /** Whether a key with blocked clients has changed. */
  hasReady = false;
  readonly #node: WaitingClientsHost;
  /** By key, oldest first. */
  readonly #byKey = new Map<string, Set<Waiting>>();
  readonly #bySession = new Map<Session, Waiting>();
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
    return this.#bySession.size > 0;
  }

  /** The number of keys with blocked clients, and of those whose deletion wakes a client. */
  get keyCounts(): { readonly all: number; readonly wokenByRemoval: number } {
    const waiting = [...this.#byKey.values()];
    const woken = waiting.filter((them) => [...them].some((it) => it.wakesOnRemoval === true));
    return { all: waiting.length, wokenByRemoval: woken.length };
  }

  /** Blocks the client. Its request is answered later. */
  wait(call: Call, wanted: Wanted): void {
    const { session, domain, command } = call;
    invariant(command !== undefined, 'a blocking call has no command');
    const names: string[] = [];
    for (let key = wanted.first; key < wanted.end; key++) {
      names.push(nameOf(domain, call.bytes, call.starts[key], call.ends[key]));
    }
    const waiting: Waiting = {
      ...wanted,
      ...{ session, domain, names, command },
      request: wanted.request ?? call.keep(),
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
    if (!this.#byKey.has(name)) return;
    this.#ready.add(name);
    this.hasReady = true;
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
    // Serving one client may make another key ready.
    for (const name of this.#ready) {
      this.#ready.delete(name);
      if (this.#isLocked(name)) {
        this.#locked.add(name);
        continue;
      }
      const emptied = new Set<Collection>();
      for (const waiting of this.#byKey.get(name) ?? []) {
        const { from } = waiting;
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
function isTaken(call: Call, { take }: Waiting): boolean {
  try {
    return take(call);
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
