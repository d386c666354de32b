/**
 * Clients that wait until there is something at a key: `BLPOP` and its kin.
 *
 * When a command has changed a key that is waited for, whoever has waited longest is served right after it,
 * before anybody else can take what has come. What he takes is carried out then; his reply is sent at the
 * end of the event loop's turn. One who gets nothing keeps his place.
 *
 * The keys must be served by this node: who waits for keys that have gone to another is sent on there.
 */
import type { Collection, Domain } from '../../engine/index.ts';
import { writeError } from '../../resp/index.ts';
import { invariant, OutputBuffer } from '../../runtime/index.ts';
import { WAYS, type Way } from '../admission/ways.ts';
import { latin1, type Call } from '../command/call.ts';
import type { Command } from '../command/command.ts';
import { ERRORS } from '../command/errors.ts';
import type { RequestArguments } from '../command/request.ts';
import { WrongTypeError } from '../command/wrong-type.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

/** What is to be done once there may be something. */
export interface Wanted {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  /** What it takes from: where one finds nothing, others who want the same need not look. Absent: they do. */
  readonly from?: Collection;
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Takes what there is and replies with it; false where there is nothing, and nothing was written. */
  readonly take: (call: Call) => boolean;
  /** Replies that the time is up. */
  readonly giveUp: (out: OutputBuffer) => void;
  /** Whether it is also to be tried where the value at a key is gone. */
  readonly hearsOfRemoval?: boolean;
  /** What is asked for where the client is sent on, if that is not what it has sent. */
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
  /** Undefined: the node stands alone. */
  readonly cluster: { readonly routing: { isPrimaryOf(slot: number): boolean } } | undefined;
}

export class WaitingClients {
  /** Whether a key has changed that somebody waits for. */
  hasReady = false;
  readonly #node: WaitingClientsHost;
  /** By key: who has waited longest comes first. */
  readonly #byKey = new Map<string, Set<Waiting>>();
  readonly #bySession = new Map<Session, Waiting>();
  readonly #ready = new Set<string>();
  /** Whether those who wait are being served, and no command of a client is carried out. */
  isServing = false;
  /** How many of them hear of removals. */
  #hearing = 0;

  constructor(node: WaitingClientsHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#bySession.size > 0;
  }

  /** How many keys are waited for, and for how many of them a removal is an answer, too. */
  get keyCounts(): { readonly all: number; readonly toldOfRemoval: number } {
    const waiting = [...this.#byKey.values()];
    const told = waiting.filter((them) => [...them].some((it) => it.hearsOfRemoval === true));
    return { all: waiting.length, toldOfRemoval: told.length };
  }

  /** Has the client wait: its request is answered later. */
  wait(call: Call, wanted: Wanted): void {
    const { session, domain, command } = call;
    invariant(command !== undefined, 'a call that blocks is that of a command');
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
    if (waiting.hearsOfRemoval === true) this.#hearing++;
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

  /** There is another value at the key in `bytes[start, end)`, or none. */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number, isThere: boolean): void {
    if (!isThere && this.#hearing === 0) return;
    const name = nameOf(domain, bytes, start, end);
    if (!this.#byKey.has(name)) return;
    this.#ready.add(name);
    this.hasReady = true;
  }

  /** All keys of the domain are gone. */
  flushed(domain: Domain): void {
    for (const waiting of this.#bySession.values()) {
      if (waiting.domain !== domain || waiting.hearsOfRemoval !== true) continue;
      for (const name of waiting.names) this.#ready.add(name);
      this.hasReady = true;
    }
  }

  /** To be called after a command that has changed such keys, with the call that has carried it out. */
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
    // What one takes may be what another waits for.
    for (const name of this.#ready) {
      this.#ready.delete(name);
      const emptied = new Set<Collection>();
      for (const waiting of this.#byKey.get(name) ?? []) {
        const { from } = waiting;
        if (from !== undefined && emptied.has(from)) continue;
        if (!this.#serveOne(call, waiting) && from !== undefined) emptied.add(from);
      }
    }
  }

  /** Sends those on whose keys are another node's by now. */
  look(): void {
    const { cluster } = this.#node;
    if (cluster === undefined) return;
    for (const waiting of [...this.#bySession.values()]) {
      if (!cluster.routing.isPrimaryOf(waiting.slot)) waiting.session.resume('key');
    }
  }

  #forget(waiting: Waiting): void {
    this.#bySession.delete(waiting.session);
    if (waiting.hearsOfRemoval === true) this.#hearing--;
    for (const name of waiting.names) {
      const others = this.#byKey.get(name);
      others?.delete(waiting);
      if (others?.size === 0) this.#byKey.delete(name);
    }
  }

  /** @returns false where there was nothing for it */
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

/** Whether the client has its reply: what it waited for, or that it cannot have it. */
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
