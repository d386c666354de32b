/** Finds the subscribers of a message, and encodes it for them. */
import {
  writeBulk,
  writeBulkText,
  writePushHeader,
  type RespVersion,
} from '../../base/resp/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import { matchesGlob } from '../request/glob.ts';
import { latin1 } from '../request/request.ts';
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
  const word = kind === 'shardChannel' ? 'smessage' : 'message';
  const subscribers = audience.subscribers(kind, latin1(channel, 0, channel.length));
  if (subscribers.size > 0)
    deliveries.push(new Delivery(subscribers, word, [channel, message], key));
  if (kind === 'shardChannel') return deliveries;
  for (const pattern of audience.entries.pattern.keys()) {
    if (!matchesGlob(audience.globs.get(pattern) ?? pattern, channel)) continue;
    const parts = [Buffer.from(pattern, 'latin1'), channel, message];
    deliveries.push(new Delivery(audience.subscribers('pattern', pattern), 'pmessage', parts, key));
  }
  return deliveries;
}

export const receiversOf = (deliveries: readonly Delivery[]): number =>
  deliveries.reduce((sum, { sessions }) => sum + sessions.size, 0);

/** One message for the subscribers of a channel or pattern. For many, it is encoded once. */
class Delivery {
  readonly sessions: ReadonlySet<Session>;
  readonly #word: string;
  readonly #parts: readonly Uint8Array[];
  readonly #key: Uint8Array | undefined;
  readonly #bytes: number;
  readonly #encoded: Partial<Record<number, Uint8Array<ArrayBuffer>>> = {};

  constructor(
    sessions: ReadonlySet<Session>,
    word: string,
    parts: readonly Uint8Array[],
    key: Uint8Array | undefined,
  ) {
    this.sessions = sessions;
    this.#word = word;
    this.#parts = parts;
    this.#key = key;
    this.#bytes = parts.reduce((sum, part) => sum + part.length, FRAMING_BYTES);
  }

  /** False if the client may not see the key. */
  sendTo(session: Session): boolean {
    const { version, user } = session;
    if (this.#key !== undefined && user?.access?.sees(this.#key) === false) return false;
    if (this.sessions.size * this.#bytes > COPIED_BYTES_MAX)
      session.pushShared((this.#encoded[version] ??= this.#encode(version)));
    else session.push((out) => this.#write(out, version));
    return true;
  }

  #encode(version: RespVersion): Uint8Array<ArrayBuffer> {
    const out = new OutputBuffer(this.#bytes);
    this.#write(out, version);
    return out.bytes.slice(0, out.length);
  }

  #write(out: OutputBuffer, version: RespVersion): void {
    writePushHeader(out, this.#parts.length + 1, version);
    writeBulkText(out, this.#word);
    for (const part of this.#parts) writeBulk(out, part);
  }
}
