/**
 * Speed of the simulator, as a ratio to that of another checkout.
 *
 * Runs `cachectl sim run` of both checkouts at the same time, so that other load affects both alike, and
 * compares the CPU time of the whole process, including its start. Equal trace hashes show that both
 * have simulated the same events. Where they differ, compare the events per seed.
 *
 *     npm run bench -- sim-compare OTHER_CHECKOUT [--scale 1] [--only cluster,service,file]
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { z } from 'zod';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { scale: { type: 'string', default: '1' }, only: { type: 'string' } },
});
if (positionals.length !== 1) throw new Error('name the other checkout');
const checkouts = [join(import.meta.dirname, '..'), resolve(positionals[0])];

const directory = mkdtempSync(join(tmpdir(), 'cachectl-sim-compare-'));
const file = join(directory, 'shop.yaml');
writeFileSync(
  file,
  `version: 2
title: A node dies
lasts: 20s
cluster: { peers: 3, nodes: 6 }
traffic: { shop: { rate: 350/s } }
timeline: [{ at: 5s, do: crash, who: n1 }]
`,
);
const TARGETS = [
  { name: 'cluster', target: 'cluster', seeds: 200 },
  { name: 'service', target: 'service', seeds: 100 },
  { name: 'file', target: file, seeds: 10 },
];

const PRINT_CPU = `data:text/javascript,process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  console.error('cpu-us', user + system);
})`;

const reportSchema = z.object({
  data: z.tuple([z.object({ events: z.number(), traceHashes: z.record(z.string(), z.string()) })]),
});

async function measure(checkout: string, target: string, seeds: number) {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [
    ...['--import', PRINT_CPU, join(checkout, 'bin', 'cachectl.js')],
    ...['sim', 'run', target, '--seeds', String(seeds), '--failures', directory, '--json'],
  ]);
  const [report] = reportSchema.parse(JSON.parse(stdout)).data;
  return { ...report, cpuMinutes: Number(/cpu-us (\d+)/.exec(stderr)?.[1]) / 60e6 };
}

try {
  for (const { name, target, seeds: usual } of TARGETS) {
    if (values.only?.split(',').includes(name) === false) continue;
    const seeds = Math.ceil(usual * Number(values.scale));
    const [own, other] = await Promise.all(checkouts.map((each) => measure(each, target, seeds)));
    const same = Object.entries(own.traceHashes).filter(
      ([seed, hash]) => other.traceHashes[seed] === hash,
    );
    const row = {
      'seeds per CPU minute': Math.round(seeds / own.cpuMinutes),
      other: Math.round(seeds / other.cpuMinutes),
      ratio: Number((other.cpuMinutes / own.cpuMinutes).toFixed(2)),
      'events per seed': Math.round(own.events / seeds),
      'other events': Math.round(other.events / seeds),
      'equal traces': `${same.length} of ${seeds}`,
    };
    console.table({ [name]: row });
  }
} finally {
  rmSync(directory, { recursive: true });
}
