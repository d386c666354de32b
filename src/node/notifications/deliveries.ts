/** Finds the subscribers of a message, and encodes it for them. */
import {
  writeBulk,
  writeBulkText,
  writePushHeader,
  type RespVersion,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import { SharedMessages } from '../connection/shared-messages.ts';
import { matchesGlob } from '../request/glob.ts';
import { latin1 } from '../request/request.ts';
import { BYTES_AT_ONCE, STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';
import type { Audience, ChannelKind } from '../connection/subscriptions.ts';

/** Writing this much to subscribers one by one is cheaper than allocating a shared message. */
const COPIED_BYTES_MAX = 1024;
const FRAMING_BYTES = 100;

/** @param key the key that the message reveals: only users who may see it get the message */
export function deliveriesOf(
  audience: Audience<Session> | undefined,
  kind: ChannelKind,
  channel: Uint8Array,
  message: Uint8Array,
  key?: Uint8Array,
): Delivery[] {
  const deliveries: Delivery[] = [];
  if (audience === undefined) return deliveries;
  const content: Content = { audience, channel, message, key, tail: undefined };
  const name = latin1(channel, 0, channel.length);
  const subscribers = audience.subscribers(kind, name);
  if (subscribers.size > 0) deliveries.push(new Delivery(subscribers, kind, name, content));
  if (kind === 'shardChannel') return deliveries;
  for (const pattern of audience.entries.pattern.keys()) {
    if (!matchesGlob(audience.globs.get(pattern) ?? pattern, channel)) continue;
    const sessions = audience.subscribers('pattern', pattern);
    deliveries.push(new Delivery(sessions, 'pattern', pattern, content));
  }
  return deliveries;
}

export const receiversOf = (deliveries: readonly Delivery[]): number =>
  deliveries.reduce((sum, { sessions }) => sum + sessions.size, 0);

/** Whether they are too many bytes for one turn. */
export const areLarge = (deliveries: readonly Delivery[]): boolean =>
  deliveries.reduce((sum, { sessions, bytes }) => sum + sessions.size * bytes, 0) > BYTES_AT_ONCE;

export function sendAtOnce(deliveries: readonly Delivery[]): void {
  for (const each of deliveries) for (const session of each.sessions) each.sendTo(session);
}

/** Empties the list, so that each encoding is freed once it is sent. */
export function* sendInSteps(deliveries: Delivery[]): Work {
  let [clients, bytes] = [0, 0];
  deliveries.reverse();
  for (let each; (each = deliveries.pop()) !== undefined;) {
    for (const session of each.sessions) {
      if (each.isFor(session)) each.sendTo(session);
      bytes += each.bytes;
      if (++clients < STEP_ITEMS && bytes < STEP_BYTES) continue;
      clients = bytes = 0;
      yield;
    }
  }
}

/** What all deliveries of a message share. */
interface Content {
  readonly audience: Audience<Session>;
  readonly channel: Uint8Array;
  readonly message: Uint8Array;
  readonly key: Uint8Array | undefined;
  /** A long message as RESP. It is sent apart from its head, which differs by pattern. */
  tail: SharedMessages | undefined;
}

const WORDS = { channel: 'message', pattern: 'pmessage', shardChannel: 'smessage' } as const;

/** One message for the subscribers of a channel or pattern. For many, it is encoded once. */
class Delivery {
  readonly sessions: ReadonlySet<Session>;
  /** At least its size for one subscriber. */
  readonly bytes: number;
  readonly #kind: ChannelKind;
  readonly #name: string;
  readonly #content: Content;
  readonly #encoded: Partial<Record<number, SharedMessages>> = {};

  constructor(sessions: ReadonlySet<Session>, kind: ChannelKind, name: string, content: Content) {
    this.sessions = sessions;
    this.#kind = kind;
    this.#name = name;
    this.#content = content;
    const patternBytes = kind === 'pattern' ? name.length : 0;
    this.bytes = FRAMING_BYTES + patternBytes + content.channel.length + content.message.length;
  }

  /** Whether the client is still subscribed. */
  isFor(session: Session): boolean {
    return this.#content.audience.has(session, this.#kind, this.#name);
  }

  /** Skips a client that may not see the key. */
  sendTo(session: Session): void {
    const { version, user } = session;
    const content = this.#content;
    const { key, message } = content;
    if (key !== undefined && user?.access?.sees(key) === false) return;
    if (message.length > STEP_BYTES) {
      content.tail ??= SharedMessages.encode(this.bytes, (out) => writeBulk(out, message));
      session.push((out) => this.#writeHead(out, version));
      session.pushShared(content.tail);
    } else if (this.sessions.size * this.bytes > COPIED_BYTES_MAX) {
      this.#encoded[version] ??= SharedMessages.encode(this.bytes, (out) =>
        this.#write(out, version),
      );
      session.pushShared(this.#encoded[version]);
    } else {
      session.push((out) => this.#write(out, version));
    }
  }

  #write(out: OutputBuffer, version: RespVersion): void {
    this.#writeHead(out, version);
    writeBulk(out, this.#content.message);
  }

  #writeHead(out: OutputBuffer, version: RespVersion): void {
    const isOfPattern = this.#kind === 'pattern';
    writePushHeader(out, isOfPattern ? 4 : 3, version);
    writeBulkText(out, WORDS[this.#kind]);
    if (isOfPattern) writeBulk(out, Buffer.from(this.#name, 'latin1'));
    writeBulk(out, this.#content.channel);
  }
}
