/**
 * Tracks the clients that listen for changes to keys that they have not read: with `CLIENT TRACKING
 * ... BCAST`, or by subscribing to keyspace events. Such a command is answered once its feed is
 * connected to all nodes. `MONITOR` does the same with sibling proxies.
 */
import type { MapNode } from '../model/index.ts';
import type { Domain } from '../engine/index.ts';
import type { Call, FeedHandling, NodeParts, Session } from '../node/index.ts';
import type { Reply } from '../base/resp/index.ts';
import { Feed, type FeedHost } from './feed.ts';
import type { KeySpaces } from './key-spaces.ts';
import type { Destination } from './link.ts';
import type { OtherProxies } from './other-proxies.ts';
import { isSentinelEvent } from './sentinel-events.ts';
import { isList } from '../base/resp/index.ts';

/** The prefix of keyspace event channels. */
const EVENTS = '__key';
const KEYSPACE = '__keyspace@';
const COLON = 0x3a;
const EVENTS_PATTERN = '__key*__:*';
const ALL_CHANGES = ['CLIENT', 'TRACKING', 'ON', 'BCAST'];

interface PushSetup {
  readonly feed: Feed;
  readonly listeners: Set<Session>;
  /** Whether the client still needs this feed. */
  readonly isFor: (session: Session) => boolean;
}

export class Feeds {
  readonly #node: NodeParts;
  readonly #spaces: KeySpaces;
  readonly #proxies: OtherProxies;
  /** At most one. */
  readonly #commands = new Map<'all', PushSetup>();
  /** As at a node, broadcast tracking covers all databases of a namespace. */
  readonly #changes = new Map<Session['namespace'], PushSetup>();
  /** By the tenant's number. */
  readonly #events = new Map<number, PushSetup>();
  /** Clients whose command has waited for its feed. */
  readonly #haveWaited = new WeakSet<Session>();

  constructor(node: NodeParts, spaces: KeySpaces, proxies: OtherProxies) {
    this.#proxies = proxies;
    this.#node = node;
    this.#spaces = spaces;
  }

  /** Whether the command may execute now. If not, it is blocked until its feed is connected. */
  isConnected(call: Call, handling: FeedHandling): boolean {
    const { session } = call;
    const pushSetup = this.#pushSetupFor(call, handling);
    if (pushSetup === undefined) return true;
    pushSetup.listeners.add(session);
    // Always clear the mark, so that its next command waits for its own feed.
    const hasWaited = this.#haveWaited.delete(session);
    if (hasWaited || pushSetup.feed.isWhole) return true;
    session.block({ reason: 'feed', request: call.keep() });
    pushSetup.feed.whenWhole(() => {
      this.#haveWaited.add(session);
      session.resume('feed');
    });
    return false;
  }

  /** To be called with each map, and several times a second. */
  tick(): void {
    for (const all of [this.#changes, this.#events, this.#commands]) {
      for (const [key, { feed, listeners, isFor }] of all as Map<unknown, PushSetup>) {
        for (const session of listeners) {
          const isToCome = session.isBlocked || session.transaction !== undefined;
          if (session.closed || !(isToCome || isFor(session))) listeners.delete(session);
        }
        if (listeners.size > 0) {
          feed.tick();
          continue;
        }
        feed.close();
        (all as Map<unknown, PushSetup>).delete(key);
      }
    }
  }

  close(): void {
    for (const all of [this.#changes, this.#events, this.#commands]) {
      for (const { feed } of all.values()) feed.close();
    }
  }

  #pushSetupFor(call: Call, handling: FeedHandling): PushSetup | undefined {
    const { session } = call;
    switch (handling) {
      case 'tracking':
        return wordsOf(call, 2).includes('bcast') ? this.#changesFor(session) : undefined;
      case 'monitor':
        return this.#proxies.siblings.length === 0 ? undefined : this.#commandsFor(session);
      case 'subscribe':
        return wordsOf(call, 1).some(mayBeOfEvents) ? this.#eventsFor(session) : undefined;
    }
  }

  #changesFor(session: Session): PushSetup {
    const { namespace } = session;
    let pushSetup = this.#changes.get(namespace);
    if (pushSetup === undefined) {
      const { tracking } = this.#node;
      const isFor = (it: Session): boolean =>
        it.namespace === namespace && tracking.modeOf(it)?.broadcast === true;
      const onDeaf = (): void => tracking.forgetAll(isFor);
      const onMessage = (message: Reply): void => {
        const keys = listOf(message)[1];
        if (!Array.isArray(keys)) onDeaf();
        for (const key of listOf(keys)) {
          if (key instanceof Uint8Array) tracking.broadcast(namespace, key, 0, key.length);
        }
      };
      const feed = this.#open(session, [ALL_CHANGES], { onMessage, onDeaf });
      pushSetup = { feed, listeners: new Set(), isFor };
      this.#changes.set(namespace, pushSetup);
    }
    return pushSetup;
  }

  #commandsFor(session: Session): PushSetup {
    let pushSetup = this.#commands.get('all');
    if (pushSetup === undefined) {
      const listeners = new Set<Session>();
      const isFor = (it: Session): boolean => this.#node.monitors.has(it);
      const feed = new Feed({
        runtime: this.#node.runtime,
        sources: () => this.#proxies.siblings,
        destinationOf: (proxy) => this.#destination(proxy, session.domain, [['MONITOR']]),
        onMessage: (line) => {
          if (typeof line !== 'string') return;
          const bytes = Buffer.from(`+${line}\r\n`, 'latin1');
          for (const it of listeners) if (isFor(it)) it.push((out) => out.append(bytes));
        },
        onDeaf: () => {},
      });
      pushSetup = { feed, listeners, isFor };
      this.#commands.set('all', pushSetup);
    }
    return pushSetup;
  }

  #destination(node: MapNode, domain: Domain, orders: Destination['greeting']): Destination {
    const destination = this.#spaces.destinationIn(node, { domain, user: undefined }, 2);
    return { ...destination, greeting: [...destination.greeting, ...orders] };
  }

  #eventsFor(session: Session): PushSetup {
    const tenant = session.namespace?.tenant.record.number ?? 0;
    let pushSetup = this.#events.get(tenant);
    if (pushSetup === undefined) {
      const isFor = ({ subscriptions }: Session): boolean =>
        subscriptions !== undefined &&
        [...subscriptions.names.channel, ...subscriptions.names.pattern].some(mayBeOfEvents);
      const onMessage = (message: Reply): void => {
        const [, , channel, text] = listOf(message);
        if (!(channel instanceof Uint8Array) || !(text instanceof Uint8Array)) return;
        // Users get events only for keys that they may see.
        const key = isOfKeyspace(channel) ? channel.subarray(channel.indexOf(COLON) + 1) : text;
        this.#node.pubSub.deliver(tenant, 'channel', channel, text, key);
      };
      const orders = [['PSUBSCRIBE', EVENTS_PATTERN]];
      const feed = this.#open(session, orders, { onMessage, onDeaf: () => {} });
      pushSetup = { feed, listeners: new Set(), isFor };
      this.#events.set(tenant, pushSetup);
    }
    return pushSetup;
  }

  #open(
    { domain }: Session,
    orders: ReadonlyArray<readonly string[]>,
    handlers: Pick<FeedHost, 'onMessage' | 'onDeaf'>,
  ): Feed {
    return new Feed({
      runtime: this.#node.runtime,
      sources: () => this.#spaces.living,
      destinationOf: (node) => this.#destination(node, domain, orders),
      ...handlers,
    });
  }
}

/** Whether the channel names the key and the message the event, rather than the reverse. */
const isOfKeyspace = (channel: Uint8Array): boolean =>
  Buffer.from(channel).toString('latin1', 0, KEYSPACE.length) === KEYSPACE;

/** Whether a channel or pattern can match keyspace events. */
function mayBeOfEvents(name: string): boolean {
  if (isSentinelEvent(name)) return false;
  const plain = /^[^*?[\\]*/.exec(name)?.[0] ?? '';
  return plain.startsWith(EVENTS) || (plain !== name && EVENTS.startsWith(plain));
}

function wordsOf(call: Call, from: number): string[] {
  return Array.from({ length: Math.max(0, call.count - from) }, (_, index) =>
    call.word(from + index),
  );
}

function listOf(reply: Reply | undefined): readonly Reply[] {
  return isList(reply) ? reply : [];
}
