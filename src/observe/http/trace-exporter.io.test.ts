import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { TraceExporter, tracesUrl } from './trace-exporter.ts';

test.each([
  ['http://collector:4318', 'http://collector:4318/v1/traces'],
  ['http://collector:4318/', 'http://collector:4318/v1/traces'],
  ['https://gateway/otlp', 'https://gateway/otlp/v1/traces'],
  ['https://gateway/otlp/?team=shop', 'https://gateway/otlp/v1/traces?team=shop'],
  ['http://collector:4318/v1/traces', 'http://collector:4318/v1/traces'],
])('spans for %s go to %s', (endpoint, url) => {
  expect(tracesUrl(endpoint)).toBe(url);
});

test('spans are dropped and counted if the collector never responds', async () => {
  let requests = 0;
  const silent = createServer(() => requests++);
  await new Promise<void>((resolve) => {
    silent.listen(0, '127.0.0.1', resolve);
  });
  const { port } = silent.address() as AddressInfo;
  const exporter = new TraceExporter({
    url: `http://127.0.0.1:${port}/v1/traces`,
    name: 'n1',
    version: '1',
    address: { host: '127.0.0.1', port: 7400 },
  });
  const parent = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), isSampled: true };
  const traced = {
    parent,
    command: 'GET',
    startUs: 1e15,
    durationUs: 3,
    isFailed: false,
    hits: 1,
    misses: 0,
  };
  for (let span = 0; span < 10_000; span++) exporter.record(traced);
  expect(exporter.spansLost).toBeGreaterThan(5000);
  await exporter.close();
  expect([requests > 0, exporter.spansSent]).toEqual([true, 0]);
  silent.closeAllConnections();
  silent.close();
});
