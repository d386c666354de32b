/**
 * A complete benchmark: fill, warm up, then rounds in which the servers take turns under the same
 * load. The order alternates each round, so that a slow period of the machine affects both.
 */
import { availableParallelism } from 'node:os';
import { CachectlError, SLOT_COUNT, slotOfKey } from '../../model/index.ts';
import { Fleet, type FleetPlan } from './fleet.ts';
import type { Target } from './lane.ts';
import { readCpuTime } from './process-cpu.ts';
import { type ServerFacts, askForFacts } from './server-facts.ts';
import { median } from './statistics.ts';
import { type Tally, addSerial, createTally } from './tally.ts';
import { KEY_PREFIX, keyBytesMin, type Workload } from './workload.ts';

/** `targets` has one server, or two to compare. */
export interface BenchPlan extends FleetPlan {
  readonly isFilledFirst: boolean;
  readonly warmUpMs: number;
  readonly rounds: number;
  /** Per server, over all rounds; `Infinity` for a run limited by time. */
  readonly requests: number;
  /** Per server, over all rounds; `Infinity` for a run limited by requests. */
  readonly durationMs: number;
  readonly ratePerSecond: number | undefined;
}

export interface Round {
  readonly operationsPerSecond: number;
  /** The server's CPU time per operation; undefined if its process cannot be inspected. */
  readonly cpu: { readonly userUs: number; readonly systemUs: number } | undefined;
}

export interface ServerResult {
  readonly target: Target;
  readonly facts: ServerFacts;
  readonly rounds: readonly Round[];
  /** Medians of the rounds. */
  readonly operationsPerSecond: number;
  readonly cpu: Round['cpu'];
  /** The sum of all rounds. */
  readonly tally: Tally;
}

/** Uses at most half of the cores, leaving the rest to the server. */
export function threadsByDefault(): number {
  return Math.min(4, Math.max(1, availableParallelism() >> 1));
}

/**
 * Runs the benchmark, then deletes its keys from every server but the first.
 *
 * @param report receives a progress message as each step begins
 * @param interrupted rejects to end the benchmark early
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT`, `ERR_CACHECTL_TIMEOUT`, `ERR_CACHECTL_AUTH`, or
 * `ERR_CACHECTL_SERVER` if a server returned only errors.
 */
export async function runBench(
  plan: BenchPlan,
  report: (message: string) => void,
  interrupted: Promise<never> = new Promise(() => {}),
): Promise<readonly ServerResult[]> {
  const facts: ServerFacts[] = [];
  for (const target of plan.targets) facts.push(await askForFacts(target, plan.stallMs));
  const workload = { ...plan.workload, keyPrefix: keyPrefixFor(facts, plan.workload) };
  const full = { ...plan, workload };
  const fleet = await Fleet.open(full);
  try {
    return await Promise.race([measureAll(fleet, full, facts, report), interrupted]);
  } finally {
    await fleet.close();
    await clearOthers(full, report);
  }
}

async function clearOthers(plan: BenchPlan, report: (message: string) => void): Promise<void> {
  const targets = plan.targets.slice(1);
  if (targets.length === 0) return;
  const { keyCount, keyPrefix } = plan.workload;
  const names = targets.map(({ address: { host, port } }) => `${host}:${port}`).join(', ');
  report(`Deleting ${keyCount} keys of ${names}`);
  try {
    await using fleet = await Fleet.open({ ...plan, targets });
    for (const index of targets.keys()) refuseEmpty(names, await fleet.clear(index));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    report(`Keys named ${keyPrefix}… are left in ${names}: ${reason}`);
  }
}

async function measureAll(
  fleet: Fleet,
  plan: BenchPlan,
  facts: readonly ServerFacts[],
  report: (message: string) => void,
): Promise<readonly ServerResult[]> {
  const servers = plan.targets.map((target, index) => ({
    index,
    target,
    facts: facts[index],
    name: `${target.address.host}:${target.address.port} (${facts[index].name})`,
    rounds: [] as Round[],
    tally: createTally(),
  }));
  for (const { index, name } of servers) {
    if (plan.isFilledFirst) {
      report(`Filling ${plan.workload.keyCount} keys of ${name}`);
      refuseEmpty(name, await fleet.fill(index));
    }
    if (plan.warmUpMs > 0) {
      report(`Warming up ${name}`);
      const { ratePerSecond } = plan;
      const durationMs = plan.warmUpMs;
      await fleet.load(index, { round: 0, requests: Infinity, durationMs, ratePerSecond });
    }
  }
  for (let round = 1; round <= plan.rounds; round++) {
    const order = round % 2 === 1 ? servers : servers.toReversed();
    for (const server of order) {
      report(`Round ${round} of ${plan.rounds}: ${server.name}`);
      const { tally, result } = await measure(fleet, server.index, server.facts, plan, round);
      server.rounds.push(result);
      addSerial(server.tally, tally);
    }
  }
  return servers.map(({ name, target, facts: own, rounds, tally }) => {
    refuseEmpty(name, tally);
    const operationsPerSecond = median(rounds.map((one) => one.operationsPerSecond));
    return { target, facts: own, rounds, operationsPerSecond, cpu: medianCpu(rounds), tally };
  });
}

const TAG_CHARACTERS = '0123456789abcdefghijklmnopqrstuvwxyz';

/**
 * The key prefix for all servers. If one is a cluster node, it is a hash tag of a slot that the
 * node serves, so that no request is redirected.
 */
function keyPrefixFor(facts: readonly ServerFacts[], workload: Workload): string {
  const isServed = (slot: number): boolean => facts.every(({ serves }) => serves(slot));
  if (Array.from({ length: SLOT_COUNT }, (_, slot) => slot).every(isServed)) return KEY_PREFIX;
  for (const first of TAG_CHARACTERS) {
    for (const second of TAG_CHARACTERS) {
      const tag = Buffer.from(first + second);
      if (!isServed(slotOfKey(tag, 0, tag.length))) continue;
      const needed = keyBytesMin(workload.keyCount) + KEY_PREFIX.length;
      if (workload.keyBytes.min >= needed) return `{${first}${second}}`;
      const message = `keys of ${workload.keyBytes.min} bytes are too short for the hash tag`;
      const hint = `Use --key-size ${needed} or more, or fewer --keys.`;
      throw new CachectlError('ERR_CACHECTL_VALUE', `${message} that a cluster node requires`, {
        hint,
      });
    }
  }
  const names = facts.map(({ name }) => name).join(' and ');
  const hint = 'Name a node that is the primary of some shards: cachectl node list';
  throw new CachectlError('ERR_CACHECTL_VALUE', `no slot is served by ${names}`, {
    hint,
  });
}

async function measure(
  fleet: Fleet,
  target: number,
  { pid }: ServerFacts,
  plan: BenchPlan,
  round: number,
): Promise<{ tally: Tally; result: Round }> {
  const before = pid === undefined ? undefined : readCpuTime(pid);
  const tally = await fleet.load(target, {
    round,
    requests: Math.ceil(plan.requests / plan.rounds),
    durationMs: plan.durationMs / plan.rounds,
    ratePerSecond: plan.ratePerSecond,
  });
  const after = pid === undefined ? undefined : readCpuTime(pid);
  const isMeasured = before !== undefined && after !== undefined && tally.answered > 0;
  const result: Round = {
    operationsPerSecond: (tally.answered * 1_000_000) / tally.elapsedUs,
    cpu: isMeasured
      ? {
          userUs: ((after.userMs - before.userMs) * 1000) / tally.answered,
          systemUs: ((after.systemMs - before.systemMs) * 1000) / tally.answered,
        }
      : undefined,
  };
  return { tally, result };
}

function medianCpu(rounds: readonly Round[]): Round['cpu'] {
  const measured = rounds.flatMap(({ cpu }) => (cpu === undefined ? [] : [cpu]));
  if (measured.length < rounds.length) return undefined;
  return {
    userUs: median(measured.map((cpu) => cpu.userUs)),
    systemUs: median(measured.map((cpu) => cpu.systemUs)),
  };
}

function refuseEmpty(name: string, tally: Tally): void {
  if (tally.answered > 0) return;
  const [error] = tally.errors.values();
  if (error !== undefined) {
    const message = `${name} returned only errors: ${error.example}`;
    throw new CachectlError('ERR_CACHECTL_SERVER', message);
  }
  throw new CachectlError('ERR_CACHECTL_TIMEOUT', `${name} stopped responding`);
}
