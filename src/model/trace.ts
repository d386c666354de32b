/** A client's trace context, and the spans that a node reports for its commands. */
import type { Epoch, ShardId } from './ids.ts';

/**
 * `version-trace-span-flags`, in lower case: W3C Trace Context. Later versions than 00 may have
 * more after another hyphen.
 */
const TRACE_PARENT =
  /^(?!ff|00.{54})[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(?:-.*)?$/s;
const SAMPLED = 1;

/** Identifies a span and its trace. */
export interface TraceContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

export interface TracedCommand {
  readonly parent: TraceContext;
  readonly command: string;
  /** On the wall clock, in µs. */
  readonly startUs: number;
  readonly durationUs: number;
  readonly isFailed: boolean;
  readonly hits: number;
  readonly misses: number;
  /** In a cluster. */
  readonly tenant?: string;
  readonly shard?: ShardId;
  readonly epoch?: Epoch;
  /** From the start until a replica had what the command wrote, if one had it in time. */
  readonly replicatedUs?: number;
}

/** Exports spans. It must never block, even if the export fails. */
export interface TraceSink {
  readonly spansSent: number;
  readonly spansLost: number;
  record(command: TracedCommand): void;
}

/** Undefined if the text is not a valid `traceparent`. */
export function parseTraceParent(text: string): TraceContext | undefined {
  const [, traceId, spanId, flags] = TRACE_PARENT.exec(text) ?? [];
  if (traceId === undefined) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & SAMPLED) !== 0 };
}
