/**
 * Runs episodes until the time is up: a calm period, some overlapping faults, and the recovery. Each
 * episode has its own keys, and its history is checked and saved before the next one starts.
 */
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CachectlCluster } from './cachectl-cluster.ts';
import { check, lostWrites } from './checker.ts';
import type { Site } from './deployment.ts';
import { drawEpisode, mayLoseDurableWrites, type Fault } from './episodes.ts';
import { acknowledged, longestGapMs, type HealthSample, type History } from './history.ts';
import type { Machine } from './machine.ts';
import type { Cut, Network } from './network.ts';
import { nowMs, say, seconds, within } from './tools.ts';
import { Workload } from './workload.ts';

const CALM_MS = 1500;
const CALM_EPISODE_MS = 5000;
const SAMPLE_PAUSE_MS = 250;
/** The cluster has recovered once it has been healthy for this long and all keys take writes. */
const STABLE_MS = 2000;
const RECOVERY_MS = 60_000;

export interface FaultOptions {
  readonly seconds: number;
  readonly seed: number;
  readonly episode: number;
  readonly machines: number;
  readonly replicas: number;
  readonly plant: boolean;
}

/** Returns the violations. */
export async function runRandomFaults(site: Site, options: FaultOptions): Promise<string[]> {
  const { seed, machines, replicas } = options;
  say(`random faults with seed ${seed}, on ${machines} machines with ${replicas} replicas`);
  await using cluster = await CachectlCluster.start(site, machines, replicas);
  using workload = new Workload(cluster.targets);
  const violations: string[] = [];
  const totals = new Map<string, number>();
  const endMs = nowMs() + options.seconds * 1000;
  for (let episode = options.episode; nowMs() < endMs; episode++) {
    const faults = drawEpisode(seed, episode, machines);
    say(`episode ${episode}${faults.length === 0 ? ': calm' : ''}`);
    const { history, hasRecovered } = await record(
      site.network,
      cluster,
      workload,
      faults,
      options.plant,
    );
    writeFileSync(
      join(site.directory, `episode-${episode}.json`),
      JSON.stringify({ faults, ...history }),
    );
    const found = [
      ...check(history).map(({ rule, detail }) => `${rule}: ${detail}`),
      ...[...cluster.machines, cluster.proxy].flatMap(({ crashes }) => crashes.splice(0)),
      ...(hasRecovered ? [] : [`no recovery: ${history.health.at(-1)?.problems.join('; ')}`]),
    ];
    say(`  ${summaryOf(history)}`);
    for (const [name, count] of countsOf(faults, history, found.length)) {
      totals.set(name, (totals.get(name) ?? 0) + count);
    }
    for (const violation of found) say(`  VIOLATION ${violation}`);
    violations.push(...found.map((violation) => `seed ${seed}, episode ${episode}: ${violation}`));
    if (!hasRecovered) break;
    await cluster.settle();
  }
  console.log(`\n| Seed ${seed}, ${options.seconds} s | Count |\n| --- | --: |`);
  for (const [name, count] of totals) console.log(`| ${name} | ${count.toLocaleString('en')} |`);
  return violations;
}

/** One episode's part of the table of totals. */
function countsOf(
  faults: readonly Fault[],
  { keys, receipts, mayLoseDurableWrites: mayLose }: History,
  violations: number,
): Array<readonly [string, number]> {
  const lost = (isDurable: boolean): number =>
    keys.filter((key) => key.isDurable === isDurable).flatMap(lostWrites).length;
  const ofKind = (kind: Fault['kind']): number => faults.filter((it) => it.kind === kind).length;
  return [
    ['Episodes', 1],
    ['Power losses', ofKind('power loss')],
    ['Killed processes', ofKind('kill')],
    ['Partitions', ofKind('partition')],
    ['Pauses', ofKind('pause')],
    ['Failovers of a shard', receipts.filter(({ kind }) => kind === 'failover').length],
    ['Acknowledged writes', keys.flatMap(acknowledged).length],
    ['Lost with `--ack primary`', lost(false)],
    [
      'Lost with `replica` or `quorum`, with all copies away beyond the wait',
      mayLose ? lost(true) : 0,
    ],
    ['Lost with `replica` or `quorum` otherwise', mayLose ? 0 : lost(true)],
    ['Violations', violations],
  ];
}

async function record(
  network: Network,
  cluster: CachectlCluster,
  workload: Workload,
  faults: readonly Fault[],
  plantsLoss: boolean,
) {
  const { epoch, shards } = await cluster.shardMap();
  const leader = await cluster.leader();
  const { machines: all, proxy } = cluster;
  const machines = [...all.slice(leader), ...all.slice(0, leader), proxy];
  await workload.start();
  const monitor = new HealthMonitor(cluster);
  await sleep(faults.length === 0 ? CALM_EPISODE_MS : CALM_MS);
  const calmUntilMs = nowMs();
  await Promise.all(faults.map((fault) => inject(fault, network, machines)));
  const healedMs = nowMs();
  const hasRecovered = await within(RECOVERY_MS, () => {
    const sinceMs = nowMs() - STABLE_MS;
    return (
      sinceMs > healedMs && monitor.isHealthySince(sinceMs) && workload.hasWrittenSince(sinceMs)
    );
  });
  await Promise.all([monitor.stop(), workload.stop()]);
  if (plantsLoss) await workload.plantLoss();
  await workload.collect();
  const history: History = {
    keys: workload.keys,
    health: monitor.samples,
    shards: shards.map(({ id, slotFirst, slotLast }) => ({ id, slotFirst, slotLast })),
    receipts: await cluster.receiptsAfter(epoch),
    calmUntilMs,
    mayLoseDurableWrites: mayLoseDurableWrites(faults),
  };
  return { history, hasRecovered };
}

async function inject(fault: Fault, network: Network, machines: readonly Machine[]): Promise<void> {
  await sleep(fault.atMs);
  const last = (what: string): Promise<void> => {
    say(`  ${what} for ${seconds(fault.forMs)}`);
    return sleep(fault.forMs);
  };
  if (fault.kind === 'partition') {
    const [from, to] = [fault.from, fault.to].map((side) => side.map((it) => machines[it].host));
    const cuts = from.flatMap((one) => to.map((other): Cut => [one, other]));
    const back = fault.isOneWay ? [] : cuts.map(([one, other]): Cut => [other, one]);
    const heal = await network.cut([...cuts, ...back]);
    await last(`partition ${from.join()} ${fault.isOneWay ? '>' : '|'} ${to.join()}`);
    await heal();
    return;
  }
  const machine = machines[fault.machine];
  const name = `${machine.host}${fault.machine === 0 ? " (the leader's)" : ''}`;
  if (fault.kind === 'power loss') {
    await machine.powerOff();
    await last(`power loss of ${name}`);
    await machine.powerOn();
  } else if (fault.kind === 'kill') {
    await machine.kill(fault.role);
    await last(`kill -9 of the ${fault.role} on ${name}`);
    machine.start();
  } else {
    machine.signal('SIGSTOP', fault.role);
    await last(`pause of ${fault.role === undefined ? '' : 'the node on '}${name}`);
    machine.signal('SIGCONT', fault.role);
  }
}

class HealthMonitor {
  readonly samples: HealthSample[] = [];
  readonly #loop: Promise<void>;
  #isStopped = false;

  constructor(cluster: CachectlCluster) {
    this.#loop = this.#sample(cluster);
  }

  isHealthySince(sinceMs: number): boolean {
    const first = this.samples.findLastIndex(({ startMs }) => startMs <= sinceMs);
    return first >= 0 && this.samples.slice(first).every(({ health }) => health === 'healthy');
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#loop;
  }

  async #sample(cluster: CachectlCluster): Promise<void> {
    while (!this.#isStopped) {
      this.samples.push(await cluster.health());
      await sleep(SAMPLE_PAUSE_MS);
    }
  }
}

function summaryOf({
  keys,
  receipts,
  calmUntilMs,
  mayLoseDurableWrites: mayLose,
}: History): string {
  const lost = (isDurable: boolean): number =>
    keys.filter((key) => key.isDurable === isDurable).flatMap(lostWrites).length;
  const gapMs = Math.max(
    ...keys.map((key) => longestGapMs(key, calmUntilMs, key.writes.at(-1)?.endMs ?? 0)),
  );
  return [
    `${keys.flatMap(acknowledged).length} writes`,
    `${keys.flatMap(({ reads }) => reads).length} reads`,
    `${receipts.filter(({ kind }) => kind === 'failover').length} failovers`,
    `lost ${lost(false)} with ack primary and ${lost(true)} durable${mayLose ? ' (allowed)' : ''}`,
    `longest gap ${seconds(gapMs)}`,
    `load ${loadavg()[0].toFixed(1)}`,
  ].join(', ');
}
