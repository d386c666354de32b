/** A plan is one run of a failure: an overlay and a timeline for the scenario. */
import { capturedTenant } from '../capture/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { Group, ServiceFile, Workload } from '../service/schema.ts';
import { ratesOf } from '../service/traffic.ts';

export interface Plan {
  /** What happens, as a sentence without its period. */
  readonly fault: string;
  readonly overlay: Raw;
  readonly timeline: readonly Raw[];
  /** When the failure begins. */
  readonly atMs: number;
  /** For how long after that rejections are not judged, as during a tolerated outage. */
  readonly graceMs?: number;
  /** By tenant: the factor by which its traffic and rate quotas are raised. */
  readonly boosts?: ReadonlyMap<string, number>;
  /** The group that causes the failure. Its own calls are not measured. */
  readonly culprit?: { readonly group: string; readonly tenant: string };
  /** Whether rates are those of the real cluster, so that neither scaled quotas nor the scale apply. */
  readonly isRealScale?: boolean;
}

/** The runs of a failure. They differ in their victims, if it has any. */
export interface Series {
  /** The first runs cover every kind of victim, such as a zone with proxies and one without. */
  readonly kinds: number;
  /** The number of runs after which the victims repeat. */
  readonly victims: number;
  /** Tenants that some victim must affect. Otherwise the runs say nothing about them. */
  readonly targets: readonly string[];
  /** The victims differ in a way that is not known in advance, so all are tried until one does harm. */
  readonly isSearch?: boolean;
  readonly plan: (run: number) => Plan;
}

/** Probes write for this long first, so that there is something to lose. */
export const LEAD_MS = 1500;

export const ms = (value: number): string => `${Math.round(value)}ms`;

export const always = (plan: Plan): Series => ({
  kinds: 1,
  victims: 1,
  targets: [],
  plan: () => plan,
});

/** A plan whose steps come after the lead time, unless they have a time of their own. */
export function afterLead(
  fault: string,
  forMs: number,
  steps: readonly Raw[],
  more: Raw = {},
): Plan {
  const timeline = steps.map((step) => ({ at: ms(LEAD_MS), ...step }));
  return { fault, atMs: LEAD_MS, timeline, overlay: { lasts: ms(LEAD_MS + forMs), ...more } };
}

export const peakRateOf = (group: Pick<Group, 'rate'>): number =>
  Math.max(...ratesOf(group).map(({ perSecond }) => perSecond));

export const mapValues = <T>(
  all: Readonly<Record<string, T>>,
  change: (value: T, name: string) => Raw,
): Raw => Object.fromEntries(Object.entries(all).map(([name, own]) => [name, change(own, name)]));

export const sumOf = <T>(all: readonly T[], of: (one: T) => number): number =>
  all.reduce((sum, one) => sum + of(one), 0);

export const workloadsOf = ({ traffic, queues }: ServiceFile): Workload[] => [
  ...Object.values(traffic),
  ...Object.values(queues),
];

export const tenantsOf = (workloads: ReadonlyArray<Pick<Workload, 'tenant'>>): string[] => [
  ...new Set(workloads.map(({ tenant }) => tenant)),
];

export const proxiedTenants = (service: ServiceFile): string[] =>
  tenantsOf(workloadsOf(service).filter(({ via }) => via === 'proxies'));

export const groupsOf = ({ traffic }: ServiceFile, tenant: string): Group[] =>
  Object.values(traffic).filter((group) => group.tenant === tenant);

export const hasOrigin = ({ client, loads }: Group): boolean => client === 'sdk' || loads === true;

/** The factor from a tenant's simulated calls to its real ones. */
export const scaleIn = (service: ServiceFile, plan: Plan, tenant: string): number =>
  plan.isRealScale === true
    ? 1
    : capturedTenant(service, tenant).calls / (plan.boosts?.get(tenant) ?? 1);
