/**
 * Receives invalidations for one namespace, or keyspace events for one tenant, from all nodes. It
 * keeps one connection to each while any client listens, so it is there before a shard moves to it.
 */
import type { MapNode } from '../model/index.ts';
import { INCOMPLETE, PROTOCOL_ERROR, ReplyParser, type Reply } from '../base/resp/index.ts';
import type { ClientRuntime, Connection } from '../base/runtime/index.ts';
import { Dialer } from '../sdk/nodes/index.ts';
import type { Destination } from './link.ts';

const CONNECT_TIMEOUT_MS = 1000;
/** How long clients wait for an unreachable node before they continue. */
const TIMEOUT_MS = 2000;

export interface FeedHost {
  readonly runtime: ClientRuntime;
  /** The nodes, or for `MONITOR` the proxies that share this one's port. */
  sources(): readonly MapNode[];
  destinationOf(node: MapNode): Destination;
  onMessage(message: Reply): void;
  /** A connection was lost, or made late, so messages may have been missed. */
  onDeaf(): void;
}

/** A connection to one node. */
interface FeedLink {
  readonly dialer: Dialer;
  connection: Connection | undefined;
}

export class Feed {
  readonly #host: FeedHost;
  readonly #feedLinks = new Map<string, FeedLink>();
  readonly #waiting: Array<() => void> = [];
  /** Whether a client relies on it. */
  #isRelied = false;

  constructor(host: FeedHost) {
    this.#host = host;
    this.tick();
  }

  /** Whether all nodes are connected. */
  get isWhole(): boolean {
    const { length } = this.#host.sources();
    const open = [...this.#feedLinks.values()].filter(({ connection }) => connection !== undefined);
    return length > 0 && open.length >= length;
  }

  /** Calls back once all nodes are connected, or after a timeout. */
  whenWhole(done: () => void): void {
    let isOver = false;
    const once = (): void => {
      this.#isRelied = true;
      if (!isOver) done();
      isOver = true;
    };
    this.#waiting.push(once);
    this.#host.runtime.timers.after(TIMEOUT_MS, once);
  }

  /** Opens missing connections. To be called with each map, and several times a second. */
  tick(): void {
    const sources = this.#host.sources();
    const wanted = new Set(sources.map(({ bootId }) => bootId));
    for (const [bootId, feedLink] of this.#feedLinks) {
      if (wanted.has(bootId)) continue;
      if (feedLink.connection !== undefined) this.#host.onDeaf();
      this.#end(bootId, feedLink);
    }
    for (const node of sources) {
      const feedLink = this.#feedLinks.get(node.bootId) ?? this.#newFeedLink(node);
      if (feedLink.connection === undefined && !feedLink.dialer.isDialing)
        this.#dial(node.bootId, feedLink);
    }
  }

  close(): void {
    for (const [bootId, feedLink] of this.#feedLinks) this.#end(bootId, feedLink);
    for (const done of this.#waiting.splice(0)) done();
  }

  #newFeedLink(node: MapNode): FeedLink {
    const { runtime, destinationOf } = this.#host;
    const { way, greeting } = destinationOf(node);
    const [address, security] = way;
    const network: ClientRuntime['network'] = {
      connect: (to, handler) => runtime.network.connect(to, handler, security),
    };
    const purpose = { role: 'primary', tracks: false, greeting } as const;
    const dialer = new Dialer(
      { ...runtime, network },
      address,
      undefined,
      purpose,
      CONNECT_TIMEOUT_MS,
    );
    const feedLink: FeedLink = { dialer, connection: undefined };
    this.#feedLinks.set(node.bootId, feedLink);
    return feedLink;
  }

  #dial(bootId: string, feedLink: FeedLink): void {
    feedLink.dialer.dial({
      onReady: (connection) => {
        feedLink.connection = connection;
        this.#listen(bootId, feedLink, connection);
        if (this.#isRelied) this.#host.onDeaf();
        if (this.isWhole) for (const done of this.#waiting.splice(0)) done();
      },
      // The next tick retries, at the node's current address.
      onFailed: () => this.#end(bootId, feedLink),
    });
  }

  #listen(bootId: string, feedLink: FeedLink, connection: Connection): void {
    const parser = new ReplyParser();
    const lose = (): void => {
      if (feedLink.connection !== connection) return;
      this.#end(bootId, feedLink);
      this.#host.onDeaf();
    };
    connection.start({
      onData: (bytes, start, end) => {
        parser.push(bytes, start, end);
        for (let code = parser.next(); code !== INCOMPLETE; code = parser.next()) {
          if (code === PROTOCOL_ERROR) {
            lose();
            return;
          }
          this.#host.onMessage(parser.reply);
        }
      },
      onInputError: lose,
      onDrain: () => {},
      onEnd: lose,
      onClose: lose,
    });
  }

  #end(bootId: string, feedLink: FeedLink): void {
    const { connection } = feedLink;
    feedLink.connection = undefined;
    feedLink.dialer.cancel();
    connection?.destroy();
    this.#feedLinks.delete(bootId);
  }
}
