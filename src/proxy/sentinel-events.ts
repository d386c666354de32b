/**
 * Tells Sentinel clients of the port for data that they have another primary.
 *
 * Each subscriber has its own primary, so these messages do not go through Pub/Sub. Subscriptions
 * made before a login are kept only here, so no message of any tenant can reach them.
 */
import { globMatcher, type Call, type Session } from '../node/index.ts';
import {
  writeArrayHeader,
  writeBulkText,
  writeInteger,
  writeNull,
  writePushHeader,
  type RespVersion,
} from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import type { Offer } from './sentinel-choice.ts';
import type { SentinelRequest } from './sentinel-replies.ts';

/** Sentinel's channels begin with a sign. node-redis also uses `[-+]sdown` and `switch-master`. */
const EVENT_NAME = /^(?:(?:[-+]|\[[-+]{2}\])[a-z-]{1,40}|switch-master)$/;
const FAILURE_EVENT = /(?:switch-master|[so]down)$/;
/** The most subscriptions of each kind outside Pub/Sub. */
const NAMES_MAX = 64;
const NAME_BYTES_MAX = 256;

export const isSentinelEvent = (name: string): boolean => EVENT_NAME.test(name);

type Kind = 'channel' | 'pattern';
type Names = Readonly<Record<Kind, Set<string>>>;

export const noNames = (): Names => ({ channel: new Set(), pattern: new Set() });
export const countOf = ({ channel, pattern }: Names): number => channel.size + pattern.size;

interface Subscriber {
  /** Its subscriptions from before a login. */
  readonly names: Names;
  /** Undefined until the usable proxies are known. */
  primary: Offer | undefined;
}

export interface SentinelEventsHost {
  /** Undefined: not known yet. */
  primaryFor(session: Session): Offer | undefined;
  isUsable(proxy: Offer): boolean;
  namesFor(session: Session): readonly string[];
}

export class SentinelEvents {
  readonly #host: SentinelEventsHost;
  readonly #subscribers = new Map<Session, Subscriber>();

  constructor(host: SentinelEventsHost) {
    this.#host = host;
  }

  /** Whether the client has subscribed to anything without a login. */
  isSubscribed(session: Session): boolean {
    const names = this.#subscribers.get(session)?.names;
    return names !== undefined && countOf(names) > 0;
  }

  /** To be called when a client that has logged in subscribes. */
  notice(call: Call): void {
    const isOfFailures = (name: string): boolean =>
      isSentinelEvent(name) && FAILURE_EVENT.test(name);
    if (namesIn(call).some(isOfFailures)) this.#subscriberOf(call.session);
  }

  /**
   * Subscribes a client that has not logged in. Returns false if a name is not a Sentinel event.
   *
   * @param allowsAll whether the name `*` counts as one
   */
  subscribe(call: Call, kind: Kind, allowsAll: boolean): boolean {
    const added = namesIn(call);
    if (!added.every((name) => isSentinelEvent(name) || (allowsAll && name === '*'))) return false;
    return subscribe(call, this.#subscriberOf(call.session).names, kind);
  }

  /** The same for `UNSUBSCRIBE`. Returns false if the client has never subscribed. */
  unsubscribe(call: Call, kind: Kind): boolean {
    const names = this.#subscribers.get(call.session)?.names;
    if (names === undefined) return false;
    unsubscribe(call, names, kind);
    return true;
  }

  forget(session: Session): void {
    this.#subscribers.delete(session);
  }

  /** To be called when the usable proxies have changed. */
  review(): void {
    for (const [session, subscriber] of this.#subscribers) {
      const old = subscriber.primary;
      const next = this.#host.primaryFor(session);
      subscriber.primary = next;
      if (old === undefined || next === undefined || old.name === next.name) continue;
      const names = session.authenticated ? session.subscriptions?.names : subscriber.names;
      if (names === undefined) continue;
      const { version } = session;
      const out = new OutputBuffer(256);
      for (const name of this.#host.namesFor(session)) {
        const from = `${name} ${old.host} ${old.port}`;
        if (!this.#host.isUsable(old)) writeEvent(out, version, names, '+sdown', `master ${from}`);
        writeEvent(out, version, names, '+switch-master', `${from} ${next.host} ${next.port}`);
      }
      if (out.length > 0) session.push((to) => to.append(out.view()));
    }
  }

  #subscriberOf(session: Session): Subscriber {
    const subscriber = this.#subscribers.get(session) ?? {
      names: noNames(),
      primary: this.#host.primaryFor(session),
    };
    this.#subscribers.set(session, subscriber);
    return subscriber;
  }
}

function namesIn(call: SentinelRequest): string[] {
  return Array.from({ length: call.count - 1 }, (_, index) => call.text(index + 1));
}

/** Returns false, without a reply, if there would be too many. */
export function subscribe(call: SentinelRequest, names: Names, kind: Kind): boolean {
  const added = namesIn(call);
  if (new Set([...names[kind], ...added]).size > NAMES_MAX) return false;
  if (added.some(({ length }) => length > NAME_BYTES_MAX)) return false;
  for (const name of added) {
    names[kind].add(name);
    confirm(call, name, names);
  }
  return true;
}

export function unsubscribe(call: SentinelRequest, names: Names, kind: Kind): void {
  const removed = call.count > 1 ? namesIn(call) : [...names[kind]];
  for (const name of removed) {
    names[kind].delete(name);
    confirm(call, name, names);
  }
  if (removed.length === 0) confirm(call, undefined, names);
}

function confirm(call: SentinelRequest, name: string | undefined, names: Names): void {
  const { out, version } = call;
  writePushHeader(out, 3, version);
  writeBulkText(out, call.word(0));
  if (name === undefined) writeNull(out, version);
  else writeBulkText(out, name);
  writeInteger(out, countOf(names));
}

/** The reply to a RESP2 subscriber's `PING`. */
export function writePong(call: SentinelRequest): void {
  writeArrayHeader(call.out, 2);
  writeBulkText(call.out, 'pong');
  writeBulkText(call.out, call.count > 1 ? call.text(1) : '');
}

/** Writes one message for each subscription that matches the channel. */
export function writeEvent(
  out: OutputBuffer,
  version: RespVersion,
  names: Names,
  channel: string,
  message: string,
): void {
  const push = (...parts: readonly string[]): void => {
    writePushHeader(out, parts.length, version);
    for (const part of parts) writeBulkText(out, part);
  };
  if (names.channel.has(channel)) push('message', channel, message);
  for (const pattern of names.pattern) {
    const matches = globMatcher(Buffer.from(pattern, 'latin1'), { isOfChannels: true });
    if (matches(Buffer.from(channel))) push('pmessage', pattern, channel, message);
  }
}
