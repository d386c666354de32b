/**
 * Prepares a subscribe or unsubscribe command with very many names in steps, without any effect: it
 * builds the client's next set of names and the confirmations, and adds new names to the index. It
 * then takes effect at one moment, by replacing the set.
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
import { Arguments } from '../request/request.ts';
import {
  SUBSCRIPTION_BYTES,
  type Audience,
  type ChannelKind,
} from '../connection/subscriptions.ts';
import { STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';

const WORDS: Readonly<Record<ChannelKind, readonly [begun: string, ended: string]>> = {
  channel: ['subscribe', 'unsubscribe'],
  pattern: ['psubscribe', 'punsubscribe'],
  shardChannel: ['ssubscribe', 'sunsubscribe'],
};

export class SubscriptionChange {
  readonly session: Session;
  readonly audience: Audience<Session>;
  readonly kind: ChannelKind;
  /** The client's names of this kind afterwards. */
  readonly names = new Set<string>();
  /** The names that it adds or removes. */
  readonly changed: string[] = [];
  /** The change of the subscriptions' memory. */
  bytes = 0;
  readonly isBegun: boolean;
  readonly #request: Arguments;

  constructor(call: Call, audience: Audience<Session>, kind: ChannelKind, isBegun: boolean) {
    this.session = call.session;
    this.audience = audience;
    this.kind = kind;
    this.isBegun = isBegun;
    this.#request = new Arguments().load(call.keep());
  }

  /** @param out gets the confirmations */
  *prepare(out: OutputBuffer): Work {
    const { session, audience, kind, names, isBegun } = this;
    const before = session.subscriptions?.names[kind] ?? new Set();
    const isAll = this.#request.count === 1;
    for (const name of isAll ? [] : before) if (names.add(name).size % STEP_ITEMS === 0) yield;
    let count = countOf(session, kind);
    let [stepNames, stepBytes] = [0, 0];
    const isStepOver = ({ length }: string): boolean => {
      stepBytes += length;
      if (++stepNames < STEP_ITEMS && stepBytes < STEP_BYTES) return false;
      [stepNames, stepBytes] = [0, 0];
      return true;
    };
    for (const name of isAll ? before : namesIn(this.#request)) {
      if (isBegun ? !names.has(name) : isAll || names.delete(name)) {
        const sign = isBegun ? 1 : -1;
        count += sign;
        this.bytes += sign * (SUBSCRIPTION_BYTES + name.length);
        this.changed.push(name);
        if (isBegun) names.add(name);
      }
      writeChange(out, session, kind, isBegun, name, count);
      if (isStepOver(name)) yield;
    }
    // Not in the loop above: tables of equal size grow at the same name, which takes long for each.
    for (const name of isBegun ? this.changed : []) {
      audience.add(session, kind, name);
      if (isStepOver(name)) yield;
    }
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
