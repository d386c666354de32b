/** The rows of `costs.ts` on scripts, priorities, resident memory and function libraries. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { replyText } from '../../src/base/resp/index.ts';
import { NODE_SETTINGS } from '../../src/node/settings.ts';
import { keptKeyOf, loadRequests, type Words } from '../../test/conformance/costs.ts';
import { TAG } from '../../test/conformance/tag.ts';
import { cachectlBin } from '../../test/harness/cachectl.ts';
import { packedListDump } from '../../test/harness/dumps.ts';
import { CostClient, cpuMsOf, type CostCluster } from './cost-cluster.ts';
import { startPinned } from './redis-servers.ts';

const SCRIPT_SECONDS = 5;
const SHARE_MS = 6000;
const HIGH_CLIENTS = 8;
/** The size that the manual calls safe in a container of 512 MB. */
const MEMORY_MB = 190;
const BOUND_MB = 1.15 * MEMORY_MB + 100;
const FULL_SHARE = 0.85;
const LIBRARIES = 1000;

const numberIn = async (client: CostClient, section: string, pattern: RegExp): Promise<number> =>
  Number(pattern.exec(replyText((await client.ask(['INFO', section]))[0]) ?? '')?.[1] ?? 0);

/** A script that writes a new key every few microseconds, until its time is over. */
export const LONG_SCRIPT: Words = [
  'EVAL',
  `local begun, count = os.clock(), 0
   while os.clock() - begun < ${SCRIPT_SECONDS} do
     count = count + 1
     redis.call('SET', KEYS[1] .. count, count)
     for _ = 1, 2000 do end
   end`,
  ...['1', `${TAG}:written`],
];

/** Scripts whose time goes to one call into the node. They need the list of `loadRequests`. */
export function luaCases(size: number): Record<string, Words> {
  const evalOf = (script: string): Words => ['EVAL', script, '1', keptKeyOf('list')];
  const numbers = Array.from({ length: size }, (_, at) => at);
  const table = `local t = {} for i = 1, ${size} do t[i] = i end`;
  return {
    'returning a list': evalOf("return redis.call('LRANGE', KEYS[1], 0, -1)"),
    'cjson.encode': evalOf(`${table} return #cjson.encode(t)`),
    'cjson.decode': [...evalOf('return #cjson.decode(ARGV[1])'), JSON.stringify(numbers)],
    cmsgpack: evalOf(`${table} return #cmsgpack.unpack(cmsgpack.pack(t))`),
    compiling: evalOf(`local a = 0 ${'a=a+1 '.repeat(size)} return a`),
    'many arguments': [...evalOf('return #ARGV'), ...numbers.slice(0, size * 0.3).map(String)],
  };
}

/** The percentage of a node's CPU time that a `low` tenant's endless scripts leave to a `high` one. */
export async function highShare(cluster: CostCluster): Promise<number> {
  const [low] = await cluster.tenant('low', ['--priority', 'low']);
  const highs = await cluster.tenant('high', ['--priority', 'high'], HIGH_CLIENTS);
  const pid = cluster.nodes[0].child?.pid;
  const beforeMs = cpuMsOf(pid);
  const untilMs = performance.now() + SHARE_MS;
  let scriptsMs = 0;
  const repeat = async (client: CostClient, request: Words): Promise<void> => {
    while (performance.now() < untilMs) {
      const error = await client.send([request]);
      if (error.includes('script-timeout')) scriptsMs += NODE_SETTINGS.scriptMsMax;
      else if (error !== '') await sleep(10);
    }
  };
  const scripts = repeat(low, ['EVAL', 'while true do end', '1', TAG]);
  await Promise.all(highs.map(async (high) => repeat(high, ['GET', TAG])));
  const endMs = cpuMsOf(pid);
  await scripts;
  // The rest of the last script has run alone.
  scriptsMs -= cpuMsOf(pid) - endMs;
  return 100 * (1 - Math.max(0, scriptsMs) / (endMs - beforeMs));
}

/** Peak resident memory over the documented bound, while four clients sort, search and restore. */
export async function residentRatio(size: number): Promise<number> {
  const node = await startPinned('cachectl', (port) => [
    ...[process.execPath, cachectlBin, 'node', 'start', '--memory', `${MEMORY_MB}mb`],
    ...['--log-level', 'warn', '--listen', `127.0.0.1:${port}`],
  ]);
  const clients = Array.from({ length: 4 }, () => new CostClient(node.port));
  try {
    const [client] = clients;
    const key = `${TAG}:kept:sorted-set`;
    await client.send(loadRequests('sorted-set', size));
    const value = 'x'.repeat(20_000);
    for (let round = 0; round < MEMORY_MB; round++) {
      const usedMb = (await numberIn(client, 'memory', /used_memory:(\d+)/)) / 2 ** 20;
      if (usedMb > FULL_SHARE * MEMORY_MB) break;
      await client.send(Array.from({ length: 100 }, (_, at) => ['SET', `${round}:${at}`, value]));
    }
    const requests: Words[] = [
      ['GEOSEARCH', key, 'FROMMEMBER', 'a', 'BYRADIUS', '1000', 'km', 'ASC', 'COUNT', '10'],
      ['SORT', key, 'ALPHA', 'LIMIT', '0', '10'],
      ['RESTORE', 'list', '0', packedListDump(['0'.repeat(1_000_000)], 400)],
    ];
    for (const request of requests) {
      const errors = await Promise.all(clients.map(async (each) => each.send([request])));
      const unexpected = errors.find((error) => error !== '' && !error.startsWith('OOM'));
      if (unexpected !== undefined) throw new Error(`${String(request[0])}: ${unexpected}`);
    }
    const status = readFileSync(`/proc/${node.pid}/status`, 'latin1');
    return Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) / 1024 / BOUND_MB;
  } finally {
    for (const client of clients) client[Symbol.dispose]();
    await node.stop();
  }
}

/** The milliseconds that each quarter of a thousand `FUNCTION LOAD`s takes, by the given clock. */
export async function libraryQuarters(client: CostClient, nowMs: () => number): Promise<number[]> {
  const quarters: number[] = [];
  for (let from = 0; from < LIBRARIES; from += LIBRARIES / 4) {
    const beforeMs = nowMs();
    for (let at = from; at < from + LIBRARIES / 4; at++) {
      const code = `#!lua name=l${at}\nredis.register_function('f${at}', function() return ${at} end)`;
      const error = await client.send([['FUNCTION', 'LOAD', code]]);
      if (error !== '') throw new Error(error);
    }
    quarters.push(nowMs() - beforeMs);
  }
  return quarters;
}
