/**
 * Throughput of the SDK and its near cache, compared with other clients and `lru-cache`.
 *
 *     npm run bench -- sdk [--rounds 7] [--ms 1000]
 *     npm run bench -- sdk --against bentocache,cacheable,cache-manager
 *
 * The second form compares it with read-through libraries: see `support/sdk-against.ts`.
 *
 * The node has one core and the clients the other, each in its own process. Rounds alternate, so
 * that a slow period affects all alike, and the figures are medians.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { median } from '../src/tools/load/index.ts';
import { connect } from '../src/sdk/connect.ts';
import { ClientProcess } from './support/client-process.ts';
import { CLIENT_CORE, describeMachine, startNode } from './support/redis-servers.ts';
import { keyOf, type Order, type Sample, sampleSchema } from './support/sdk-client.ts';
import { compareCaches, RIVALS } from './support/sdk-against.ts';
import { CONTENDERS } from './support/sdk-contenders.ts';
import { compareNearHits } from './support/sdk-near.ts';

const { values: flags } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    ms: { type: 'string', default: '1000' },
    against: { type: 'string' },
  },
});
const rounds = Number(flags.rounds);
const ms = Number(flags.ms);
if (!(rounds >= 1 && rounds % 1 === 0 && ms >= 1)) {
  console.error('usage: npm run bench -- sdk [--rounds N] [--ms N]');
  process.exit(2);
}
if (flags.against !== undefined) {
  const names = flags.against.split(',');
  const unknown = names.filter((name) => !RIVALS.some((rival) => rival === name));
  if (unknown.length > 0) {
    console.error(`unknown: ${unknown.join(', ')}; known are ${RIVALS.join(', ')}`);
    process.exit(2);
  }
  console.log(`${describeMachine()}\n`);
  await compareCaches(RIVALS.filter((rival) => names.includes(rival)));
  process.exit(0);
}
const LOAD = { inFlight: 200, keys: 10_000, valueBytes: 100 } as const;

async function fill(port: number): Promise<void> {
  await using cache = await connect({ seeds: [`127.0.0.1:${port}`], timeout: '30s' });
  const value = 'v'.repeat(LOAD.valueBytes);
  await cache.setMany(Array.from({ length: LOAD.keys }, (_, number) => [keyOf(number), value]));
}

interface Client {
  readonly name: string;
  readonly process: ClientProcess;
  readonly samples: Record<Order['verb'], Sample[]>;
}

async function startClient(name: string, port: number): Promise<Client> {
  const program = join(import.meta.dirname, 'support/sdk-client.ts');
  const command = ['taskset', '-c', `${CLIENT_CORE}`, process.execPath, program, name, `${port}`];
  const own = await ClientProcess.start(command);
  return { name, process: own, samples: { get: [], set: [] } };
}

function show(clients: readonly Client[], verb: Order['verb']): void {
  const rows = clients.map(({ name, samples }) => ({
    name,
    callsPerSecond: median(samples[verb].map(({ callsPerSecond }) => callsPerSecond)),
    cpuUs: median(samples[verb].map(({ cpuUs }) => cpuUs)),
  }));
  const [ours, ...others] = rows;
  for (const { name, callsPerSecond, cpuUs } of rows) {
    const cells = [Math.round(callsPerSecond).toLocaleString('en'), cpuUs.toFixed(2)];
    console.log(`| ${verb} | ${name} | ${cells.join(' | ')} |`);
  }
  const speed = ours.callsPerSecond / Math.max(...others.map((other) => other.callsPerSecond));
  const cost = ours.cpuUs / Math.min(...others.map(({ cpuUs }) => cpuUs));
  console.log(`| | to the best | **${speed.toFixed(2)}×** | **${cost.toFixed(2)}×** |`);
}

console.log(`${describeMachine()}\n`);
const node = await startNode('cachectl');
const clients: Client[] = [];
try {
  await fill(node.port);
  for (const name of Object.keys(CONTENDERS)) clients.push(await startClient(name, node.port));
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const verb of ['set', 'get'] as const) {
      for (const client of clients) {
        const order: Order = { verb, ms, ...LOAD };
        const sample = sampleSchema.parse(await client.process.ask(order));
        if (round > 0) client.samples[verb].push(sample);
      }
    }
  }
  console.log(`${LOAD.inFlight} calls in flight, values of ${LOAD.valueBytes} B.\n`);
  console.log('| | client | calls/s | CPU µs a call |\n| --- | --- | --: | --: |');
  for (const verb of ['get', 'set'] as const) show(clients, verb);
  await compareNearHits(node.port, rounds);
} finally {
  for (const client of clients) client.process.kill();
  await node.stop();
}
