/** A trace from a service through the client and a node to the replica, as a collector sees it. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../src/sdk/connect.ts';
import { instrument } from '../../../src/sdk/otel.ts';
import { exchange } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly name: string;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes: ReadonlyArray<{
    readonly key: string;
    readonly value: Readonly<Record<string, unknown>>;
  }>;
}

interface Batch {
  readonly resourceSpans: ReadonlyArray<{
    readonly scopeSpans: ReadonlyArray<{ readonly spans: readonly Span[] }>;
  }>;
}

const received: Span[] = [];
const paths = new Set<string | undefined>();
let collector: Server;
let cluster: ClusterProcesses;
beforeAll(async () => {
  collector = createServer((request, response) => {
    paths.add(request.url);
    void json(request).then((body) => {
      const { resourceSpans } = body as Batch;
      for (const { scopeSpans } of resourceSpans) {
        for (const { spans } of scopeSpans) received.push(...spans);
      }
      response.writeHead(200, { 'content-type': 'application/json' }).end('{}');
    });
  });
  await new Promise<void>((resolve) => {
    collector.listen(0, '127.0.0.1', resolve);
  });
  const { port } = collector.address() as AddressInfo;
  cluster = await ClusterProcesses.start({
    nodes: 2,
    replicas: 1,
    metaPeers: 1,
    // A collector under a path prefix, as behind a gateway.
    nodeFlags: ['--otlp-endpoint', `http://127.0.0.1:${port}/collector/`],
  });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  collector.close();
  // Other test files share this process, and only the first registration counts.
  for (const api of [context, trace]) api.disable();
});

const attributesOf = ({ attributes }: Span) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]]));

test('a trace reaches the node and its replica, and untraced calls emit no spans', async () => {
  const own = new InMemorySpanExporter();
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  trace.setGlobalTracerProvider(
    new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: own })] }),
  );
  const stop = instrument();
  const cache = await connect({
    seeds: cluster.nodes.map(({ port }) => `127.0.0.1:${port}`),
    timeout: '20s',
  });
  await cache.set('untraced', '1');
  await trace.getTracer('test').startActiveSpan('request', async (span) => {
    await cache.set('user:1', 'ann');
    await Promise.all([cache.get('user:1'), cache.get('user:2')]);
    span.end();
  });
  await cache.get('untraced');
  await expect.poll(() => received.length, { timeout: 60_000 }).toBeGreaterThanOrEqual(4);
  await cache.close();
  stop();

  expect([...paths]).toEqual(['/collector/v1/traces']);
  expect(received.map(({ name }) => name).toSorted()).toEqual(['GET', 'GET', 'SET', 'replicate']);
  const calls = new Map(own.getFinishedSpans().map((one) => [one.spanContext().spanId, one]));
  for (const span of received.filter(({ name }) => name !== 'replicate')) {
    const call = calls.get(span.parentSpanId);
    expect([call?.name, call?.spanContext().traceId]).toEqual([span.name, span.traceId]);
    const place = attributesOf(span);
    expect(place['server.address']).toBe('127.0.0.1');
    expect(cluster.nodes.map((node) => node.port)).toContain(Number(place['server.port']));
    expect(call?.attributes).toMatchObject({
      'db.system.name': 'redis',
      'server.address': place['server.address'],
      'server.port': Number(place['server.port']),
    });
    expect(place).toMatchObject({
      'cachectl.tenant': 'default',
      'cachectl.shard': expect.anything(),
      'cachectl.epoch': expect.anything(),
    });
  }
  const reads = received.filter(({ name }) => name === 'GET').map(attributesOf);
  const found = reads.map((one) => [Number(one['cachectl.hits']), Number(one['cachectl.misses'])]);
  expect(found).toEqual(
    expect.arrayContaining([
      [0, 1],
      [1, 0],
    ]),
  );
  const write = received.find(({ name }) => name === 'SET');
  const replicate = received.find(({ name }) => name === 'replicate');
  expect(replicate?.parentSpanId).toBe(write?.spanId);
  expect(Number(replicate?.endTimeUnixNano)).toBeGreaterThan(Number(write?.startTimeUnixNano));
});

test('TRACE.PARENT reports whether it is sampled, and rejects an invalid context', async () => {
  const [{ port }] = cluster.nodes;
  const parent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}`;
  const refused = '-ERR traceparent is not valid W3C Trace Context\r\n';
  const expected = `:1\r\n:0\r\n:1\r\n${refused.repeat(4)}`;
  const later = parent.replace('00-', '01-');
  const requests = [
    ...[`${parent}-01`, `${parent}-00`, `${later}-01-more`],
    ...[`${parent}-01-more`, `${parent}-01x`, `${later}-01x`, 'nonsense'],
  ].map((each) => `TRACE.PARENT ${each}\r\n`);
  expect(await exchange(port, requests.join(''), expected.length)).toBe(expected);
});
