/**
 * Prepares a subscribe or unsubscribe command with very many names in steps, without any effect: it
 * builds the client's next set of names and the confirmations, and adds new names to the index. The
 * request is then executed again, and takes effect at that moment by replacing the set.
 */
import {
  writeBulk,
  writeBulkText,
  writeInteger,
  writeNull,
  writePushHeader,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from '../exec/call.ts';
import { LongReply } from '../exec/long-reply.ts';
import { Arguments, type RequestArguments } from '../exec/request.ts';
import { SUBSCRIPTION_BYTES, type Audience, type ChannelKind } from './subscriptions.ts';

const WORDS: Readonly<Record<ChannelKind, readonly [begun: string, ended: string]>> = {
  channel: ['subscribe', 'unsubscribe'],
  pattern: ['psubscribe', 'punsubscribe'],
  shardChannel: ['ssubscribe', 'sunsubscribe'],
};

const STEP_NAMES = 512;
const STEP_BYTES = 128 * 1024;

type Work = Generator<undefined, void>;

/** A `LongCommand` that only replies. */
interface Confirmations {
  step(): boolean;
  reply(): void;
  replyMore(out: OutputBuffer): boolean;
  end(): void;
}

/** The preparation is a `LongCommand`. */
export class SubscriptionChange {
  readonly session: Session;
  readonly audience: Audience<Session>;
  readonly kind: ChannelKind;
  readonly request: RequestArguments;
  /** The client's names of this kind afterwards. */
  readonly names = new Set<string>();
  /** The names that it adds or removes. */
  readonly changed: string[] = [];
  /** The change of the subscriptions' memory. */
  bytes = 0;
  isPrepared = false;
  #work: Work | undefined;
  /** Undefined once it was given away or freed. */
  #reply: LongReply | undefined;

  constructor(call: Call, audience: Audience<Session>, kind: ChannelKind, isBegun: boolean) {
    this.session = call.session;
    this.audience = audience;
    this.kind = kind;
    this.request = call.keep();
    this.#reply = new LongReply();
    this.#work = this.#prepare(this.#reply, isBegun);
  }

  step(): boolean {
    return this.#work?.next().done !== false;
  }

  /** The reply comes from executing the request again. */
  reply(): void {}

  cancel(): void {
    this.#reply?.end();
    this.#work = this.#reply = undefined;
  }

  /** A command that sends the confirmations in parts, before any further message. */
  takeConfirmations(): Confirmations {
    let reply = this.#reply;
    let steps = 0;
    this.#reply = undefined;
    const end = (): void => {
      reply?.end();
      reply = undefined;
    };
    const replyMore = (out: OutputBuffer): boolean => {
      if (reply?.more(out) !== false) end();
      return reply === undefined;
    };
    // A command that ends in its first step would send all parts at once.
    return { step: () => ++steps > 1, reply: () => {}, replyMore, end };
  }

  *#prepare(reply: LongReply, isBegun: boolean): Work {
    const { session, audience, kind, names } = this;
    // The first step is in the request's own turn, before the client is blocked.
    yield;
    const before = session.subscriptions?.names[kind] ?? new Set();
    const request = new Arguments().load(this.request);
    const isAll = request.count === 1;
    for (const name of isAll ? [] : before) if (names.add(name).size % STEP_NAMES === 0) yield;
    let count = countOf(session, kind);
    let [stepNames, stepBytes] = [0, 0];
    for (const name of isAll ? before : namesIn(request)) {
      if (isBegun ? !names.has(name) : isAll || names.delete(name)) {
        const sign = isBegun ? 1 : -1;
        count += sign;
        this.bytes += sign * (SUBSCRIPTION_BYTES + name.length);
        this.changed.push(name);
        if (isBegun) names.add(name);
        if (isBegun) audience.add(session, kind, name);
      }
      writeChange(reply.out, session, kind, isBegun, name, count);
      stepBytes += name.length;
      if (++stepNames < STEP_NAMES && stepBytes < STEP_BYTES) continue;
      reply.pack();
      [stepNames, stepBytes] = [0, 0];
      yield;
    }
    this.isPrepared = true;
  }
}

function* namesIn(request: Arguments): Generator<string> {
  for (let index = 1; index < request.count; index++) yield request.text(index);
}

/** The number of subscriptions that a confirmation of this kind reports. */
function countOf({ subscriptions }: Session, kind: ChannelKind): number {
  if (subscriptions === undefined) return 0;
  const { channel, pattern, shardChannel } = subscriptions.names;
  return kind === 'shardChannel' ? shardChannel.size : channel.size + pattern.size;
}

/** Writes a subscribe or unsubscribe confirmation; without a name, that there was none to end. */
export function writeChange(
  out: OutputBuffer,
  session: Session,
  kind: ChannelKind,
  isBegun: boolean,
  name: string | undefined,
  count = countOf(session, kind),
): void {
  const { version } = session;
  writePushHeader(out, 3, version);
  writeBulkText(out, WORDS[kind][isBegun ? 0 : 1]);
  if (name === undefined) writeNull(out, version);
  else writeBulk(out, Buffer.from(name, 'latin1'));
  writeInteger(out, count);
}
