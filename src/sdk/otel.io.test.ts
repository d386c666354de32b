/** A client's spans and metrics, with the real OpenTelemetry SDK. */
import { context, diag, metrics, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  type SpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startNode, type StartedNode } from '../../test/harness/cachectl.ts';
import { connect, type CacheClient } from './connect.ts';
import { instrument } from './otel.ts';

const spans = new InMemorySpanExporter();
const measured = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
const reader = new PeriodicExportingMetricReader({ exporter: measured });

const begunWith: unknown[] = [];
let isBroken = false;
const breakable: SpanProcessor = {
  onStart({ attributes }) {
    if (isBroken) throw new Error('no room for spans');
    begunWith.push({ ...attributes });
  },
  onEnd() {},
  forceFlush: () => Promise.resolve(),
  shutdown: () => Promise.resolve(),
};

let node: StartedNode;
let cache: CacheClient;
let stop: () => void;
beforeAll(async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  trace.setGlobalTracerProvider(
    new TracerProvider({
      spanProcessors: [breakable, new SimpleSpanProcessor({ exporter: spans })],
    }),
  );
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  stop = instrument({ keys: true });
  node = await startNode();
  cache = await connect({ seeds: [node.address], timeout: '10s' });
});
afterAll(async () => {
  // Other test files share this process, and only the first registration counts.
  for (const api of [context, trace, metrics]) api.disable();
  await cache.close();
  await node[Symbol.asyncDispose]();
});

/** The names of all metrics, with the attributes and the count of each series. */
async function series(): Promise<Record<string, unknown[]>> {
  await reader.forceFlush();
  const all =
    measured
      .getMetrics()
      .at(-1)
      ?.scopeMetrics.flatMap((scope) => scope.metrics) ?? [];
  return Object.fromEntries(
    all.map(({ descriptor, dataPoints }) => [
      descriptor.name,
      dataPoints.map(({ attributes, value }) => [
        ...Object.values(attributes),
        typeof value === 'number' ? value : value.count,
      ]),
    ]),
  );
}

test('calls and loads are child spans of their caller, and all are counted', async () => {
  await cache.set('nobody', '1');
  expect(spans.getFinishedSpans()).toEqual([]);
  const failure = new TypeError('no such user');
  await trace.getTracer('test').startActiveSpan('request', async (span) => {
    await cache.incr('visits');
    await cache.set('text', 'abc');
    await expect(cache.incr('text')).rejects.toThrow('not an integer');
    await cache.getOrSet({ key: 'user', load: () => 7 });
    await expect(cache.getOrSet({ key: 'none', load: () => Promise.reject(failure) })).rejects.toBe(
      failure,
    );
    span.end();
  });
  const finished = spans.getFinishedSpans();
  const request = finished.find(({ name }) => name === 'request');
  const children = finished.filter((one) => one !== request);
  for (const { parentSpanContext } of children) {
    expect(parentSpanContext?.spanId).toBe(request?.spanContext().spanId);
  }
  const shown = children.map(({ name, status, attributes }) =>
    [name, attributes['cachectl.key'], status.message].filter(Boolean).join(' '),
  );
  expect(shown).toEqual(
    expect.arrayContaining([
      'INCRBY visits',
      'SET text',
      expect.stringMatching(/^INCRBY text 127.0.0.1:\d+: ERR value is not an integer/),
      'LEASE.GET user',
      'cachectl.load user',
      'cachectl.load none no such user',
    ]),
  );
  const place = ['127.0.0.1', expect.any(Number)];
  // Samplers decide on the attributes that are set at span start.
  expect(begunWith).toContainEqual({
    'db.system.name': 'redis',
    'db.operation.name': 'SET',
    'cachectl.key': 'text',
    'server.address': '127.0.0.1',
    'server.port': expect.any(Number),
  });
  expect(await series()).toMatchObject({
    'db.client.operation.duration': expect.arrayContaining([
      ['redis', 'SET', ...place, 2],
      ['redis', 'INCRBY', ...place, 1],
      ['redis', 'INCRBY', ...place, 'ERR_CACHECTL_SERVER', 1],
    ]),
    'cachectl.load.duration': [[1], ['TypeError', 1]],
    'cachectl.reads': [
      ['loaded', false, 1],
      ['failed', false, 1],
    ],
  });
  stop();
  spans.reset();
  await trace.getTracer('test').startActiveSpan('later', () => cache.get('text'));
  expect(spans.getFinishedSpans()).toEqual([]);
});

test('a failing provider loses its spans, but does not fail the call or the process', async () => {
  const notified: unknown[] = [];
  const notify = (...args: unknown[]): void => void notified.push(...args.map(String));
  diag.setLogger({ error: notify, warn: notify, info() {}, debug() {}, verbose() {} });
  const end = instrument();
  await trace.getTracer('test').startActiveSpan('request', async () => {
    isBroken = true;
    expect(await cache.set('unseen', '1')).toBe(true);
    expect(String(await cache.get('unseen'))).toBe('1');
    isBroken = false;
  });
  end();
  diag.disable();
  const warning = ['cachectl: failed to record a span or metric', 'Error: no room for spans'];
  expect(notified).toEqual([...warning, ...warning]);
});
