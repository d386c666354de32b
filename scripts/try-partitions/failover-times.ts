/**
 * Measures the longest time that any key goes without an acknowledged write after a fault, in cachectl
 * and in Valkey, with the same clients. The time includes the pause of 50 ms between a client's writes.
 */
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeMachine } from '../../bench/support/redis-servers.ts';
import { median } from '../../src/tools/load/index.ts';
import { CachectlCluster } from './cachectl-cluster.ts';
import type { Deployment, Site } from './deployment.ts';
import { acknowledged, isIn, longestGapMs } from './history.ts';
import { isInstalled } from './sandbox.ts';
import { nowMs, say, seconds, waitFor } from './tools.ts';
import { ValkeyCluster } from './valkey-cluster.ts';
import { Workload } from './workload.ts';

const MACHINES = 3;
const REPLICAS = 2;
const CALM_MS = 1000;
/** Keys are watched for at least this long, since those of other machines could stop late. */
const WATCH_MS = 1500;
const SKIPS_MAX = 5;
const TARGETS = { medianMs: 1700, worstMs: 3000, otherKeysMs: 500 };

type FaultKind = 'power loss' | 'kill -9';

interface Sample {
  /** For the keys whose primary failed. */
  readonly failoverMs: number;
  readonly otherKeysMs: number;
}

interface Row {
  readonly name: string;
  readonly fault: FaultKind;
  readonly samples: readonly Sample[];
}

export interface FailoverOptions {
  /** Power losses of the meta leader's machine, and of a Valkey machine. */
  readonly times: number;
  /** Each of the other faults. */
  readonly otherTimes: number;
  readonly valkey: string;
}

/** Prints the table, and returns the targets that cachectl missed. */
export async function compareFailovers(site: Site, options: FailoverOptions): Promise<string[]> {
  const ours = await measureCachectl(site, options);
  const hasValkey = isInstalled(options.valkey);
  if (!hasValkey) say(`no comparison: ${options.valkey} is not installed; see --valkey`);
  const theirs = hasValkey ? await measureValkey(site, options) : [];
  console.log(`\n${describeMachine()}\n`);
  console.log(
    '| Fault | Times | Best | Median | Worst | Median / Valkey | Worst / Valkey | Other keys, worst |',
  );
  console.log('| --- | --: | --: | --: | --: | --: | --: | --: |');
  for (const row of [...ours, ...theirs]) {
    const { medianMs, worstMs, otherKeysMs } = statisticsOf(row);
    const base = theirs
      .filter(({ fault }) => fault === row.fault)
      .map(statisticsOf)
      .at(0);
    const ratios =
      base === undefined
        ? ['', '']
        : [medianMs / base.medianMs, worstMs / base.worstMs].map((it) => it.toFixed(2));
    const cells = [
      row.name,
      row.samples.length,
      seconds(Math.min(...row.samples.map(({ failoverMs }) => failoverMs))),
      seconds(medianMs),
      seconds(worstMs),
      ...ratios,
      seconds(otherKeysMs),
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
  return ours.flatMap((row) => {
    const measured = statisticsOf(row);
    return (['medianMs', 'worstMs', 'otherKeysMs'] as const)
      .filter((name) => measured[name] > TARGETS[name])
      .map((name) => `${row.name}: ${name} is ${measured[name]}, above ${TARGETS[name]}`);
  });
}

function statisticsOf({ samples }: Row): typeof TARGETS {
  const times = samples.map(({ failoverMs }) => failoverMs);
  const otherKeysMs = Math.max(...samples.map((sample) => sample.otherKeysMs));
  return { medianMs: median(times), worstMs: Math.max(...times), otherKeysMs };
}

async function measureCachectl(site: Site, { times, otherTimes }: FailoverOptions): Promise<Row[]> {
  await using cluster = await CachectlCluster.start(site, MACHINES, REPLICAS);
  const follower = async (): Promise<number> => ((await cluster.leader()) + 1) % MACHINES;
  return await measure(site, cluster, [
    {
      name: "cachectl, power loss of the meta leader's machine",
      fault: 'power loss',
      times,
      victim: () => cluster.leader(),
    },
    {
      name: 'cachectl, power loss of another machine',
      fault: 'power loss',
      times: otherTimes,
      victim: follower,
    },
    { name: 'cachectl, kill -9 of a node', fault: 'kill -9', times: otherTimes, victim: follower },
  ]);
}

async function measureValkey(
  site: Site,
  { times, otherTimes, valkey }: FailoverOptions,
): Promise<Row[]> {
  await using cluster = await ValkeyCluster.start(site, valkey);
  const name = await cluster.version();
  let turn = 0;
  const victim = (): number => turn++ % MACHINES;
  return await measure(site, cluster, [
    {
      name: `${name}, power loss of a machine`,
      fault: 'power loss',
      times: Math.max(times, otherTimes),
      victim,
    },
    { name: `${name}, kill -9 of a primary`, fault: 'kill -9', times: otherTimes, victim },
  ]);
}

interface Series extends Omit<Row, 'samples'> {
  readonly times: number;
  /** Returns the index of the machine to fail next. */
  readonly victim: () => Promise<number> | number;
}

async function measure(site: Site, cluster: Deployment, series: readonly Series[]): Promise<Row[]> {
  using workload = new Workload(cluster.targets);
  const rows: Row[] = [];
  for (const each of series.filter(({ times }) => times > 0)) {
    const samples: Sample[] = [];
    for (let attempts = 0; samples.length < each.times; attempts++) {
      if (attempts > each.times + SKIPS_MAX) throw new Error('the primaries are not spread');
      const sample = await failOnce(site, cluster, workload, each);
      if (sample === undefined) continue;
      samples.push(sample);
      const others = `other keys ${seconds(sample.otherKeysMs)}, load ${loadavg()[0].toFixed(1)}`;
      say(`${each.name}: ${seconds(sample.failoverMs)}; ${others}`);
      await cluster.settle();
    }
    rows.push({ ...each, samples });
  }
  return rows;
}

/** Returns undefined if the machine happens to be the primary of none of the new keys. */
async function failOnce(
  { directory }: Site,
  cluster: Deployment,
  workload: Workload,
  { fault, victim }: Series,
): Promise<Sample | undefined> {
  await workload.start();
  await sleep(CALM_MS);
  const index = await victim();
  const machine = cluster.machines[index];
  const slots = await cluster.slotsOf(index);
  const { keys } = workload;
  const owned = keys.filter((key) => slots.some((range) => isIn(range, key)));
  // After a switchover, a former primary forwards requests, so its clients are hit as well.
  const hit = new Set([
    ...owned,
    ...keys.filter((key) => acknowledged(key).at(-1)?.host === machine.host),
  ]);
  if (owned.length === 0) {
    await workload.stop();
    return undefined;
  }
  await (fault === 'power loss' ? machine.powerOff() : machine.kill('node'));
  const failedMs = nowMs();
  await sleep(WATCH_MS);
  await waitFor('the failover', () => workload.hasWrittenSince(failedMs));
  const endMs = nowMs();
  await workload.stop();
  await machine.powerOn();
  writeFileSync(
    join(directory, `failover-${failedMs}.json`),
    JSON.stringify({ host: machine.host, failedMs, keys }),
  );
  const gapMs = (isHit: boolean): number =>
    Math.max(
      0,
      ...keys
        .filter((key) => hit.has(key) === isHit)
        .map((key) => longestGapMs(key, failedMs, endMs)),
    );
  return { failoverMs: gapMs(true), otherKeysMs: gapMs(false) };
}
