/** What the instances have asked of the cache and the origin, for the report of a failure. */

export interface Exchange {
  readonly atUs: number;
  readonly instance: string;
  /** A node, a proxy or `origin`. */
  readonly server: string;
  /** Empty for a message that the server has pushed. */
  readonly request: string;
  readonly keys: readonly string[];
  /** Undefined until there is a reply, or the connection has closed. */
  reply: { readonly text: string; readonly atUs: number } | undefined;
}

/** What a client has noticed besides replies, such as a lost connection. */
export interface ClientEvent {
  readonly atUs: number;
  readonly instance: string;
  /** Completes "i1 …". */
  readonly text: string;
}

const EXCHANGES_KEPT = 200_000;

export class History {
  readonly nowUs: () => number;
  readonly events: ClientEvent[] = [];
  #exchanges: Exchange[] = [];

  constructor(nowUs: () => number) {
    this.nowUs = nowUs;
  }

  /** The most recent ones, oldest first. */
  get exchanges(): readonly Exchange[] {
    return this.#exchanges;
  }

  add(instance: string, server: string, request: string, keys: readonly string[]): Exchange {
    if (this.#exchanges.length >= 2 * EXCHANGES_KEPT) {
      this.#exchanges = this.#exchanges.slice(-EXCHANGES_KEPT);
    }
    const exchange = { atUs: this.nowUs(), instance, server, request, keys, reply: undefined };
    this.#exchanges.push(exchange);
    return exchange;
  }

  note(instance: string, text: string): void {
    if (this.events.length >= 2 * EXCHANGES_KEPT) this.events.splice(0, EXCHANGES_KEPT);
    this.events.push({ atUs: this.nowUs(), instance, text });
  }

  answer(exchange: Exchange | undefined, text: string): void {
    if (exchange !== undefined) exchange.reply = { text, atUs: this.nowUs() };
  }
}
