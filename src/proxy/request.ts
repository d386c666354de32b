/** Types and helpers for a forwarded request and the receiver of its reply. */
import { encodeRequest, writeArrayHeader, writeBulk } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import type { Script } from './script-texts.ts';

/**
 * Receives a reply: a client, or an object that merges replies for one. A taker is never reused for
 * another client, so a late reply cannot reach the wrong one.
 */
export interface ReplyReceiver {
  /** `bytes[start, end)` is a reply or a part of it, and is valid only during the call. */
  giveReply(number: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void;
  /** The reply will not come, or not be completed. Its client is disconnected. */
  loseReply(number: number): void;
  /** The clients on whose behalf it waits; absent: it is a client itself. */
  readonly clients?: readonly ReplyReceiver[];
  /** For a client: whether it has disconnected. */
  readonly closed?: boolean;
  /** For a client: whether it has closed its side. */
  readonly hasEnded?: boolean;
  /** For a client: whether one of its requests was given up. */
  readonly hasLostReply?: boolean;
  /** For a client: counts the bytes that are kept for one of its replies. */
  holdsParts?(holder: { dropParts(): void }, bytes: number): void;
  /** Scripts that the request calls by digest. Whichever node gets it is sent them first. */
  readonly scripts?: readonly Script[];
}

/** Discards the reply. */
export const DISCARD_REPLY: ReplyReceiver = { giveReply() {}, loseReply() {}, clients: [] };

export const clientsOf = (receiver: ReplyReceiver): readonly ReplyReceiver[] =>
  receiver.clients ?? [receiver];

/**
 * Whether it must not be sent: its client's pipeline has a gap, or it only reads and every client
 * that waited for it has disconnected.
 */
export function isAbandoned({
  receiver,
  effect,
}: Pick<RequestInfo, 'receiver' | 'effect'>): boolean {
  return clientsOf(receiver).every(
    ({ closed, hasLostReply }) => hasLostReply === true || (effect === READS && closed === true),
  );
}

/** Collects a reply that may come in parts, and calls `done` with all of it. */
export function whenWhole(client: ReplyReceiver, done: (reply: Uint8Array) => void): ReplyReceiver {
  const parts = new OutputBuffer(256);
  return {
    clients: clientsOf(client),
    giveReply(_, bytes, start, end, isWhole) {
      parts.append(bytes, start, end);
      if (isWhole) done(parts.view());
    },
    loseReply: (number) => client.loseReply(number),
  };
}

/** A request of the proxy itself. */
export function encoded(words: ReadonlyArray<string | Uint8Array>): Uint8Array {
  const out = new OutputBuffer(256);
  encodeRequest(out, words);
  return out.view();
}

const NOTHING = new Uint8Array(0);

/** Drops the replies of a client that has turned them off, but keeps its requests in order. */
class Unheard implements ReplyReceiver {
  readonly #client: ReplyReceiver;

  constructor(client: ReplyReceiver) {
    this.#client = client;
  }

  get clients(): readonly ReplyReceiver[] {
    return [this.#client];
  }

  giveReply(number: number, _: Uint8Array, __: number, ___: number, isWhole: boolean): void {
    if (isWhole) this.#client.giveReply(number, NOTHING, 0, 0, true);
  }

  loseReply(number: number): void {
    this.#client.loseReply(number);
  }
}

/** The taker for the client's current request. */
export function receiverFor(client: ReplyReceiver & { readonly replyMode: string }): ReplyReceiver {
  return client.replyMode === 'on' ? client : new Unheard(client);
}

/** Whether a request writes, which decides whether it is safe to retry. */
export type Effect = typeof CHANGES | typeof READS;
export const CHANGES = 0;
/** It changes nothing. */
export const READS = 1;

/** Replaces the shard in a request for a node itself, which is never held or retried. */
export const NO_SHARD = -1;

/** A request's metadata. */
export interface RequestInfo {
  readonly receiver: ReplyReceiver;
  /** Identifies the request to its taker. */
  readonly number: number;
  readonly shard: number;
  readonly effect: Effect;
  /** The number of replies. A transaction has several, and only the last is delivered. */
  readonly replies: number;
  /** Its arrival, on the monotonic clock. */
  readonly sinceUs: number;
}

/** A request with its bytes, so that it can be held or sent again. */
export interface Request extends RequestInfo {
  readonly bytes: Uint8Array;
}

/** Answers with a whole reply. */
export function give(
  { receiver, number }: Pick<RequestInfo, 'receiver' | 'number'>,
  reply: Uint8Array,
): void {
  receiver.giveReply(number, reply, 0, reply.length, true);
}

/** Gives a request up. A Redis that cannot answer closes the connection too. */
export function giveUp({ receiver, number }: Pick<RequestInfo, 'receiver' | 'number'>): void {
  receiver.loseReply(number);
}

/** Answers with an error, whose text begins with its code. */
export function giveError(to: Pick<RequestInfo, 'receiver' | 'number'>, text: string): void {
  give(to, Buffer.from(`-${text.replaceAll(/[\r\n]/g, ' ')}\r\n`, 'latin1'));
}

/** A request's arguments: argument `i` is `bytes[starts[i], ends[i])`. */
export interface Arguments {
  readonly bytes: Uint8Array;
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  readonly count: number;
}

export const sizeOf = ({ starts, ends, count }: Arguments): number => ends[count - 1] - starts[0];

/** RESP-encoded arguments are at least five bytes apart, which identifies that encoding. */
const GAP_BYTES_MIN = 5;
const LINE_END = Buffer.from('\r\n');

/** Writes the whole request or nothing, since a partial one would corrupt the next. */
export function writeRequest(out: OutputBuffer, request: Arguments): void {
  const before = out.length;
  try {
    writeWhole(out, request);
  } catch (error) {
    out.length = before;
    throw error;
  }
}

/** Copies the original encoding in one piece if possible. */
function writeWhole(out: OutputBuffer, { bytes, starts, ends, count }: Arguments): void {
  writeArrayHeader(out, count);
  const isAsSent = count > 1 && starts[1] - ends[0] >= GAP_BYTES_MIN;
  if (!isAsSent) {
    for (let index = 0; index < count; index++) writeBulk(out, bytes, starts[index], ends[index]);
    return;
  }
  writeBulk(out, bytes, starts[0], ends[0]);
  // Everything after the first argument's line end is already encoded, headers included.
  out.append(bytes, ends[0] + LINE_END.length, ends[count - 1]);
  out.append(LINE_END);
}

/** A copy of the request. */
export function bytesOf(call: Arguments): Uint8Array {
  const out = new OutputBuffer(256);
  writeRequest(out, call);
  return out.view();
}
