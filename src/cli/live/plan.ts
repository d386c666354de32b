/** Translates a scenario's timeline into actions on real processes, or refuses it. */
import { CachectlError } from '../../model/errors.ts';
import { FEATURE_VERSION } from '../../model/features.ts';
import { formatDuration } from '../../model/quantities.ts';
import type { ServiceFile, Step } from '../../sim/scenarios/service/schema.ts';
import { STEPS } from '../../sim/scenarios/service/steps/index.ts';
import type { StepFault, StepOperation } from '../../sim/scenarios/service/steps/step.ts';
import { members, namesOf } from '../../sim/scenarios/service/topology.ts';

const FAULT_KINDS = ['crash', 'pause', 'isolate', 'cut', 'slowLinks'] as const;
const TRAFFIC_KINDS: ReadonlySet<string> = new Set(['expire', 'burst', 'origin']);

export type LiveFault = Extract<StepFault, { kind: (typeof FAULT_KINDS)[number] }>;

export interface PlannedStep {
  readonly atMs: number;
  /** For messages, such as `crash n1`. */
  readonly label: string;
  readonly faults: readonly LiveFault[];
  readonly operations: readonly StepOperation[];
}

const REASONS: Partial<Record<Step['do'], string>> = {
  sleep: "a process cannot stop its machine's clocks; use pause",
  'slow-node': 'the CPU time of real callbacks cannot be set; use pause or slow-network',
  'slow-disk': 'disk faults cannot be injected without root',
  'full-disk': 'disk faults cannot be injected without root',
};

/**
 * @param hasTraffic whether the scenario's own traffic is generated
 * @returns the steps in the order of their times
 * @throws {CachectlError} `ERR_CACHECTL_VALUE`, listing everything that cannot be played
 */
export function planTimeline(service: ServiceFile, hasTraffic: boolean): PlannedStep[] {
  const problems = [...settingProblems(service, hasTraffic)];
  const steps = service.timeline.map((step, i): PlannedStep => {
    const known = new Set(members(service).map(({ name }) => name));
    const clients = new Set<string>();
    const names = (who: string | readonly string[]): string[] =>
      [who].flat().flatMap((selector) => {
        const all = namesOf(service, selector);
        const own = all.filter((name) => known.has(name) || name.startsWith('@'));
        // A zone's clients exist only if their traffic is generated.
        const isZone = selector.startsWith('zone:') && !hasTraffic && own.length > 0;
        if (own.length < all.length && !isZone) clients.add(selector);
        return own;
      });
    const unique = (who: string | readonly string[]): string[] => [...new Set(names(who))];
    const row = STEPS.get(step.do);
    const allFaults = row?.faults?.(step, unique) ?? [];
    const faults = allFaults.filter(isLiveFault);
    const operations = row?.operations?.(step, unique) ?? [];
    const refuse = (reason: string): void =>
      void problems.push(`timeline[${i}] (${step.do} at ${formatDuration(step.at)}): ${reason}`);
    if (faults.length < allFaults.length) {
      refuse(REASONS[step.do] ?? 'it works only in the simulator');
    } else if (clients.size > 0) {
      refuse(
        `'${[...clients][0]}' selects clients, and only the cluster's processes can be faulted`,
      );
    } else if (!hasTraffic && operations.some(({ kind }) => TRAFFIC_KINDS.has(kind))) {
      refuse("it acts on the scenario's own traffic, which needs --traffic");
    }
    return { atMs: step.at, label: labelOf(step), faults, operations };
  });
  if (problems.length === 0) return steps.toSorted((a, b) => a.atMs - b.atMs);
  const message = ['this scenario cannot be played on real processes:', ...problems].join('\n  ');
  const hint = 'Nothing was started. Change the scenario, or simulate it with: cachectl sim run';
  throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
}

const isLiveFault = (fault: StepFault): fault is LiveFault =>
  FAULT_KINDS.some((kind) => kind === fault.kind);

/** Files written for 0.2.0 may name its version. They run at the newest, as they did then. */
const FEATURE_VERSION_MIN = 3;

function* settingProblems(service: ServiceFile, hasTraffic: boolean): Generator<string> {
  const { cluster, traffic } = service;
  if (cluster.mistakes.length > 0)
    yield 'cluster.mistakes: bugs are injected only in the simulator';
  if (cluster.featureVersion < FEATURE_VERSION_MIN) {
    yield `cluster.featureVersion: a new cluster has version ${FEATURE_VERSION}`;
  }
  for (const [name, { reading = 'leases' }] of hasTraffic ? Object.entries(traffic) : []) {
    if (reading !== 'leases') yield `traffic.${name}.reading: use 'leases', or a plain client`;
  }
}

/** The action and its subject, then how long it lasts. */
function labelOf(step: Step): string {
  const field = (name: string, before = ''): string => {
    const value: unknown = Reflect.get(step, name);
    const isShown = Array.isArray(value) || typeof value === 'string' || typeof value === 'number';
    return isShown ? ` ${before}${[value].flat().join(', ')}` : '';
  };
  const subjects = ['who', 'node', 'tenant', 'traffic', 'to', 'between'].map((name) => field(name));
  return [
    ...[step.do, ...subjects, field('and', 'and '), field('shard', 'of shard ')],
    step.do === 'crash' && step.how === 'power' ? ' (power loss)' : '',
    step.do === 'slow-network' ? ` by ${formatDuration(step.by)}` : '',
    'for' in step ? ` for ${formatDuration(step.for)}` : '',
  ].join('');
}
