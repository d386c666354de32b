/** Merges the replies of several nodes into one. */
import { ReplySkimmer, writeArrayHeader, writeInteger } from '../base/resp/index.ts';
import { copyBytes, invariant, newBytes, OutputBuffer } from '../base/runtime/index.ts';
import { clientsOf, giveError, giveUp, type ReplyReceiver } from './request.ts';

/** Writes the merged reply. It gets no errors unless `takesErrors` is set. */
export type Join = (out: OutputBuffer, replies: readonly Uint8Array[]) => void;

const NOT_SERVED = /^-(CLUSTERDOWN|LOADING|MOVED|TRYAGAIN) /;

/** Whether a reply means that a node is unreachable or not serving now. No client gets these. */
export const isNotServed = (reply: Uint8Array): boolean => NOT_SERVED.test(beginningOf(reply));

/** The smallest buffer that is worth borrowing. */
const JOINED_BYTES_MIN = 4096;
/** Shorter replies are merged even for a client that has left: the proxy may act on their success. */
const DROPPED_BYTES_MIN = 1024;
const ERROR_MARK = 0x2d;
const INTEGER_MARK = 0x3a;
const ARRAY_MARK = 0x2a;

/** A node's reply has the wrong shape for the command. */
class UnexpectedReply extends Error {}

export interface JoinOptions {
  readonly receiver: ReplyReceiver;
  readonly number: number;
  readonly parts: number;
  readonly join: Join;
  /** Whether the parts write. If only some succeed, the error says how many. */
  readonly changes: boolean;
  /** Called when a part's reply is complete. */
  readonly onPart?: ((part: number) => void) | undefined;
  /** Whether `join` handles errors too. */
  readonly takesErrors?: boolean;
  /** Retries when a node is not serving, given all parts' replies. False if the time is up. */
  readonly askAgain?: ((replies: readonly Uint8Array[]) => boolean) | undefined;
}

export class JoinedReply implements ReplyReceiver {
  readonly #options: JoinOptions;
  readonly #begun: Array<OutputBuffer | undefined> = [];
  readonly #replies: Uint8Array[] = [];
  #left: number;
  #isLost = false;
  /** The size of the parts so far. */
  #bytes = 0;

  constructor(options: JoinOptions) {
    this.#options = options;
    this.#left = options.parts;
  }

  get clients(): readonly ReplyReceiver[] {
    return clientsOf(this.#options.receiver);
  }

  giveReply(part: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    if (this.#isLost) return isWhole ? this.#options.onPart?.(part) : undefined;
    invariant(!(this.#replies[part] instanceof Uint8Array), 'a part has two replies');
    const begun = this.#begun[part];
    if (!isWhole || begun !== undefined) {
      const whole = (this.#begun[part] ??= new OutputBuffer((end - start) * 2));
      whole.append(bytes, start, end);
      if (isWhole) this.#replies[part] = whole.view();
    } else {
      this.#replies[part] = newBytes(end - start);
      copyBytes(bytes, start, this.#replies[part], 0, end - start);
    }
    this.#bytes += end - start;
    if (isWhole) this.#options.onPart?.(part);
    const isComplete = isWhole && --this.#left === 0;
    this.#count(isComplete ? 0 : this.#bytes);
    if (isComplete) this.#finish();
    else if (this.clients[0]?.closed === true) this.dropParts();
  }

  loseReply(): void {
    this.#abandon();
    giveUp(this.#options);
  }

  dropParts(): void {
    if (this.#bytes >= DROPPED_BYTES_MIN) this.#abandon();
  }

  #abandon(): void {
    this.#isLost = true;
    this.#begun.length = this.#replies.length = 0;
    this.#count(0);
  }

  #count(bytes: number): void {
    this.clients[0]?.holdsParts?.(this, bytes);
  }

  #finish(): void {
    const { receiver, number, parts, join, changes, takesErrors = false, askAgain } = this.#options;
    const errors = this.#replies.filter(isError);
    const isSettled =
      join === joinOneSuccess && (errors.length < parts || !errors.some(isNotServed));
    if (errors.length === 0 || takesErrors || isSettled) {
      const out = OutputBuffer.borrowing(0);
      out.reserve(this.#replies.reduce((sum, { length }) => sum + length, JOINED_BYTES_MIN));
      try {
        join(out, this.#replies);
      } catch (error) {
        // A malformed reply must not crash the proxy.
        const message = error instanceof UnexpectedReply ? `: ${error.message}` : '';
        giveError({ receiver, number }, `ERR a node sent an unexpected reply${message}`);
        return;
      }
      receiver.giveReply(number, out.bytes, 0, out.length, true);
      out.clear();
      return;
    }
    if (errors.some(isNotServed)) {
      if (askAgain?.(this.#replies) !== true) giveUp(this.#options);
      return;
    }
    const text = Buffer.from(errors[0]).toString('latin1', 1).trimEnd();
    const done = parts - errors.length;
    const rest = changes && done > 0 ? ` (${done} of ${parts} parts were executed)` : '';
    giveError({ receiver, number }, text + rest);
  }
}

/** Uses the first reply, for commands that all nodes answer alike. */
const joinSame: Join = (out, replies) => {
  kindOf(replies);
  out.append(replies[0]);
};

/** For `SCRIPT KILL`: a success if there is one, or else the error of a node that runs a script. */
const joinOneSuccess: Join = (out, replies) => {
  const busy = replies.filter((reply) => !beginningOf(reply).startsWith('-NOTBUSY '));
  out.append(busy.find((reply) => !isError(reply)) ?? busy.at(0) ?? replies[0]);
};

const RUNNING_FUNCTION = /^[*%]\d\r\n\$14\r\nrunning_script\r\n[*%]\d/;

/** For `FUNCTION STATS`: a reply that names a running function, or else the first. */
export const joinFunctionStats: Join = (out, replies) => {
  const isRunning = (reply: Uint8Array): boolean =>
    RUNNING_FUNCTION.test(Buffer.from(reply.subarray(0, 40)).toString('latin1'));
  out.append(replies.find(isRunning) ?? replies[0]);
};

/** The RESP type byte of the replies, which must all have the same. */
function kindOf(replies: readonly Uint8Array[]): number {
  const [[kind]] = replies;
  for (const reply of replies) {
    if (reply[0] !== kind) throw new UnexpectedReply(beginningOf(reply));
  }
  return kind;
}

/** The elements of an array, which must number `count` if that is given. */
function listOf(reply: Uint8Array, count?: number): Uint8Array[] {
  const elements = reply[0] === ARRAY_MARK ? elementsOf(reply) : undefined;
  if (elements === undefined || elements.length !== (count ?? elements.length)) {
    throw new UnexpectedReply(beginningOf(reply));
  }
  return elements;
}

const beginningOf = (reply: Uint8Array): string =>
  Buffer.from(reply.subarray(0, 100)).toString('latin1').split('\r\n')[0];

/** Combines integers, or arrays of integers element by element. */
function joinNumbers(combine: (one: number, other: number) => number): Join {
  return (out, replies) => {
    if (kindOf(replies) === INTEGER_MARK) {
      writeInteger(out, replies.map(integerOf).reduce(combine));
      return;
    }
    const { length } = listOf(replies[0]);
    const lists = replies.map((reply) => listOf(reply, length).map(integerOf));
    writeArrayHeader(out, lists[0].length);
    for (const [place, first] of lists[0].entries()) {
      writeInteger(
        out,
        lists.slice(1).reduce((sum, list) => combine(sum, list[place]), first),
      );
    }
  };
}

/** Concatenates arrays. For any other type, uses the first reply. */
export const joinLists: Join = (out, replies) => {
  if (kindOf(replies) !== ARRAY_MARK) {
    joinSame(out, replies);
    return;
  }
  writeArrayHeader(
    out,
    replies.reduce((sum, reply) => sum + countOf(reply), 0),
  );
  for (const reply of replies) out.append(reply, headerEnd(reply));
};

/** Restores the order of the keys. `places[part]` has the positions of that part's keys. */
export function joinInPlaces(places: ReadonlyArray<readonly number[]>): Join {
  return (out, replies) => {
    const ordered: Uint8Array[] = [];
    for (const [part, reply] of replies.entries()) {
      for (const [index, element] of listOf(reply, places[part].length).entries()) {
        ordered[places[part][index]] = element;
      }
    }
    writeArrayHeader(out, ordered.length);
    for (const element of ordered) out.append(element);
  };
}

/** Merges `PUBSUB` replies: deduplicates channel names, and sums counts. */
export const joinChannels: Join = (out, replies) => {
  if (replies[0][0] === INTEGER_MARK) {
    writeInteger(
      out,
      replies.map(integerOf).reduce((one, other) => one + other),
    );
    return;
  }
  const lists = replies.map(elementsOf);
  const hasNumbers = lists.some((list) => list[1]?.[0] === INTEGER_MARK);
  if (!hasNumbers) {
    const names = new Map(lists.flat().map((name) => [Buffer.from(name).toString('latin1'), name]));
    writeArrayHeader(out, names.size);
    for (const name of names.values()) out.append(name);
    return;
  }
  writeArrayHeader(out, lists[0].length);
  for (const [place, element] of lists[0].entries()) {
    if (place % 2 === 0) out.append(element);
    else
      writeInteger(
        out,
        lists.reduce((sum, list) => sum + integerOf(list[place]), 0),
      );
  }
};

/** The newest entries of all slow logs; `count` is negative for all of them. */
export function joinSlowLogs(count: number): Join {
  return (out, replies) => {
    const timeOf = (entry: Uint8Array): number => integerOf(listOf(entry)[1]);
    const entries = replies
      .flatMap((reply) => listOf(reply))
      .map((entry) => ({ entry, time: timeOf(entry) }));
    const newest = entries
      .toSorted((one, other) => other.time - one.time)
      .slice(0, count < 0 ? undefined : count);
    writeArrayHeader(out, newest.length);
    for (const { entry } of newest) out.append(entry);
  };
}

/** Chooses the merge by the command's `response_policy` tip, as Redis defines it. */
export function joinBy(tips: readonly string[] | undefined = []): Join {
  const policy = tips.find((tip) => tip.startsWith('response_policy:'))?.split(':')[1];
  switch (policy) {
    case 'agg_sum':
      return joinNumbers((one, other) => one + other);
    case 'agg_min':
    case 'agg_logical_and':
      return joinNumbers((one, other) => Math.min(one, other));
    case 'one_succeeded':
      return joinOneSuccess;
    case undefined:
      return joinLists;
    default:
      return joinSame;
  }
}

function integerOf(reply: Uint8Array): number {
  const text = Buffer.from(reply).toString('latin1', 1).trimEnd();
  const value = Number(text);
  if (text === '' || !Number.isSafeInteger(value)) throw new UnexpectedReply(text.slice(0, 100));
  return value;
}

/** Undefined if the reply is not an integer. */
export function integerIn(reply: Uint8Array): number | undefined {
  return reply[0] === INTEGER_MARK ? Number(Buffer.from(reply).toString('latin1', 1)) : undefined;
}

/** The contents of a bulk string. */
export function contentOf(element: Uint8Array): Uint8Array {
  return element.subarray(headerEnd(element), -LINE_END_BYTES);
}

const LINE_FEED = 0x0a;
const LINE_END_BYTES = 2;

export function headerEnd(reply: Uint8Array): number {
  return reply.indexOf(LINE_FEED) + 1;
}

function countOf(reply: Uint8Array): number {
  return integerOf(reply.subarray(0, headerEnd(reply)));
}

/** The elements of an array, still encoded. */
export function elementsOf(reply: Uint8Array): Uint8Array[] {
  const skimmer = new ReplySkimmer();
  const elements: Uint8Array[] = [];
  let start = headerEnd(reply);
  skimmer.push(reply, start, reply.length);
  while (skimmer.next()) {
    elements.push(reply.subarray(start, skimmer.position));
    start = skimmer.position;
  }
  return elements;
}

export const isError = (reply: Uint8Array): boolean => reply[0] === ERROR_MARK;
