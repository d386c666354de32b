/**
 * Soaks a real node with TLS clients that come and go, send malformed records and reset, and prints
 * its resident memory and descriptors after each round. Fails unless both stay flat. Needs Linux.
 *
 *     npm run try -- tls-soak [--rounds 12] [--clients 2000] [--tls-stack auto]
 */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { testFiles } from '../src/base/runtime/node/tls/test-support.ts';
import { exchange, startNode } from '../test/harness/cachectl.ts';
import { freeBasePort } from '../test/harness/redis-server.ts';
import { churn, drawFrom, type ChurnTarget } from '../test/harness/tls-churn.ts';

/** A leaked `SSL` object takes 8 KB or more. */
const GROWTH_BYTES_A_CLIENT_MAX = 1000;
/** Longer than a closed connection lingers. */
const SETTLE_MS = 2500;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '12' },
    clients: { type: 'string', default: '2000' },
    'tls-stack': { type: 'string', default: 'auto' },
  },
});
const [rounds, clients] = [Number(values.rounds), Number(values.clients)];
const { cert, key, ca } = await testFiles();
const port = await freeBasePort();
await using node = await startNode(
  ...['--tls-listen', `127.0.0.1:${port}`, '--tls-stack', values['tls-stack']],
  ...['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca],
);
const target: ChurnTarget = {
  port,
  tls: { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) },
  exchangeOf(payload) {
    const reply = Buffer.concat([
      Buffer.from(`$${payload.length}\r\n`),
      payload,
      Buffer.from('\r\n'),
    ]);
    return { request: Buffer.concat([Buffer.from('*2\r\n$4\r\nECHO\r\n'), reply]), reply };
  },
};

function measure(): { bytes: number; descriptors: number } {
  const folder = `/proc/${node.process.pid}`;
  const kib = /RssAnon:\s+(\d+)/.exec(readFileSync(`${folder}/status`, 'utf8'))?.[1];
  return { bytes: Number(kib) * 1024, descriptors: readdirSync(`${folder}/fd`).length };
}

console.log(/tls_stack:\w+/.exec(await exchange(node.port, 'INFO server\r\n', /process_id/))?.[0]);
const samples: Array<ReturnType<typeof measure>> = [];
for (let round = 1; round <= rounds; round++) {
  await churn(target, drawFrom(round), clients);
  await sleep(SETTLE_MS);
  const sample = measure();
  samples.push(sample);
  const megabytes = (sample.bytes / 2 ** 20).toFixed(1);
  console.log(`${round * clients} clients: ${megabytes} MB, ${sample.descriptors} descriptors`);
}

// The first third warms up. The least of a third leaves out garbage that awaits collection.
const third = Math.floor(rounds / 3);
const least = (part: typeof samples): number => Math.min(...part.map(({ bytes }) => bytes));
const growth = least(samples.slice(-third)) - least(samples.slice(-2 * third, -third));
const bytesAClient = Math.round(growth / (third * clients));
const leaked = samples[rounds - 1].descriptors - samples[0].descriptors;
console.log(`growth: ${bytesAClient} bytes a client, ${leaked} descriptors`);
if (!(bytesAClient <= GROWTH_BYTES_A_CLIENT_MAX && leaked <= 0)) process.exitCode = 1;
