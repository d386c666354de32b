/** One request to a node, which is settled exactly once. */
import type { CachectlError } from '../../model/errors.ts';
import type { Reply } from '../../base/resp/index.ts';

export type Argument = string | Uint8Array;

/** A command with its arguments, and its parent span as a W3C `traceparent`. */
export type Arguments = readonly Argument[] & { readonly traceParent?: string };

/** Sends a command about a key within the client's timeout. */
export type Ask = (key: string, args: readonly Argument[]) => Promise<Reply>;

/** Commands that are safe to repeat. `LEASE.GET` is not, since it may issue a token. */
export const READS: ReadonlySet<Argument> = new Set(['GET', 'PTTL', 'EXISTS']);

/** Whether the command may change a key's value. */
export function changesValue([name]: readonly Argument[]): boolean {
  return !READS.has(name) && name !== 'LEASE.GET' && name !== 'TRACE.PARENT';
}

export class Call {
  readonly args: Arguments;
  /** When the call times out, on the monotonic clock. */
  readonly deadlineUs: number;
  /** True once the caller has a reply or an error. */
  isSettled = false;
  /** Whether any of it may have reached the node. */
  wasSent = false;
  /** The time that it had left when it was sent. */
  allowedUs = 0;
  /** False for the client's internal requests, which closing does not wait for. */
  isAwaited = true;
  readonly #onReply: (reply: Reply) => void;
  readonly #onError: (error: CachectlError) => void;

  constructor(
    args: Arguments,
    deadlineUs: number,
    onReply: (reply: Reply) => void,
    onError: (error: CachectlError) => void,
  ) {
    this.args = args;
    this.deadlineUs = deadlineUs;
    this.#onReply = onReply;
    this.#onError = onError;
  }

  reply(reply: Reply): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.#onReply(reply);
  }

  fail(error: CachectlError): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.#onError(error);
  }
}
