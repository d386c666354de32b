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
import {
  endOf,
  instancesOf,
  members,
  namesOf,
  slotOfName,
  subjectOf,
} from '../service/topology.ts';
import { SEED_VERSION } from './replay.ts';
import type { RandomFaultKind, RandomFaults } from './types.ts';

const VERSION_1_KINDS = ['crash', 'pause', 'partition'] as const;
const KINDS = [...VERSION_1_KINDS, 'outage', 'lose-reply'] as const;
const LENGTH_MS = { min: 200, max: 3000 };
/** Requests are short bursts of commands, so the next write is nearly always the first of one. */
const SKIPPED_WRITES_MAX = 7;
const RECOVERY_MS = 2000;
const MS_PER_FAULT = 2000;
/** Attempts to find a free time for each fault. */
const ATTEMPTS = 8;

export const randomFaultsSchema = z.strictObject({
  kinds: z.array(z.enum(KINDS)).min(1).optional(),
  who: whom.optional(),
  count: z.int().min(0).max(100).optional(),
});

export interface DrawnStep {
  readonly raw: Raw;
  /** Whether its victim gives way to one that the service is using. */
  readonly isAimed: boolean;
}

interface Group {
  readonly selector: string;
  readonly names: readonly string[];
  readonly kinds: readonly RandomFaultKind[];
}

interface Busy {
  /** An instance, or `cluster`. */
  readonly who: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** @throws {TypeError} for a selector or a kind that can have no effect */
export function drawFaults(
  file: ServiceFile,
  settings: RandomFaults,
  seed: number,
  version = SEED_VERSION,
): DrawnStep[] {
  const { count = Math.ceil(file.lasts / MS_PER_FAULT) } = settings;
  const instances = instancesOf(file);
  const groups = groupsOf(file, settings, version === 1 ? VERSION_1_KINDS : KINDS);
  const subject = (name: string): string => (instances.includes(name) ? name : 'cluster');
  const busy = file.timeline.flatMap((step): Busy[] => {
    const isForGood = step.do === 'stop' || (step.do === 'crash' && step.restart === undefined);
    const toMs = isForGood ? Infinity : endOf(step);
    return namesOf(file, subjectOf(step)).map((name) => ({
      who: subject(name),
      fromMs: step.at,
      toMs,
    }));
  });
  const stream = new Stream(seed, 'random faults');
  const steps: Array<DrawnStep & { readonly atMs: number }> = [];
  for (let attempt = 0; attempt < count * ATTEMPTS && steps.length < count; attempt += 1) {
    const draws = stream.sequence(attempt);
    const { selector, names, kinds } = draws.pick(groups);
    const name = draws.pick(names);
    const forMs = draws.between(
      LENGTH_MS.min,
      Math.min(LENGTH_MS.max, Math.floor(file.lasts * 0.8)),
    );
    const fromMs = draws.between(Math.floor(file.lasts / 20), file.lasts - forMs);
    // A lost reply matters for one write only, so it takes more tries than the other kinds.
    const kind = draws.pick(kinds.flatMap((own) => (own === 'lose-reply' ? [own, own, own] : own)));
    const toMs = kind === 'outage' ? Infinity : kind === 'lose-reply' ? fromMs : fromMs + forMs;
    const own = { who: subject(name), fromMs, toMs };
    const gapMs = own.who === 'cluster' ? RECOVERY_MS : 1;
    const overlaps = (other: Busy): boolean =>
      other.who === own.who && other.fromMs < own.toMs + gapMs && own.fromMs < other.toMs + gapMs;
    if (busy.some(overlaps)) continue;
    busy.push(own);
    const step = stepOf(draws, kind, name, `${forMs}ms`);
    const isAimed =
      version > 1 && (selector === 'nodes' || selector === 'proxies') && draws.chance([3, 4]);
    const sides = 'between' in step && { and: isAimed ? ['nodes', 'peers'] : othersOf(file, name) };
    steps.push({ atMs: fromMs, raw: { at: `${fromMs}ms`, ...step, ...sides }, isAimed });
  }
  return steps.toSorted((a, b) => a.atMs - b.atMs);
}

/** Each selector is drawn equally often, however many processes it has. */
function groupsOf(
  file: ServiceFile,
  { who, kinds }: RandomFaults,
  usual: readonly RandomFaultKind[],
): Group[] {
  const instances = instancesOf(file);
  const known = new Set([...members(file).map(({ name }) => name), ...instances]);
  const applies = (kind: RandomFaultKind, name: string): boolean =>
    instances.includes(name) ? kind !== 'outage' : kind !== 'lose-reply';
  const groups = [who ?? ['instances', 'nodes', 'proxies']].flat().flatMap((selector) => {
    const all = namesOf(file, selector);
    const names = all.some(isOfKey) ? [selector] : all.filter((name) => known.has(name));
    const own = (kinds ?? usual).filter((kind) => names.some((name) => applies(kind, name)));
    if (own.length > 0) return { selector, names, kinds: own };
    if (who === undefined) return [];
    throw new TypeError(
      names.length === 0
        ? `randomFaults.who: no instance, node, proxy or meta peer matches '${selector}'`
        : `randomFaults.who: none of the kinds applies to '${selector}'`,
    );
  });
  const unused = kinds?.find((kind) => !groups.some((group) => group.kinds.includes(kind)));
  if (unused === undefined) return groups;
  throw new TypeError(`randomFaults.kinds: '${unused}' applies to nothing that \`who\` selects`);
}

const isOfKey = (name: string): boolean => slotOfName(name) !== undefined;
const isPrimary = (who: string): boolean => who.startsWith('primary of ');

const othersOf = (file: ServiceFile, who: string): string[] =>
  members(file)
    .map(({ name }) => name)
    .filter((name) => name !== who && (isNode(name) || isMetaPeer(name)));

function stepOf(draws: Draws, kind: RandomFaultKind, who: string, length: string): Raw {
  if (kind === 'crash') return { do: 'crash', who, restart: length };
  if (kind === 'pause') return { do: 'pause', who, for: length };
  if (kind === 'outage') return { do: 'crash', who, how: 'power' };
  if (kind === 'lose-reply')
    return { do: 'lose-reply', who, skip: draws.between(0, SKIPPED_WRITES_MAX) };
  if (!(isNode(who) || isPrimary(who)) || draws.chance([1, 3]))
    return { do: 'isolate', who, for: length };
  // Its clients still reach it, so it acknowledges writes that a failover can lose.
  return { do: 'partition', between: who, and: [], for: length };
}
