/**
 * `cachectl/otel`: OpenTelemetry spans and metrics for all clients of this process, built from
 * their diagnostics channels (`channels.ts`). It does not run in the simulator.
 *
 * A span is created only under a parent span, so background calls start no traces. Names follow the
 * semantic conventions for databases, where they apply. Nodes continue a call's trace.
 */
import {
  type Attributes,
  diag,
  metrics,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
} from '@opentelemetry/api';
import { CHANNELS, type Messages } from './channels.ts';
import { checkNames, refuse } from './values.ts';

export interface InstrumentOptions {
  /** Adds keys to spans. Keys may contain personal data. Default: false. */
  readonly keys?: boolean;
}

const NAME = 'cachectl';
const SYSTEM = { 'db.system.name': 'redis' };
const SECONDS = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];

/**
 * Starts recording spans and metrics with the providers that are currently registered.
 *
 * @returns a function that stops recording
 */
export function instrument(options: InstrumentOptions = {}): () => void {
  checkNames('instrument', options, ['keys']);
  const { keys = false } = options;
  if (typeof keys !== 'boolean') throw refuse('keys', keys, 'true or false');
  const tracer = trace.getTracer(NAME);
  const meter = metrics.getMeter(NAME);
  const inSeconds = { unit: 's', advice: { explicitBucketBoundaries: SECONDS } };
  const callSeconds = meter.createHistogram('db.client.operation.duration', inSeconds);
  const loadSeconds = meter.createHistogram('cachectl.load.duration', inSeconds);
  const reads = meter.createCounter('cachectl.reads');
  const troubles = meter.createCounter('cachectl.troubles');
  const nodeChanges = meter.createCounter('cachectl.node.changes');
  const spans = new WeakMap<object, Span>();

  const begin = (
    name: string,
    kind: SpanKind,
    key: unknown,
    { startTime, known = {} }: { startTime?: number; known?: Attributes },
  ) => {
    if (trace.getActiveSpan() === undefined) return undefined;
    const attributes = keys ? { ...known, 'cachectl.key': String(key) } : known;
    return tracer.startSpan(name, {
      kind,
      attributes,
      ...(startTime === undefined ? {} : { startTime }),
    });
  };

  const stops = [
    listen(CHANNELS.call.start, (call: Messages['call']) => {
      // Samplers see only the attributes that a span starts with.
      const span = begin(call.command, SpanKind.CLIENT, call.key, { known: attributesOf(call) });
      if (span === undefined) return;
      spans.set(call, span);
      const { traceId, spanId, traceFlags } = span.spanContext();
      const isSampled = (traceFlags & TraceFlags.SAMPLED) !== 0;
      if (isSampled) call.traceParent = `00-${traceId}-${spanId}-01`;
    }),
    listen(CHANNELS.call.asyncEnd, (call: Messages['call']) => {
      const { durationMs = 0, error } = call;
      callSeconds.record(durationMs / 1000, { ...attributesOf(call), ...errorType(error) });
      end(spans.get(call), errorType(error), error);
    }),
    listen(CHANNELS.load, ({ key, durationMs, error }: Messages['load']) => {
      loadSeconds.record(durationMs / 1000, errorType(error));
      const span = begin('cachectl.load', SpanKind.INTERNAL, key, {
        startTime: Date.now() - durationMs,
      });
      end(span, errorType(error), error);
    }),
    listen(CHANNELS.read, ({ outcome, isStale }: Messages['read']) => {
      reads.add(1, { 'cachectl.outcome': outcome, 'cachectl.stale': isStale });
    }),
    listen(CHANNELS.trouble, ({ during }: Messages['trouble']) => {
      troubles.add(1, { 'cachectl.during': during });
    }),
    listen(CHANNELS.node, ({ node, state }: Messages['node']) => {
      nodeChanges.add(1, { ...placeOf(node), 'cachectl.state': state });
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

interface Subscribable {
  subscribe(listener: (message: unknown) => void): void;
  unsubscribe(listener: (message: unknown) => void): void;
}

function listen(channel: Subscribable, listener: (message: never) => void): () => void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a channel has messages of one kind
  const untyped = listener as (message: unknown) => void;
  const guarded = (message: unknown): void => {
    try {
      untyped(message);
    } catch (error) {
      // A provider has failed. An exception in a channel's subscriber would crash the process.
      diag.error('cachectl: failed to record a span or metric', error);
    }
  };
  channel.subscribe(guarded);
  return () => channel.unsubscribe(guarded);
}

function end(span: Span | undefined, attributes: Attributes, error: unknown): void {
  if (span === undefined) return;
  span.setAttributes(attributes);
  if (error !== undefined) {
    const message = error instanceof Error ? error.message : typeof error;
    span.setStatus({ code: SpanStatusCode.ERROR, message });
  }
  span.end();
}

/** Names and values of the semantic conventions for databases. */
function attributesOf({ command, node }: Messages['call']): Attributes {
  return { ...SYSTEM, 'db.operation.name': command, ...placeOf(node) };
}

/** @param node `host:port`, with an IPv6 address in brackets */
function placeOf(node: string | undefined): Attributes {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(node ?? '') ?? [];
  return port === undefined ? {} : { 'server.address': host, 'server.port': Number(port) };
}

function errorType(error: unknown): Attributes {
  if (error === undefined) return {};
  const isCoded = error instanceof Error && 'code' in error && typeof error.code === 'string';
  return {
    'error.type': isCoded ? String(error.code) : error instanceof Error ? error.name : '_OTHER',
  };
}
