/** Configurable limits on a single request. */

import { invariant } from '../runtime/index.ts';

export interface RequestLimits {
  /**
   * Arguments of one request, including the command name. Exceeding it is a protocol error, because
   * the rest of the stream could not be distinguished from further arguments.
   */
  readonly argumentCountMax: number;
  /**
   * Bytes of one argument. A larger one, up to `ARGUMENT_BYTES_CEILING`, is discarded as it arrives
   * and answered with an error. The connection stays open.
   */
  readonly argumentBytesMax: number;
  /** Bytes of one request, headers included. A larger one is skipped as well. */
  readonly requestBytesMax: number;
  /** Bytes of an inline request or of a header without its line end. More is a protocol error. */
  readonly lineBytesMax: number;
}

export const REQUEST_LIMITS: RequestLimits = Object.freeze({
  argumentCountMax: 1024 * 1024,
  argumentBytesMax: 1024 * 1024,
  requestBytesMax: 64 * 1024 * 1024,
  lineBytesMax: 64 * 1024,
});

/** A declared length above this is a protocol error, whatever the limits say. */
export const ARGUMENT_BYTES_CEILING = 512 * 1024 * 1024;

/** The maximum of `requestBytesMax`, because offsets in a request are 32-bit. */
export const REQUEST_BYTES_CEILING = 1024 * 1024 * 1024;

/** Limits for unauthenticated clients, as in Redis. */
export const UNAUTHENTICATED_ARGUMENT_COUNT_MAX = 10;
export const UNAUTHENTICATED_ARGUMENT_BYTES_MAX = 16 * 1024;

/** @throws {InvariantError} if a limit is outside the range that the parser supports. */
export function checkRequestLimits(limits: RequestLimits): void {
  const { argumentCountMax, argumentBytesMax, requestBytesMax, lineBytesMax } = limits;
  invariant(
    isWithin(argumentCountMax, 16, 2 ** 31 - 1),
    'argumentCountMax is outside 16 to 2,147,483,647',
  );
  invariant(
    isWithin(argumentBytesMax, 1024, ARGUMENT_BYTES_CEILING),
    'argumentBytesMax is outside 1 KiB to 512 MiB',
  );
  invariant(
    isWithin(requestBytesMax, 1024, REQUEST_BYTES_CEILING),
    'requestBytesMax is outside 1 KiB to 1 GiB',
  );
  invariant(isWithin(lineBytesMax, 32, 2 ** 24), 'lineBytesMax is outside 32 bytes to 16 MiB');
}

function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

/** Limits on the replies that a client accepts. */
export interface ReplyLimits {
  /** Nesting depth of arrays, maps and sets. */
  readonly depthMax: number;
  /** Elements of one array or set, or keys and values of one map. */
  readonly elementCountMax: number;
  /** Total bytes of one reply, including nested elements. */
  readonly replyBytesMax: number;
  /** Bytes of a header or of a reply that is one line. */
  readonly lineBytesMax: number;
}

export const REPLY_LIMITS: ReplyLimits = Object.freeze({
  depthMax: 32,
  elementCountMax: 2 ** 27,
  replyBytesMax: 1024 * 1024 * 1024,
  lineBytesMax: 64 * 1024,
});
