/**
 * Exports spans of traced commands to an OpenTelemetry collector, by OTLP over HTTP.
 *
 * Commands never wait for the collector. Spans are batched for a second; if the collector is slow
 * or down, those that overflow the queue are dropped and counted.
 */
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace, TraceFlags } from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  AlwaysOnSampler,
  BatchSpanProcessor,
  type ReadableSpan,
  type SpanExporter,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import type { TracedCommand, TraceSink } from '../../model/index.ts';
import type { Address } from '../../base/runtime/index.ts';

const TRACES_PATH = '/v1/traces';
const GATHERED_MS = 1000;
/** The most spans queued or in flight: a few megabytes. */
const SPANS_MAX = 4096;
const BATCH_SPANS = 512;
const TIMEOUT_MS = 5000;
const ENDING_MS = 2000;

export interface TraceExporterOptions {
  /** The complete URL; see `tracesUrl`. */
  readonly url: string;
  /** Where clients reach the node. */
  readonly address: Address;
  /** The node's name. */
  readonly name: string;
  /** The version of cachectl. */
  readonly version: string;
}

/**
 * Appends the OTLP traces path to a collector's base URL, unless it already ends with that path.
 */
export function tracesUrl(endpoint: string): string {
  const url = new URL(endpoint);
  const base = url.pathname.replace(/\/+$/, '');
  url.pathname = base.endsWith(TRACES_PATH) ? base : base + TRACES_PATH;
  return url.href;
}

export class TraceExporter implements TraceSink {
  spansSent = 0;
  spansLost = 0;
  readonly #provider: TracerProvider;
  readonly #place: Readonly<Record<string, string | number>>;
  #inFlight = 0;

  constructor({ url, address, name, version }: TraceExporterOptions) {
    this.#place = { 'server.address': address.host, 'server.port': address.port };
    const exporter = new OTLPTraceExporter({ url, timeoutMillis: TIMEOUT_MS });
    const processor = new BatchSpanProcessor({
      exporter: this.#counting(exporter),
      scheduledDelayMillis: GATHERED_MS,
      exportTimeoutMillis: TIMEOUT_MS,
      maxExportBatchSize: BATCH_SPANS,
      maxQueueSize: SPANS_MAX,
    });
    this.#provider = new TracerProvider({
      resource: resourceFromAttributes({
        'service.name': 'cachectl',
        'service.version': version,
        'service.instance.id': name,
      }),
      // The trace's originator has already made the sampling decision.
      sampler: new AlwaysOnSampler(),
      spanProcessors: [processor],
    });
  }

  record(traced: TracedCommand): void {
    if (this.#inFlight >= SPANS_MAX) {
      this.spansLost++;
      return;
    }
    const { parent, command, startUs, durationUs, replicatedUs } = traced;
    const tracer = this.#provider.getTracer('cachectl');
    const { traceId, spanId } = parent;
    const remote = { traceId, spanId, traceFlags: TraceFlags.SAMPLED, isRemote: true };
    const context = trace.setSpanContext(ROOT_CONTEXT, remote);
    const startTime = at(startUs);
    const span = tracer.startSpan(
      command,
      { kind: SpanKind.SERVER, startTime, attributes: { ...this.#place, ...attributesOf(traced) } },
      context,
    );
    if (traced.isFailed) span.setStatus({ code: SpanStatusCode.ERROR });
    this.#inFlight++;
    span.end(at(startUs + durationUs));
    if (replicatedUs === undefined) return;
    const inside = trace.setSpan(context, span);
    const replicate = tracer.startSpan(
      'replicate',
      { startTime: at(startUs + durationUs) },
      inside,
    );
    this.#inFlight++;
    replicate.end(at(startUs + Math.max(durationUs, replicatedUs)));
  }

  /** Flushes the remaining spans, with a short timeout. */
  async close(): Promise<void> {
    await Promise.race([
      this.#provider.shutdown().catch(() => undefined),
      new Promise((resolve) => {
        setTimeout(resolve, ENDING_MS).unref();
      }),
    ]);
  }

  #counting(exporter: OTLPTraceExporter): SpanExporter {
    return {
      export: (spans: ReadableSpan[], done) => {
        exporter.export(spans, (result) => {
          this.#inFlight -= spans.length;
          if (result.error === undefined) this.spansSent += spans.length;
          else this.spansLost += spans.length;
          done(result);
        });
      },
      shutdown: async () => exporter.shutdown(),
      forceFlush: async () => exporter.forceFlush(),
    };
  }
}

function attributesOf(traced: TracedCommand): Record<string, string | number> {
  const { command, tenant, shard, epoch, hits, misses } = traced;
  return {
    'db.system.name': 'redis',
    'db.operation.name': command,
    ...(tenant === undefined ? {} : { 'cachectl.tenant': tenant }),
    ...(shard === undefined ? {} : { 'cachectl.shard': shard }),
    ...(epoch === undefined ? {} : { 'cachectl.epoch': epoch }),
    ...(hits + misses === 0 ? {} : { 'cachectl.hits': hits, 'cachectl.misses': misses }),
  };
}

/** Whole seconds and nanoseconds, as the library wants them. */
function at(us: number): [seconds: number, nanoseconds: number] {
  const seconds = Math.floor(us / 1e6);
  return [seconds, Math.round(us - seconds * 1e6) * 1000];
}
