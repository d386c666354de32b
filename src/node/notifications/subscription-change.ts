/**
 * Prepares a subscribe or unsubscribe command: it builds the client's next set of names and the
 * confirmations, and adds new names to the index. With very many names it works in steps, on a new set,
 * and so has no effect until that set replaces the client's own.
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
import type { Arguments } from '../request/request.ts';
import {
  bytesOfSubscription,
  type Audience,
  type ChannelKind,
} from '../connection/subscriptions.ts';
import { STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';

const WORDS: Readonly<Record<ChannelKind, readonly [begun: string, ended: string]>> = {
  channel: ['subscribe', 'unsubscribe'],
  pattern: ['psubscribe', 'punsubscribe'],
  shardChannel: ['ssubscribe', 'sunsubscribe'],
};

/** Compiling a byte of a pattern costs as much as copying this many. */
const NAME_PRICE = 8;

export interface SubscriptionChange {
  readonly session: Session;
  readonly audience: Audience<Session>;
  readonly kind: ChannelKind;
  readonly isBegun: boolean;
  /** The client's names of this kind afterwards: its own set, or one that is empty at first. */
  readonly names: Set<string>;
  /** The names that it adds or removes. */
  readonly changed: string[];
  /** The change of the subscriptions' memory. */
  bytes: number;
  /** Whether it is prepared, but may not take effect yet. */
  isDelayed?: boolean;
}

/** @param out gets the confirmations */
export function* prepare(change: SubscriptionChange, request: Arguments, out: OutputBuffer): Work {
  const { session, audience, kind, names, changed, isBegun } = change;
  const before = session.subscriptions?.names[kind] ?? names;
  const [isAll, sign] = [request.count === 1, isBegun ? 1 : -1];
  const countBefore = countOf(session, kind);
  if (isAll && before.size === 0) writeChange(out, session, kind, isBegun, undefined);
  if (!isAll && before !== names) yield* eachName(before, (name) => names.add(name));
  yield* eachName(isAll ? before : namesIn(request), (name) => {
    if (isBegun ? names.size < names.add(name).size : names.delete(name) || isAll) {
      change.bytes += sign * bytesOfSubscription(kind, name);
      changed.push(name);
    }
    writeChange(out, session, kind, isBegun, name, countBefore + sign * changed.length);
  });
  // Not in the loop above: tables of equal size grow at the same name, which takes long for each.
  if (isBegun) yield* eachName(changed, (name) => audience.add(session, kind, name));
}

function* eachName(names: Iterable<string>, visit: (name: string) => unknown): Work {
  let bytes = 0;
  for (const name of names) {
    visit(name);
    if ((bytes += Math.max(NAME_PRICE * name.length, STEP_BYTES / STEP_ITEMS)) < STEP_BYTES)
      continue;
    bytes = 0;
    yield;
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
