/**
 * The events that the client publishes on `node:diagnostics_channel`. No message is built for a
 * channel without subscribers. Keys are as the caller passed them.
 */
import { channel, tracingChannel } from 'node:diagnostics_channel';
import type { Clock } from '../base/runtime/index.ts';

/** The message type of each channel in `CHANNELS`. */
export interface Messages {
  /** A read-through call has ended. */
  readonly read: {
    readonly key: string;
    readonly outcome: ReadOutcome;
    readonly isStale: boolean;
    /** Time since the first of its concurrent callers began. */
    readonly durationMs: number;
  };
  /** A load from the source has ended. */
  readonly load: {
    readonly key: string;
    readonly durationMs: number;
    readonly error: unknown;
  };
  readonly node: { readonly node: string; readonly state: 'lost' | 'regained' };
  /** A cache failure that was not reported to the caller. */
  readonly trouble: {
    readonly key: string;
    readonly during: TroubleDuring;
    readonly error: unknown;
  };
  /**
   * A call to a node. Start and end share one object; `durationMs` and `error` are set at the end.
   */
  readonly call: {
    readonly command: string;
    readonly key: string | Uint8Array;
    /** The key's node as `host:port`, or `undefined` if it is not known yet. */
    readonly node: string | undefined;
    durationMs?: number;
    error?: unknown;
    /** A subscriber may set this at the start; the node then continues that trace. */
    traceParent?: string;
  };
}

export const CHANNELS = Object.freeze({
  read: channel('cachectl:read'),
  load: channel('cachectl:load'),
  node: channel('cachectl:node'),
  trouble: channel('cachectl:trouble'),
  /** `tracing:cachectl:call:start`, in its caller's context, and `tracing:cachectl:call:asyncEnd`. */
  call: tracingChannel('cachectl:call'),
});

/** Publishes the start of a call. @returns its trace context, and a function to call at its end */
export function traceCall(
  { command, key, node }: Pick<Messages['call'], 'command' | 'key' | 'node'>,
  clock: Clock,
): { readonly traceParent?: string; readonly end: (error: unknown) => void } {
  const call: Messages['call'] = { command, key, node };
  const startedUs = clock.monotonicUs();
  CHANNELS.call.start.publish(call);
  const end = (error: unknown): void => {
    call.durationMs = (clock.monotonicUs() - startedUs) / 1000;
    call.error = error;
    CHANNELS.call.asyncEnd.publish(call);
  };
  const { traceParent } = call;
  // Subscribers are user code, and may set any value.
  return typeof traceParent === 'string' ? { traceParent, end } : { end };
}

export type ReadOutcome = 'cached' | 'loaded' | 'absent' | 'failed';

/** The operation during which the cache failed. */
export type TroubleDuring = 'read' | 'store' | 'decode' | 'encode' | 'save' | 'listener';
