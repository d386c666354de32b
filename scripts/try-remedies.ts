/**
 * Checks on real processes that the remedies of `sim drill` work: their commands are accepted, and a new capture passes.
 *
 * Each trial starts a badly configured cluster with traffic, captures and drills it, runs the printed
 * commands, and captures and drills it again. Pass the names of trials to run only those.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { metaOptionsOf, runMeta } from '../src/cli/serve/running-meta.ts';
import { FIRST_FEATURE_VERSION } from '../src/model/index.ts';
import { connect } from '../src/sdk/connect.ts';
import { freePort } from '../test/harness/redis-server.ts';
import { cure } from './try-remedies/cure.ts';
import { addressOf, Lab } from './try-remedies/lab.ts';

const KB = 'x'.repeat(1000);
const ignore = (): void => {};

/** Makes calls at a fixed rate until the lab ends. They may fail. */
function repeat(lab: Lab, perSecond: number, call: (number: number) => Promise<unknown>): void {
  const startMs = Date.now();
  let calls = 0;
  const timer = setInterval(() => {
    while (calls < ((Date.now() - startMs) * perSecond) / 1000) call(calls++).catch(ignore);
  }, 20);
  lab.signal.addEventListener('abort', () => clearInterval(timer));
}

/** A client of the first proxy, or else of the only node. */
function clientOf(lab: Lab, login: object = {}): Redis {
  const { port } = lab.all('proxy').at(0) ?? lab.all('node')[0];
  const client = new Redis({ port, host: '127.0.0.1', ...login }).on('error', ignore);
  lab.signal.addEventListener('abort', () => client.disconnect());
  return client;
}

const anyOf = (keys: number): string => `key:${Math.floor(Math.random() * keys)}`;

function readAndWrite(lab: Lab, client: Redis, perSecond = 30, value = 'x'): void {
  repeat(lab, perSecond, async (number) =>
    number % 2 === 0 ? client.get(anyOf(50)) : client.set(anyOf(50), value, 'EX', 600),
  );
}

async function oneNode(lab: Lab, flags = ''): Promise<void> {
  await lab.found([''], '--replicas 0 --initial-nodes 1');
  await lab.start('node', flags);
  await lab.untilHealthy();
}

async function threeZones(lab: Lab): Promise<void> {
  await lab.found(['--zone a'], '--replicas 1 --initial-nodes 3');
  for (const zone of ['a', 'b', 'c']) await lab.start('node', `--zone ${zone}`);
  await lab.start('proxy', '--zone a');
  await lab.untilHealthy();
  readAndWrite(lab, clientOf(lab));
}

const TRIALS: Readonly<Record<string, (lab: Lab) => Promise<void>>> = {
  async quotas(lab) {
    await oneNode(lab);
    const tenant = async (name: string, flags = '') =>
      clientOf(lab, await lab.createTenant(name, flags));
    readAndWrite(
      lab,
      await tenant('healthy', '--max-qps 100 --policy noeviction --max-memory 1mb'),
    );
    readAndWrite(lab, await tenant('capped', '--max-qps 20'), 60);
    readAndWrite(lab, await tenant('narrow', '--max-bandwidth 10kb'), 30, KB);
    const guarded = await tenant('guarded');
    await lab.run('tenant guardrail set guarded max-value-size=500b --mode enforce');
    readAndWrite(lab, guarded, 30, KB);
    const pooled = await lab.createTenant('pooled', '--max-connections 2');
    for (let i = 0; i < 5; i++) readAndWrite(lab, clientOf(lab, pooled), 6);
    const remedies = {
      capped: /^max-qps: \d+$/,
      narrow: /^max-bandwidth: \d+kb$/,
      guarded: /^the guardrail max-value-size in mode warn$/,
      pooled: /^max-connections: none$/,
    };
    await cure(lab, { failure: 'steady-state', remedies });
  },

  async memory(lab) {
    await oneNode(lab, '--memory 64mb');
    const full = async (name: string, policy: string) => {
      const client = clientOf(
        lab,
        await lab.createTenant(name, `--max-memory 1mb --policy ${policy}`),
      );
      for (let i = 0; i < 300; i++)
        await client.set(`key:${i}`, KB.repeat(4), 'EX', 600).catch(ignore);
      return client;
    };
    const [sessions, pages] = [await full('sessions', 'noeviction'), await full('pages', 'lru')];
    repeat(lab, 5, async (number) => sessions.set(`new:${number}`, KB.repeat(4), 'EX', 600));
    repeat(lab, 25, async () => sessions.get(anyOf(50)));
    repeat(lab, 60, async () => {
      const key = anyOf(1500);
      return (await pages.get(key)) ?? pages.set(key, KB.repeat(4), 'EX', 600);
    });
    const remedies = { sessions: /^max-memory: /, pages: /^max-memory: / };
    await cure(lab, { failure: 'steady-state', remedies });
    const log = await full('log', 'noeviction');
    repeat(lab, 30, async (number) => log.set(`new:${number}`, KB.repeat(4)));
    await cure(lab, { failure: 'steady-state', remedies: { log: /^policy: tinylfu/ } });
  },

  async 'full-nodes'(lab) {
    await oneNode(lab, '--memory 8mb');
    const carts = clientOf(lab, await lab.createTenant('carts', '--policy noeviction'));
    const write = async (key: string) =>
      carts.multi().hset(key, 'items', KB.repeat(4)).expire(key, 300).exec();
    for (let i = 0; i < 2500; i++) await write(`old:${i}`).catch(ignore);
    repeat(lab, 5, async (number) => write(`new:${number}`));
    repeat(lab, 30, async () => carts.hgetall('old:1'));
    await cure(lab, { failure: 'steady-state', remedies: { carts: /of memory on each node$/ } });
  },

  async flood(lab) {
    await oneNode(lab, '--memory 8mb');
    const shop = clientOf(lab, await lab.createTenant('shop', '--max-memory 4mb'));
    for (let i = 0; i < 700; i++) await shop.set(`key:${i}`, KB.repeat(4), 'EX', 600);
    repeat(lab, 60, async () => shop.get(anyOf(700)));
    readAndWrite(lab, clientOf(lab, await lab.createTenant('crawler', '--max-memory 1gb')));
    await cure(lab, { failure: 'tenant-floods', remedies: { shop: /^max-memory for crawler/ } });
  },

  async origin(lab) {
    await oneNode(lab);
    const seeds = lab.all('node').map(addressOf);
    const plain = clientOf(lab);
    let read = async (key: string): Promise<unknown> =>
      (await plain.get(key)) ?? plain.set(key, 'x', 'EX', 600);
    repeat(lab, 100, async (number) => read(number % 2 === 0 ? 'hot' : anyOf(200)));
    const origin = { running: 0, peak: 0 };
    const load = async (): Promise<string> => {
      origin.peak = Math.max(origin.peak, ++origin.running);
      await sleep(500);
      origin.running--;
      return 'x';
    };
    const useSdk = async (prefix: string, options: { loadsMax?: number }) => {
      const cache = await connect({ seeds, ...options });
      lab.signal.addEventListener('abort', () => void cache.close().catch(ignore));
      read = async (key) => cache.getOrSet({ key: prefix + key, load, ttl: '10m' });
    };
    await cure(lab, {
      failure: 'hot-key-expires',
      edits: { origin: { latency: '500ms', capacity: 100 } },
      remedies: { default: /^fill leases/ },
      changeClients: async () => useSdk('leased:', {}).then(() => ({})),
    });
    assert(origin.peak > 10, 'the unlimited client stayed within the capacity');
    await cure(lab, {
      failure: 'cold-start',
      edits: { origin: { latency: '500ms', capacity: 10 } },
      remedies: { default: /^at most 10 concurrent loads/ },
      async changeClients(instructions) {
        const [total, each] = [/with (\d+) divided/, /set loadsMax: (\d+)/].map((pattern) =>
          Number(pattern.exec(instructions)?.[1]),
        );
        // The new prefix makes this a cold start.
        origin.peak = 0;
        await useSdk('cold:', { loadsMax: total });
        return { traffic: { default: { loadsMax: each } } };
      },
    });
    assert.equal(origin.peak, 10, 'the peak of concurrent loads in a real cold start');
  },

  async 'one-machine'(lab) {
    await lab.found(['--machine only'], '--replicas 0 --initial-nodes 1');
    await lab.start('node', '--machine only');
    await lab.start('proxy', '--machine only');
    readAndWrite(lab, clientOf(lab));
    const remedy =
      /^a second proxy on another machine and nodes on \d machines and 3 meta peers and replicas: 1$/;
    await cure(lab, { failure: 'leader-machine-lost', remedies: { default: remedy } });
  },

  async 'one-zone'(lab) {
    await lab.found(['--zone a', '--zone a', '--zone a'], '--replicas 1 --initial-nodes 2');
    for (const role of ['node', 'node', 'proxy'] as const) await lab.start(role, '--zone a');
    await lab.untilHealthy();
    // It joins after the shards were placed.
    await lab.start('node', '--zone b');
    readAndWrite(lab, clientOf(lab));
    const remedy =
      /^a second proxy in another zone and .*3 meta peers in 3 zones and cachectl rebalance/;
    await cure(lab, { failure: 'zone-lost', remedies: { default: remedy } });
  },

  async replicas(lab) {
    await threeZones(lab);
    await lab.run('tenant update default --ack replica');
    await cure(lab, { failure: 'node-dies', remedies: { default: /^replicas: 2$/ } });
  },

  async lease(lab) {
    await threeZones(lab);
    await lab.run('meta set-lease 4s');
    await cure(lab, { failure: 'node-dies', remedies: { default: /^a lease of 1s$/ } });
  },

  async upgrade(lab) {
    // No flag creates a cluster with an older feature version, so its meta peer runs here.
    const listen = { host: '127.0.0.1', port: await freePort() };
    const options = metaOptionsOf(
      { peers: new Map([['m1', listen]]), replicas: 0, 'initial-nodes': 1, shards: 6 },
      '0',
    );
    const peer = await runMeta(
      { ...options, featureVersion: FIRST_FEATURE_VERSION },
      { directory: lab.directory },
      { level: 'silent', format: 'text' },
    );
    try {
      lab.metaPorts.push(listen.port);
      await lab.start('node', '');
      readAndWrite(lab, clientOf(lab));
      await cure(lab, { failure: 'control-plane-down', remedies: { default: /finalize$/ } });
    } finally {
      await peer.stop();
    }
  },
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(TRIALS);
const unknown = names.find((name) => !Object.hasOwn(TRIALS, name));
if (unknown !== undefined) {
  console.error(
    `There is no trial '${unknown}'. The trials are: ${Object.keys(TRIALS).join(', ')}.`,
  );
  process.exit(2);
}
let passed = 0;
let isInterrupted = false;
const interrupted = Promise.race(
  ['SIGINT', 'SIGTERM'].map(async (name) => once(process, name)),
).then(() => {
  isInterrupted = true;
  throw new Error('interrupted');
});
for (const name of names) {
  console.log(name);
  await using lab = new Lab();
  await Promise.race([TRIALS[name](lab), interrupted]).then(
    () => passed++,
    (error: unknown) => {
      console.log(`  FAILED: ${error instanceof Error ? error.message : String(error)}`);
    },
  );
  if (isInterrupted) break;
}
console.log(`${passed} of ${names.length} trials passed.`);
process.exit(passed === names.length ? 0 : 1);
