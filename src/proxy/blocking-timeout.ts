/** Reads and rewrites the timeout of a blocking request. Pure. */
import type { Arguments, Command } from '../node/index.ts';
import { contentOf, elementsOf } from './joined-reply.ts';
import { encoded } from './request.ts';

const SECONDS = /^[\d.]+(?:e[+-]?\d+)?$/i;
const MILLISECONDS = /^(?:0|[1-9]\d*)$/;
/** A longer number is left to the node, which reads it without decoding it whole. */
const TEXT_LENGTH_MAX = 256;
/** The longest delay of a timer. The node alone counts a longer timeout. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1000;

export interface Timeout {
  /** Infinity: the request blocks until it is served. */
  readonly ms: number;
  /** The argument that holds it. */
  readonly index: number;
  readonly isInSeconds: boolean;
}

/** Undefined if the request has no timeout, or one that only the node can validate. */
export function timeoutOf(request: Arguments, { spec }: Command): Timeout | undefined {
  const index = spec.timeout?.indexIn(request);
  if (index === undefined || request.length(index) > TEXT_LENGTH_MAX) return undefined;
  const isInSeconds = spec.timeout?.unit === 'seconds';
  const text = request.text(index);
  if (!(isInSeconds ? SECONDS : MILLISECONDS).test(text)) return undefined;
  const ms = Number(text) * (isInSeconds ? 1000 : 1);
  return ms <= TIMEOUT_MS_MAX ? { ms: ms === 0 ? Infinity : ms, index, isInSeconds } : undefined;
}

/** The encoded request with the time that is left, but at least 1 ms: 0 would mean forever. */
export function withTimeLeft(request: Uint8Array, timeout: Timeout, leftMs: number): Uint8Array {
  const ms = Math.max(1, Math.ceil(leftMs));
  if (ms >= timeout.ms) return request;
  const words = elementsOf(request).map(contentOf);
  words[timeout.index] = Buffer.from(timeout.isInSeconds ? (ms / 1000).toFixed(3) : `${ms}`);
  return encoded(words);
}
