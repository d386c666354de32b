/**
 * Parses and validates scenario files and failure files, in YAML or JSON.
 *
 * A scenario file specifies what matters to its author; the rest is generated from its seed. With
 * `calm: true` no faults, packet loss or clock drift are generated.
 *
 * A failure file is self-contained: it holds the complete scenario, the violation, and the trace
 * hash that a replay must reproduce.
 */
import { z } from 'zod';
import { NEVER } from '../kernel/keyed-random.ts';
import {
  compile,
  SERVICE_FILE_VERSION,
  readServiceFile,
  SERVICE_WORLD,
  type ServiceFile,
} from './service/index.ts';
import { SCENARIO_VERSION, scenarioSchema } from '../runner/scenario.ts';
import type { Scenario, ScenarioOperation } from '../runner/scenario.ts';
import { parseQuoted, unquoted } from './quoted-values.ts';
import { isRecord, Source, type Raw } from './scenario-source.ts';
import type { World } from '../runner/world.ts';

export interface ScenarioFile {
  readonly title: string | undefined;
  readonly world: World;
  /** If the file specifies a seed, only that seed is run. */
  readonly seed: number | undefined;
  /** The service scenario; `undefined` for a version 1 file. */
  readonly service?: ServiceFile;
  /** The explicit scenario for a seed. */
  resolve(seed: number): Scenario;
}

/** The content of a failure file, which `sim replay` and `sim shrink` read. */
export interface FailureFile {
  readonly format: typeof FAILURE_FORMAT;
  readonly version: typeof FAILURE_VERSION;
  readonly oracle: string;
  readonly sentence: string;
  readonly timeUs: number;
  readonly traceHash: string;
  /** The versions of cachectl, its sources (if known) and Node.js. */
  readonly versions: { readonly cachectl: string; readonly commit: string; readonly node: string };
  readonly scenario: Scenario;
}

const FAILURE_FORMAT = 'cachectl-sim-failure';
const FAILURE_VERSION = 1;

const SECTIONS = ['timing', 'network', 'disk', 'options'] as const;
const KEYS = [
  ...['version', 'world', 'title', 'seed', 'calm', 'peers'],
  ...SECTIONS,
  ...['faults', 'operations'],
];

const failureSchema = z.strictObject({
  format: z.literal(FAILURE_FORMAT),
  version: z.literal(FAILURE_VERSION),
  oracle: z.string(),
  sentence: z.string(),
  timeUs: z.int().min(0),
  traceHash: z.string().regex(/^[0-9a-f]{16}$/, '16 hex digits'),
  versions: z.strictObject({ cachectl: z.string(), commit: z.string(), node: z.string() }),
  scenario: z.looseObject({ world: z.string() }),
});

const headSchema = z.object({
  title: z.string().optional(),
  seed: z.int().min(0).optional(),
  calm: z.boolean().optional(),
  peers: z.int().min(1).max(9).optional(),
});

/**
 * @param without the name of a protection in the file to disable
 * @throws {ScenarioFileError}
 */
export function parseScenarioFile(
  text: string,
  file: string,
  worlds: readonly World[],
  without?: string,
): ScenarioFile {
  const source = new Source(text, file);
  const root = source.root();
  const version = unquoted(root['version']) ?? root['version'];
  if (version === SERVICE_FILE_VERSION) return serviceFile(source, worlds, without);
  if (without !== undefined)
    source.fail([], `defines no protection to disable, such as '${without}'`);
  if (version !== SCENARIO_VERSION) {
    const has = version === undefined ? 'missing' : `'${show(version)}'`;
    source.fail(
      ['version'],
      `is ${has}, and this simulator reads ${SCENARIO_VERSION} and ${SERVICE_FILE_VERSION}`,
    );
  }
  for (const key of Object.keys(root)) {
    if (!KEYS.includes(key))
      source.fail([key], `no such section; expected one of ${KEYS.join(', ')}`);
  }
  const world = worldNamed(root['world'], worlds, (message) => source.fail(['world'], message));
  const head = parseQuoted(headSchema, root);
  if (!head.success) return source.failBy(head.error, []);
  const { title, seed, calm, peers } = head.data;
  const resolve = (forSeed: number): Scenario => {
    const drawn = world.draw(forSeed, peers);
    const merged = merge(calm === true ? becalm(drawn) : drawn, root);
    return check(source, world, merged, []);
  };
  // Report errors when the file is read, not when a seed is run.
  resolve(seed ?? 0);
  return { title, world, seed, resolve };
}

/** Parses a service scenario, the format that users write. */
function serviceFile(source: Source, worlds: readonly World[], without?: string): ScenarioFile {
  const read = readServiceFile(source, without);
  const { service } = read;
  const { title, seed } = service;
  if (service.instances !== undefined) {
    source.fail(
      ['instances'],
      'needs your code: run the scenario with --entry, or with simulate(scenario, { entry })',
    );
  }
  const world = worldNamed(SERVICE_WORLD, worlds, (message) => source.fail(['version'], message));
  const resolve = (forSeed: number): Scenario => compile(read, forSeed);
  return { title, world, seed, service, resolve };
}

/** @throws {ScenarioFileError} */
export function parseFailureFile(
  text: string,
  file: string,
  worlds: readonly World[],
): { readonly failure: FailureFile; readonly world: World } {
  const source = new Source(text, file);
  const parsed = failureSchema.safeParse(source.root());
  if (!parsed.success) return source.failBy(parsed.error, []);
  const { scenario: raw, ...rest } = parsed.data;
  const world = worldNamed(raw.world, worlds, (message) =>
    source.fail(['scenario', 'world'], message),
  );
  return { failure: { ...rest, scenario: check(source, world, raw, ['scenario']) }, world };
}

export function failureFile(about: Omit<FailureFile, 'format' | 'version'>): FailureFile {
  return { format: FAILURE_FORMAT, version: FAILURE_VERSION, ...about };
}

/** The same scenario without faults, network errors, slow disk calls or clock drift. */
function becalm(scenario: Scenario): Scenario {
  const still = { shape: 'uniform', minUs: 500, spreadUs: 500 } as const;
  return {
    ...scenario,
    peers: scenario.peers.map(({ name, zone, machine }) => ({
      name,
      zone,
      ...(machine !== undefined && { machine }),
      driftPpm: 0,
      clockOffsetUs: 0,
      timerLatenessUsMax: 0,
    })),
    network: {
      ...scenario.network,
      latency: still,
      loss: NEVER,
      reset: NEVER,
      split: NEVER,
      bitFlip: NEVER,
      replay: NEVER,
    },
    disk: { latency: still, syncLatency: still, slow: NEVER },
    faults: [],
  };
}

/** Merges the file's sections into the generated ones; its lists replace the generated lists. */
function merge(drawn: Scenario, root: Raw): Raw {
  const merged: Record<string, unknown> = { ...drawn };
  for (const section of SECTIONS) {
    const given = root[section];
    if (given === undefined) continue;
    const base = drawn[section];
    const canMerge = isRecord(given) && isRecord(base);
    merged[section] = canMerge ? { ...base, ...given } : given;
  }
  for (const list of ['faults', 'operations'] as const) {
    const given = root[list];
    if (given === undefined) continue;
    merged[list] = Array.isArray(given) ? given.map(withId) : given;
  }
  return merged;
}

/** Ids are optional in files, and default to the index. */
function withId(item: unknown, id: number): unknown {
  return isRecord(item) && item['id'] === undefined ? Object.assign({ id }, item) : item;
}

function show(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function worldNamed(
  name: unknown,
  worlds: readonly World[],
  fail: (message: string) => never,
): World {
  const world = worlds.find((each) => each.name === name);
  if (world !== undefined) return world;
  const known = worlds.map((each) => each.name).join(', ');
  return fail(
    name === undefined
      ? `is missing; expected one of ${known}`
      : `no such world; expected one of ${known}`,
  );
}

/** Validates `value`, which is at the path `prefix` in the file. */
function check(source: Source, world: World, value: Raw, prefix: readonly PropertyKey[]): Scenario {
  const schema = scenarioSchema<unknown, ScenarioOperation>(
    world.name,
    world.options,
    world.operation,
  );
  const parsed = parseQuoted(schema, value);
  if (!parsed.success) return source.failBy(parsed.error, prefix);
  const scenario: Scenario = parsed.data;
  const names = new Set(scenario.peers.map(({ name }) => name));
  scenario.faults.forEach((fault, i) => {
    for (const [field, peer] of namedIn(fault)) {
      if (peer.startsWith('@') || names.has(peer)) continue;
      const known = [...names].join(', ');
      source.fail(
        [...prefix, 'faults', i, field],
        `there is no peer ${peer}; expected one of ${known}`,
      );
    }
  });
  return scenario;
}

function namedIn(fault: Scenario['faults'][number]): Array<readonly [field: string, peer: string]> {
  if ('links' in fault) {
    return fault.links.flatMap((link) =>
      link.split(/[>~]/).map((peer) => ['links', peer] as const),
    );
  }
  if ('peers' in fault) return fault.peers.map((peer) => ['peers', peer] as const);
  return [['peer', fault.peer]];
}
