/**
 * Scenarios as fast-check arbitraries, which fast-check can shrink.
 *
 * The caller passes in its own fast-check, which may be a different version from ours.
 */
import type FastCheck from 'fast-check';
import { z } from 'zod';
import { invariant } from '../../base/runtime/index.ts';
import type { FaultProfile } from './draw.ts';
import { rowOf, type Fault, type FaultKind } from '../faults/index.ts';
import type { Scenario, ScenarioOperation } from './scenario.ts';
import type { World } from './world.ts';

type Arbitrary<T> = FastCheck.Arbitrary<T>;

/** A fault of any kind, without its id. */
type FaultBody = Omit<Fault, 'id'>;

/**
 * Generates scenarios of a world. The environment and the operations are derived from a seed, and
 * some operations may be omitted. fast-check generates the faults.
 */
export function scenarioArbitrary<Options, Op extends ScenarioOperation>(
  fc: typeof FastCheck,
  world: World<Options, Op>,
  limits: { readonly faultsMax?: number; readonly peers?: number } = {},
): Arbitrary<Scenario<Options, Op>> {
  return fc.nat().chain((seed) => {
    const drawn = world.draw(seed, limits.peers);
    const { kinds, signals, lengthMsMax } = world.faults;
    const profile: FaultProfile = {
      peers: drawn.peers,
      faultsMs: drawn.timing.faultsMs,
      faultsMax: limits.faultsMax ?? world.faults.faultsMax,
      kinds,
      signals,
      lengthMsMax,
    };
    const faults = fc.array(faultArbitrary(fc, profile), { maxLength: profile.faultsMax });
    const operations = fc.subarray([...drawn.operations]);
    const complete = (parts: { faults: FaultBody[]; operations: Op[] }): Scenario<Options, Op> => ({
      ...drawn,
      faults: parts.faults.map(withId),
      operations: parts.operations,
    });
    return fc.record({ faults, operations }).map(complete);
  });
}

function faultArbitrary(fc: typeof FastCheck, profile: FaultProfile): Arbitrary<FaultBody> {
  return fc.oneof(...profile.kinds.map((kind) => bodyArbitrary(fc, kind, profile)));
}

function withId(body: FaultBody, id: number): Fault {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a body plus an id is a fault
  return { ...body, id } as Fault;
}

function bodyArbitrary(
  fc: typeof FastCheck,
  kind: FaultKind,
  { peers, faultsMs, lengthMsMax }: FaultProfile,
): Arbitrary<FaultBody> {
  const names = peers.map(({ name }) => name);
  const pairs = names.flatMap((a) => names.filter((b) => b !== a).map((b) => `${a}>${b}`));
  const common: Readonly<Record<string, Arbitrary<unknown>>> = {
    peer: fc.constantFrom(...names, '@leader', '@follower'),
    peers: fc.subarray(names, { minLength: 1 }),
    links: fc.subarray(pairs, { minLength: Math.min(1, pairs.length) }),
    forMs: fc.integer({ min: 1, max: lengthMsMax }),
    restartMs: fc.integer({ min: 0, max: 3000 }),
  };
  const { fields, usual } = rowOf(kind);
  const own = Object.entries(fields).map(
    ([name, schema]) =>
      [name, common[name] ?? valueArbitrary(fc, usual?.[name] ?? schema)] as const,
  );
  const atMs = fc.integer({ min: 0, max: faultsMs });
  return fc.record({ kind: fc.constant(kind), atMs, ...Object.fromEntries(own) });
}

/** Any value that a number or enum schema allows. */
function valueArbitrary(fc: typeof FastCheck, schema: unknown): Arbitrary<unknown> {
  if (schema instanceof z.ZodEnum) return fc.constantFrom(...schema.options);
  invariant(schema instanceof z.ZodNumber, 'a fault field is not a target, a number or an enum');
  return fc.integer({ min: schema.minValue ?? 0, max: schema.maxValue ?? 0 });
}
