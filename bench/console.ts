/**
 * Frame rate of the console with a large cluster.
 *
 *     npm run bench -- console [--nodes 100] [--shards 1000] [--seconds 10]
 *
 * The built page is served as meta peers do it, with made answers: every figure differs from one
 * answer to the next, and ten shards a second change their primaries. In Chromium without a graphics
 * card, a frame counts when the page is asked to draw it. What the page itself takes of its thread
 * says more on a machine that does other work.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import fastify from 'fastify';
import { z } from 'zod';
import { buildConsole } from '../scripts/console.ts';
import { serveConsole } from '../src/meta/http/console.ts';
import { findBrowser, startBrowser } from '../test/harness/browser.ts';
import { MadeCluster } from './support/made-cluster.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '100' },
    shards: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '10' },
  },
});

const CHANGE_MS = 100;

/** Runs in the page: the times between one frame and the next. */
const MEASURE = `(async () => {
  const gaps = [];
  const beginMs = performance.now();
  let beforeMs = beginMs;
  while (beforeMs - beginMs < ${Number(values.seconds) * 1000}) {
    await new Promise((resolve) => requestAnimationFrame(resolve));
    const nowMs = performance.now();
    gaps.push(nowMs - beforeMs);
    beforeMs = nowMs;
  }
  return gaps;
})()`;

const executable = findBrowser();
if (executable === undefined) process.exit(1);
await buildConsole();
const cluster = new MadeCluster({ nodes: Number(values.nodes), shards: Number(values.shards) });
const server = fastify({ forceCloseConnections: true });
serveConsole(server);
server.get('/v1/status', async () => cluster.status());
server.get('/v1/usage', async () => cluster.usage());
server.get('/v1/shards', async () => cluster.shards());
server.get('/v1/events', async () => cluster.events());
server.get('/v1/moves', async () => ({ moves: [], revision: 1 }));
server.get('/v1/watch', (_request, reply) => {
  reply.hijack();
  reply.raw.writeHead(200, { 'content-type': 'text/event-stream' });
  const timer = setInterval(() => reply.raw.write(cluster.change()), CHANGE_MS);
  reply.raw.on('close', () => clearInterval(timer));
});
const address = await server.listen({ host: '127.0.0.1', port: 0 });

const browser = await startBrowser(executable);
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  await page.goto(address);
  await page.getByRole('link', { name: new RegExp(`^n${values.nodes} up`) }).waitFor();
  await sleep(3000);
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Performance.enable');
  const busySeconds = async () => {
    const { metrics } = await devTools.send('Performance.getMetrics');
    return metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN;
  };
  const busyBefore = await busySeconds();
  const gapsMs = z.array(z.number()).parse(await page.evaluate(MEASURE));
  const busy = (await busySeconds()) - busyBefore;
  const totalMs = gapsMs.reduce((sum, gapMs) => sum + gapMs, 0);
  const sorted = gapsMs.toSorted((one, other) => one - other);
  console.log(`${values.nodes} nodes, ${values.shards} shards with three copies`);
  console.log(`frames a second   ${((1000 * gapsMs.length) / totalMs).toFixed(1)}`);
  console.log(
    `between frames    p50 ${ms(sorted, 0.5)}, p99 ${ms(sorted, 0.99)}, max ${ms(sorted, 1)}`,
  );
  console.log(`its thread works  ${((100_000 * busy) / totalMs).toFixed(0)} % of the time`);
} finally {
  await browser.close();
  await server.close();
}

function ms(sorted: readonly number[], share: number): string {
  return `${sorted[Math.ceil(share * sorted.length) - 1].toFixed(0)} ms`;
}
