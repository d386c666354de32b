/** Compiles a scenario file and a seed into the simulator's peers, faults and operations. */
import { z } from 'zod';
import { isMetaPeer } from '../../worlds/cluster/scenario.ts';
import { NEVER, Stream } from '../../kernel/keyed-random.ts';
import type { Fault } from '../../faults/index.ts';
import { SCENARIO_VERSION, type PeerSettings, type Scenario } from '../../runner/scenario.ts';
import type { Raw } from '../scenario-source.ts';
import { SHARED_MACHINE } from '../../kernel/scheduler.ts';
import { GIVE_UP_US } from '../../kernel/tcp.ts';
import { LIMITS } from './limits.ts';
import type { ServiceOperation } from './operation.ts';
import type { ReadServiceFile } from './service-file.ts';
import { serviceFileSchema, type ServiceFile } from './schema.ts';
import { STEPS } from './steps/index.ts';
import type { Names } from './steps/step.ts';
import { clientsOf, instancesOf, members, namesOf, watchedTenants } from './topology.ts';

export const SERVICE_WORLD = 'service';

/** The fields of a file that remain after its timeline is compiled. */
export const serviceOptions: z.ZodType<Raw> = z
  .record(z.string(), z.unknown())
  .superRefine((raw, context) => {
    const issues = serviceFileSchema.safeParse(serviceFileOf(raw)).error?.issues ?? [];
    for (const { path, message } of issues) context.addIssue({ code: 'custom', path, message });
  });

/** Restores the required title, so that the options parse as a scenario file. */
export const serviceFileOf = (options: Raw): Raw => ({ title: SERVICE_WORLD, ...options });

export type ServiceScenario = Scenario<Raw, ServiceOperation>;

const CONVERGE_MS = 90_000;
/** Each step gets a contiguous range of this many ids. */
export const PARTS_MAX = 100;
/** The zone of processes that have none, or do not report it. */
const NO_ZONE = 'none';
/** Maximum background clock drift, well within what leases tolerate. */
const DRIFT_PPM = 200;

/** Fields that are compiled or that a run does not need. The others become the world's options. */
const COMPILED = ['title', 'teaches', 'seed', 'timeline', 'without', 'drill', 'captured'];

export function compile({ service, raw }: ReadServiceFile, seed: number): ServiceScenario {
  const calm = { shape: 'uniform', minUs: 100, spreadUs: 200 } as const;
  const names: Names = (who) => namesOf(service, who);
  return {
    version: SCENARIO_VERSION,
    world: SERVICE_WORLD,
    seed,
    timing: { warmUpMs: LIMITS.warmUpMs, faultsMs: service.lasts, convergeMs: CONVERGE_MS },
    peers: peersOf(service, seed),
    network: {
      latency: calm,
      giveUpUs: GIVE_UP_US,
      loss: NEVER,
      reset: NEVER,
      split: NEVER,
      bitFlip: NEVER,
      replay: NEVER,
    },
    disk: {
      latency: { shape: 'uniform', minUs: 20, spreadUs: 50 },
      syncLatency: { shape: 'uniform', minUs: 300, spreadUs: 700 },
      slow: NEVER,
    },
    options: Object.fromEntries(Object.entries(raw).filter(([name]) => !COMPILED.includes(name))),
    faults: service.timeline.flatMap((step, i) =>
      (STEPS.get(step.do)?.faults?.(step, names) ?? []).map((fault, part): Fault => ({
        ...fault,
        id: i * PARTS_MAX + part,
        atMs: step.at,
      })),
    ),
    operations: [
      ...leaseChange(service),
      ...service.timeline.flatMap((step, i) =>
        (STEPS.get(step.do)?.operations?.(step, names) ?? []).map(
          ({ afterMs = 0, ...doing }, part): ServiceOperation => ({
            ...doing,
            id: i * PARTS_MAX + part,
            client: 0,
            atMs: step.at + afterMs,
          }),
        ),
      ),
    ],
  };
}

function leaseChange({ cluster: { lease }, timeline }: ServiceFile): ServiceOperation[] {
  if (lease === undefined) return [];
  const id = timeline.length * PARTS_MAX;
  return [
    { kind: 'ask', method: 'meta.set-lease', body: { leaseMs: lease }, id, client: 0, atMs: 0 },
  ];
}

export const WATCHER = /^c\d+$/;
export const OPERATOR = 'operator';

function peersOf(service: ServiceFile, seed: number): PeerSettings[] {
  const stream = new Stream(seed, 'plays: clocks');
  const names = [
    ...members(service),
    ...watchedTenants(service).map((_, i) => ({ name: `c${i + 1}`, zone: NO_ZONE })),
    { name: OPERATOR, zone: NO_ZONE },
    ...clientsOf(service).map(({ name, zone = NO_ZONE }) => ({ name, zone })),
    ...instancesOf(service).map((name) => ({ name, zone: NO_ZONE })),
  ];
  const { placement } = service.cluster;
  return names.map(({ name, zone }, i) => ({
    name,
    ...(placement[name]?.machine !== undefined && { machine: placement[name].machine }),
    zone: service.cluster.tellsZones ? zone : NO_ZONE,
    driftPpm: stream.between(-DRIFT_PPM, DRIFT_PPM, i),
    clockOffsetUs: stream.between(0, 1_000_000, i, 1),
    timerLatenessUsMax: 0,
    // Not for nodes: the simulator does not predict the latency of requests.
    ...(isMetaPeer(name) && { schedulingDelays: SHARED_MACHINE }),
  }));
}
