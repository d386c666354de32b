/**
 * Limits the total memory of client buffers: incomplete or waiting requests, and unread replies. Above a limit,
 * the tenant that uses the most loses its largest client first.
 */
import type { NodeSettings } from '../settings.ts';
import type { Session } from './session.ts';

export interface ClientMemoryHost {
  readonly settings: Pick<NodeSettings, 'inputBytesMax' | 'outputBytesMax' | 'unreadBytesMax'>;
  readonly requestSettings: ClientMemoryHost['settings'];
  readonly sessions: ReadonlyMap<number, Session>;
  readonly longReads: { giveUp(session: Session): boolean };
  readonly clients: {
    endGreedy(session: Session): void;
    endSlow(session: Session): void;
  };
}

/** Small clients free this much of `max-input` extra, or each chunk of a large request would scan all. */
const MARGIN = 1 / 128;
/** A pop up to this size is like any other reply. */
const SMALL_POP_BYTES = 128 * 1024;

export class ClientMemory {
  /** Bytes of unfinished commands. */
  inputBytes = 0;
  /** An upper bound on unread reply bytes: the network only reports when all are drained. */
  unreadBytes = 0;
  readonly #node: ClientMemoryHost;
  readonly #pops = new WeakMap<Session, { readonly bytes: number; readonly request: number }>();

  constructor(node: ClientMemoryHost) {
    this.#node = node;
  }

  /** A longer reply would get its client disconnected. */
  get replyBytesMax(): number {
    const { outputBytesMax, unreadBytesMax } = this.#node.requestSettings;
    return Math.min(outputBytesMax, unreadBytesMax);
  }

  /** The same for a reply that is added to the unread ones now. */
  get replyBytesLeft(): number {
    return Math.min(this.replyBytesMax, this.#node.settings.unreadBytesMax - this.unreadBytes);
  }

  /**
   * Whether the reply to a request that pops can have this size, without `checkUnread` disconnecting its
   * client, or another that is reading what it has popped.
   */
  admitsPop(client: Session, bytes: number): boolean {
    const { unreadBytesMax } = this.#node.settings;
    const addedBytes = Math.max(0, bytes - client.heldBytes);
    if (this.unreadBytes + addedBytes <= unreadBytesMax) return true;
    for (const session of this.#node.sessions.values()) session.countUnread();
    let excessBytes = this.unreadBytes + addedBytes - unreadBytesMax;
    const bytesOf = (it: Session): number => it.unreadBytes + (it === client ? addedBytes : 0);
    for (const session of this.#greediestFirst(bytesOf)) {
      const isReading = this.poppedBytes(session) > 0 && !session.stuckOutput.isStuck;
      if (excessBytes <= 0 || session === client || (isReading && addedBytes > SMALL_POP_BYTES))
        break;
      excessBytes -= session.unreadBytes;
    }
    return excessBytes <= 0;
  }

  /** Call with the expected size of the reply to a request that pops. The largest counts. */
  notePop(client: Session, bytes: number): void {
    if (bytes > SMALL_POP_BYTES && bytes > this.poppedBytes(client))
      this.#pops.set(client, { bytes, request: client.pipeline.commandCount });
  }

  /** That size, if it is large and for the client's latest request; otherwise 0. */
  poppedBytes(client: Session): number {
    const pop = this.#pops.get(client);
    return pop?.request === client.pipeline.commandCount ? pop.bytes : 0;
  }

  get isShortOfOutput(): boolean {
    return this.unreadBytes > this.#node.settings.unreadBytesMax / 2;
  }

  /** To be called when unfinished commands have grown. */
  checkInput(): void {
    const { inputBytesMax } = this.#node.settings;
    if (this.inputBytes <= inputBytesMax) return;
    for (const session of this.#greediestFirst((it) => it.input.heldBytes)) {
      const marginBytes = inputBytesMax * MARGIN;
      const isSmall = session.input.heldBytes < marginBytes / 8;
      if (this.inputBytes <= inputBytesMax - (isSmall ? marginBytes : 0)) return;
      this.#node.clients.endGreedy(session);
    }
  }

  /** To be called when unread replies have grown. */
  checkUnread(): void {
    const { unreadBytesMax } = this.#node.settings;
    if (this.unreadBytes <= unreadBytesMax) return;
    for (const session of this.#node.sessions.values()) session.countUnread();
    if (this.unreadBytes <= unreadBytesMax) return;
    for (const session of this.#greediestFirst((it) => it.unreadBytes)) {
      if (!this.#node.longReads.giveUp(session)) this.#node.clients.endSlow(session);
      if (this.unreadBytes <= unreadBytesMax) return;
    }
  }

  /** The order in which clients are disconnected. It scans them once, however many are taken. */
  *#greediestFirst(bytesOf: (session: Session) => number): Generator<Session> {
    const holders = [...this.#node.sessions.values()].filter((session) => bytesOf(session) > 0);
    const groups = Map.groupBy(holders, ({ namespace }) => namespace?.tenant);
    const tenants = [...groups.values()].map((sessions) => ({
      bytes: sessions.reduce((sum, session) => sum + bytesOf(session), 0),
      sessions: sessions.toSorted((one, other) => bytesOf(other) - bytesOf(one)).values(),
    }));
    while (tenants.length > 0) {
      const most = tenants.reduce((one, other) => (other.bytes > one.bytes ? other : one));
      const session = most.sessions.next().value;
      if (session === undefined) {
        tenants.splice(tenants.indexOf(most), 1);
      } else if (bytesOf(session) > 0) {
        most.bytes -= bytesOf(session);
        yield session;
      }
    }
  }
}
