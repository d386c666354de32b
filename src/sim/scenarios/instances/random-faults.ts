/**
 * Draws timeline steps from a seed. They stay within what the cluster is built to survive: one of
 * its processes is affected at a time, with a pause in which the replicas catch up.
 */
import { z } from 'zod';
import { Stream, type Draws } from '../../kernel/keyed-random.ts';
import { isMetaPeer, isNode } from '../../worlds/cluster/scenario.ts';
import type { Raw } from '../scenario-source.ts';
import { whom } from '../service/fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import { endOf, instancesOf, members, namesOf } from '../service/topology.ts';
import type { RandomFaultKind, RandomFaults } from './types.ts';

const KINDS = ['crash', 'pause', 'partition'] as const;
const LENGTH_MS = { min: 200, max: 3000 };
const RECOVERY_MS = 2000;
const MS_PER_FAULT = 2000;
/** Attempts to find a free time for each fault. */
const ATTEMPTS = 8;

export const randomFaultsSchema = z.strictObject({
  kinds: z.array(z.enum(KINDS)).min(1).optional(),
  who: whom.optional(),
  count: z.int().min(0).max(100).optional(),
});

interface Busy {
  /** An instance, or `cluster`. */
  readonly who: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export function drawFaults(file: ServiceFile, settings: RandomFaults, seed: number): Raw[] {
  const { kinds = KINDS, count = Math.ceil(file.lasts / MS_PER_FAULT) } = settings;
  const instances = instancesOf(file);
  const groups = groupsOf(file, settings.who);
  const subject = (name: string): string => (instances.includes(name) ? name : 'cluster');
  const busy = file.timeline.flatMap((step): Busy[] => {
    const who = 'who' in step ? step.who : 'between' in step ? step.between : [];
    const isForGood = step.do === 'stop' || (step.do === 'crash' && step.restart === undefined);
    const toMs = isForGood ? Infinity : endOf(step);
    return namesOf(file, who).map((name) => ({ who: subject(name), fromMs: step.at, toMs }));
  });
  const stream = new Stream(seed, 'random faults');
  const steps: Array<{ readonly atMs: number; readonly step: Raw }> = [];
  for (let attempt = 0; attempt < count * ATTEMPTS && steps.length < count; attempt += 1) {
    const draws = stream.sequence(attempt);
    const name = draws.pick(draws.pick(groups));
    const forMs = draws.between(
      LENGTH_MS.min,
      Math.min(LENGTH_MS.max, Math.floor(file.lasts * 0.8)),
    );
    const fromMs = draws.between(Math.floor(file.lasts / 20), file.lasts - forMs);
    const own = { who: subject(name), fromMs, toMs: fromMs + forMs };
    const gapMs = own.who === 'cluster' ? RECOVERY_MS : 1;
    const overlaps = (other: Busy): boolean =>
      other.who === own.who && other.fromMs < own.toMs + gapMs && own.fromMs < other.toMs + gapMs;
    if (busy.some(overlaps)) continue;
    busy.push(own);
    const step = stepOf(file, draws, draws.pick(kinds), name, `${forMs}ms`);
    steps.push({ atMs: fromMs, step: { at: `${fromMs}ms`, ...step } });
  }
  return steps.toSorted((a, b) => a.atMs - b.atMs).map(({ step }) => step);
}

/** Each selector is drawn equally often, however many processes it has. */
function groupsOf(file: ServiceFile, who: RandomFaults['who']): string[][] {
  if (who === undefined) {
    const all = ['instances', 'nodes', 'proxies'].map((selector) => namesOf(file, selector));
    return all.filter((names) => names.length > 0);
  }
  const known = new Set([...members(file).map(({ name }) => name), ...instancesOf(file)]);
  return [who].flat().map((selector) => {
    const names = namesOf(file, selector).filter((name) => known.has(name));
    if (names.length > 0) return names;
    throw new TypeError(
      `randomFaults.who: no instance, node, proxy or meta peer matches '${selector}'`,
    );
  });
}

function stepOf(
  file: ServiceFile,
  draws: Draws,
  kind: RandomFaultKind,
  who: string,
  length: string,
): Raw {
  if (kind === 'crash') return { do: 'crash', who, restart: length };
  if (kind === 'pause') return { do: 'pause', who, for: length };
  if (!isNode(who) || draws.chance([1, 3])) return { do: 'isolate', who, for: length };
  // Its clients still reach it, so it acknowledges writes that a failover can lose.
  const others = members(file)
    .map(({ name }) => name)
    .filter((name) => name !== who && (isNode(name) || isMetaPeer(name)));
  return { do: 'partition', between: who, and: others, for: length };
}
