/** Runs the failures on a scenario, and then remedies for those with a bad result. */
import type { Raw } from '../scenario-source.ts';
import { problemsOf } from '../service/checks.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { serviceFileSchema, type ServiceFile, type Workload } from '../service/schema.ts';
import { overlay, type ReadServiceFile } from '../service/service-file.ts';
import { FAILURES, mapValues, peakRateOf, type Plan } from './failures.ts';
import { findingsOf, type Finding, type Symptom } from './findings.ts';
import type { Impact, Impacts, Trial } from './impact.ts';
import { remediesFor } from './remedies.ts';

/** Runs a trial, in this thread or another. */
export type Simulate = (trial: Trial) => Promise<Impacts>;

export interface DrillOptions {
  readonly names: readonly DrillName[];
  readonly seed: number;
  readonly simulate: Simulate;
  readonly onDone?: (result: DrillResult) => void;
}

export interface TenantResult {
  readonly impact: Impact;
  readonly findings: readonly Finding[];
  /** The first remedy with which the tenant had no findings. */
  remedy: string | undefined;
  /** The remedies that were tried before it, or all if none helped. */
  readonly tried: string[];
}

export type DrillResult = { readonly name: DrillName } & (
  | { readonly kind: 'skipped'; readonly reason: string }
  /** With the failure, the scenario is past a limit of the simulator. */
  | { readonly kind: 'invalid'; readonly reason: string }
  | {
      readonly kind: 'run';
      readonly plan: Plan;
      /** The scenario that was run. */
      readonly raw: Raw;
      readonly violation: string | undefined;
      readonly tenants: readonly TenantResult[];
    }
);

const atPeakRate = (workload: Workload): Raw => ({ rate: Number(peakRateOf(workload).toFixed(3)) });

export async function runDrills(
  read: ReadServiceFile,
  options: DrillOptions,
): Promise<DrillResult[]> {
  const base = overlay(read.raw, {
    ...{ timeline: null, phases: null, expect: null, without: null, teaches: null },
    seed: options.seed,
    traffic: mapValues(read.service.traffic, atPeakRate),
    queues: mapValues(read.service.queues, atPeakRate),
  });
  return Promise.all(
    options.names.map(async (name) => {
      const result = await runDrill(name, base, options);
      options.onDone?.(result);
      return result;
    }),
  );
}

async function runDrill(name: DrillName, base: Raw, options: DrillOptions): Promise<DrillResult> {
  const first = await attempt(name, base, options);
  if (first.kind !== 'run') return { name, ...first };
  const { service, plan, raw, violation } = first;
  const tenants = first.tenants.map((own): TenantResult => ({
    ...own,
    remedy: undefined,
    tried: [],
  }));
  const affected = (wanted: Symptom): string[] =>
    tenants
      .filter(({ findings }) => findings.some(({ symptom }) => symptom === wanted))
      .map(({ impact }) => impact.tenant);
  const remedies = violation === undefined ? remediesFor({ name, service, plan, affected }) : [];
  for (const remedy of remedies) {
    const open = tenants
      .filter((own) => own.findings.length > 0 && own.remedy === undefined)
      .filter(({ impact }) => remedy.tenants?.includes(impact.tenant) ?? true);
    if (open.length === 0) continue;
    // The same tenant has to flood, although the remedy gives it a quota.
    const same = plan.culprit === undefined ? undefined : plan;
    const next = await attempt(name, overlay(base, remedy.overlay), options, same);
    if (next.kind !== 'run') continue;
    for (const own of open) {
      const after = next.tenants.find(({ impact }) => impact.tenant === own.impact.tenant);
      if (next.violation === undefined && after?.findings.length === 0) own.remedy = remedy.text;
      else own.tried.push(remedy.text);
    }
  }
  return { name, kind: 'run', plan, raw, violation, tenants };
}

async function attempt(name: DrillName, base: Raw, { seed, simulate }: DrillOptions, given?: Plan) {
  const service = checked(base);
  if (typeof service === 'string') return { kind: 'invalid', reason: service } as const;
  const plan = given ?? FAILURES[name](service);
  if (typeof plan === 'string') return { kind: 'skipped', reason: plan } as const;
  const raw = overlay(overlay(base, plan.overlay), {
    ...withQuotasAtStart(service, plan),
    title: name,
  });
  const problem = checked(raw);
  if (typeof problem === 'string') return { kind: 'invalid', reason: problem } as const;
  const impacts = await simulate({ raw, seed, atMs: plan.atMs, ignored: plan.culprit?.group });
  const tenants = impacts.tenants.map((impact) => ({
    impact,
    findings: findingsOf(name, service, plan, impact),
  }));
  return { kind: 'run', service, plan, raw, violation: impacts.violation, tenants } as const;
}

/** Rate quotas begin with the traffic, so that they do not delay the loading of the keys before it. */
function withQuotasAtStart({ tenants }: ServiceFile, { timeline, isRealScale }: Plan): Raw {
  const steps = Object.entries(isRealScale === true ? {} : tenants)
    .filter(([, { maxQps, maxBandwidth }]) => (maxQps ?? maxBandwidth) !== undefined)
    .map(([tenant, { maxQps = null, maxBandwidth = null }]) =>
      overlay({ at: '0s', do: 'tenant', tenant }, { maxQps, maxBandwidth }),
    );
  return {
    tenants: mapValues(tenants, () => ({ maxQps: null, maxBandwidth: null })),
    timeline: [...steps, ...timeline],
  };
}

/** @returns a string if the scenario is invalid: its first problem */
function checked(raw: Raw): ServiceFile | string {
  const { data, error } = serviceFileSchema.safeParse(raw);
  if (data === undefined) return `${error.issues[0].path.join('.')}: ${error.issues[0].message}`;
  const [problem] = problemsOf(data);
  return problem === undefined ? data : `${problem.path.join('.')}: ${problem.words}`;
}
