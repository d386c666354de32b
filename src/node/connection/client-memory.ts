/**
 * Limits the total memory of client buffers: incomplete or waiting requests, and unread replies. Above a limit,
 * the tenant that uses the most loses its largest client first.
 */
import type { NodeSettings } from '../settings.ts';
import type { Session } from './session.ts';

export interface ClientMemoryHost {
  readonly settings: Pick<NodeSettings, 'inputBytesMax' | 'outputBytesMax' | 'unreadBytesMax'>;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly clients: {
    endGreedy(session: Session): void;
    endSlow(session: Session): void;
  };
}

export class ClientMemory {
  /** Bytes of unfinished commands. */
  inputBytes = 0;
  /** An upper bound on unread reply bytes: the network only reports when all are drained. */
  unreadBytes = 0;
  readonly #node: ClientMemoryHost;

  constructor(node: ClientMemoryHost) {
    this.#node = node;
  }

  /** A longer reply would get its client disconnected. */
  get replyBytesMax(): number {
    const { outputBytesMax, unreadBytesMax } = this.#node.settings;
    return Math.min(outputBytesMax, unreadBytesMax);
  }

  /** The same for a reply that is added to the unread ones now. */
  get replyBytesLeft(): number {
    return Math.min(this.replyBytesMax, this.#node.settings.unreadBytesMax - this.unreadBytes);
  }

  get isShortOfOutput(): boolean {
    return this.unreadBytes > this.#node.settings.unreadBytesMax / 2;
  }

  /** To be called when unfinished commands have grown. */
  checkInput(): void {
    while (this.inputBytes > this.#node.settings.inputBytesMax) {
      const greediest = this.#greediest((session) => session.inputBytesHeld);
      if (greediest === undefined) return;
      this.#node.clients.endGreedy(greediest);
    }
  }

  /** To be called when unread replies have grown. */
  checkUnread(): void {
    const { unreadBytesMax } = this.#node.settings;
    if (this.unreadBytes <= unreadBytesMax) return;
    for (const session of this.#node.sessions.values()) session.countUnread();
    while (this.unreadBytes > unreadBytesMax) {
      const greediest = this.#greediest((session) => session.unreadBytes);
      if (greediest === undefined) return;
      this.#node.clients.endSlow(greediest);
    }
  }

  #greediest(bytesOf: (session: Session) => number): Session | undefined {
    const tenants = new Map<unknown, { bytes: number; largest: Session }>();
    let most: { bytes: number; largest: Session } | undefined;
    for (const session of this.#node.sessions.values()) {
      const bytes = bytesOf(session);
      if (bytes === 0) continue;
      const tenant = tenants.get(session.namespace?.tenant) ?? { bytes: 0, largest: session };
      tenants.set(session.namespace?.tenant, tenant);
      tenant.bytes += bytes;
      if (bytes > bytesOf(tenant.largest)) tenant.largest = session;
      if (tenant.bytes > (most?.bytes ?? 0)) most = tenant;
    }
    return most?.largest;
  }
}
