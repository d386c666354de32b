/**
 * The search for a remedy. Each finding suggests fixes for its cause (`cluster.ts`, `tenant.ts`,
 * `memory.ts`), and their combinations are tried in order. A remedy is accepted if, with it:
 * - the tenant passes the same failure, with the same seeds and kinds of victims;
 * - no tenant has a new symptom, in that failure or in the steady state.
 */
import type { Raw } from '../../scenario-source.ts';
import type { DrillName } from '../../service/drill-fields.ts';
import { overlay, type ReadServiceFile } from '../../service/service-file.ts';
import { assess, checked, type Assessment, type RunOptions } from '../assess.ts';
import { STEADY_STATE } from '../failures.ts';
import type { Finding, Symptom } from '../findings.ts';
import { originLimitOf } from '../origin.ts';
import { clusterRemedies } from './cluster.ts';
import type { Change, Fix, Trouble } from './remedy.ts';
import { tenantRemedies } from './tenant.ts';

export interface Remedy extends Omit<Change, 'overlay'> {
  /** The changes to the scenario, in order. */
  readonly overlays: readonly Raw[];
}

export interface Advice {
  readonly remedy: Remedy | undefined;
  /** The remedies that were tried before it, or all if none helped. */
  readonly tried: readonly string[];
}

interface Search {
  readonly name: DrillName;
  readonly base: ReadServiceFile;
  /** The failure and the steady state, without any remedy. */
  readonly before: Extract<Assessment, { kind: 'run' }>;
  readonly steady: Assessment | undefined;
  readonly options: RunOptions;
}

/** Rejected reads and writes also cause misses, and so origin loads. */
const CONSEQUENCES: Partial<Record<Symptom, readonly Symptom[]>> = {
  rejections: ['evictions', 'origin'],
};

const findingsIn = (assessment: Assessment | undefined, tenant: string): readonly Finding[] =>
  assessment?.kind === 'run'
    ? (assessment.tenants.find((own) => own.tenant === tenant)?.findings ?? [])
    : [];

/** A tenant's findings, without the symptoms that it has even without a failure. */
export function ownFindings(
  { name, steady }: Search,
  assessment: Assessment,
  tenant: string,
): Finding[] {
  const inherited = (name === STEADY_STATE ? [] : findingsIn(steady, tenant)).flatMap(
    ({ symptom }) => [symptom, ...(CONSEQUENCES[symptom] ?? [])],
  );
  return findingsIn(assessment, tenant).filter(({ symptom }) => !inherited.includes(symptom));
}

export async function findRemedy(
  search: Search,
  tenant: string,
  findings: readonly Finding[],
): Promise<Advice> {
  const { name, base, before } = search;
  const culprit = before.runs[0].plan.culprit?.tenant;
  const originLimit = originLimitOf(base);
  const tried: string[] = [];
  for (const fixes of candidatesFor({
    name,
    service: base.service,
    tenant,
    findings,
    culprit,
    originLimit,
  })) {
    const applied = apply(base, fixes);
    if (applied === undefined || tried.includes(applied.remedy.text)) continue;
    if (await cures(search, applied.read, tenant, culprit))
      return { remedy: applied.remedy, tried };
    tried.push(applied.remedy.text);
  }
  return { remedy: undefined, tried };
}

function candidatesFor(trouble: Trouble): Fix[][] {
  const isOfCluster = ({ symptom }: Finding): boolean =>
    trouble.culprit === undefined && ['downtime', 'loss', 'placement'].includes(symptom);
  const { findings } = trouble;
  const ofTenant = findings.filter((finding) => !isOfCluster(finding));
  const causes = ofTenant
    // Origin load that follows from another finding needs no fix of its own, at first.
    .filter(
      ({ symptom }) => symptom !== 'origin' || findings.every((own) => own.symptom === symptom),
    );
  const combined = (some: readonly Finding[]): Fix[][] => {
    const lists = [
      ...(findings.some(isOfCluster) ? [clusterRemedies(trouble)] : []),
      ...some.map((finding) => tenantRemedies(trouble, finding)),
    ].filter((list) => list.length > 0);
    // The nth candidate combines the nth alternative for each finding, or its last one.
    const length = Math.max(0, ...lists.map((list) => list.length));
    return Array.from({ length }, (_, i) =>
      lists.flatMap((list) => list[Math.min(i, list.length - 1)]),
    );
  };
  const [lean, full] = [combined(causes), combined(ofTenant)];
  return lean.flatMap((fixes, i) => [fixes, full[i]]).concat(full.slice(lean.length));
}

/** @returns undefined if no fix is needed, or the result is past a limit of the simulator */
function apply(base: ReadServiceFile, fixes: readonly Fix[]) {
  const changes: Change[] = [];
  let read = base;
  for (const fix of fixes) {
    const change = fix(read.service);
    if (change === false || changes.some(({ text }) => text === change.text)) continue;
    const next = checked(overlay(read.raw, change.overlay));
    if (typeof next === 'string') return undefined;
    changes.push(change);
    read = next;
  }
  if (changes.length === 0) return undefined;
  const remedy: Remedy = {
    text: changes.map(({ text }) => text).join(' and '),
    commands: changes.flatMap(({ commands }) => commands),
    overlays: changes.map((change) => change.overlay),
  };
  return { read, remedy };
}

async function cures(
  search: Search,
  read: ReadServiceFile,
  tenant: string,
  culprit: string | undefined,
): Promise<boolean> {
  const { name, before, steady, options } = search;
  const passes = async (more: Partial<RunOptions>): Promise<Assessment | undefined> => {
    const after = await assess(name, read, { ...options, ...more });
    return isSound(after) && ownFindings(search, after, tenant).length === 0 ? after : undefined;
  };
  if ((await passes({ culprit, isFirstOnly: true })) === undefined) return false;
  const after = await passes({ culprit });
  if (after === undefined || isWorse(before, after)) return false;
  // With a quota on the tenant that flooded, the next drill chooses another one.
  if (culprit !== undefined) {
    const next = await passes({});
    if (next === undefined || isWorse(before, next)) return false;
  }
  if (steady?.kind !== 'run') return true;
  const steadyAfter = await assess(STEADY_STATE, read, options);
  return isSound(steadyAfter) && !isWorse(steady, steadyAfter);
}

/** A skipped failure is sound: the remedy has removed what could fail. */
const isSound = (assessment: Assessment): boolean =>
  assessment.kind === 'skipped' ||
  (assessment.kind === 'run' && assessment.violating === undefined);

const isWorse = (before: Assessment, after: Assessment): boolean =>
  after.kind === 'run' &&
  after.tenants.some(({ tenant, findings }) =>
    findings.some(
      ({ symptom }) => !findingsIn(before, tenant).some((own) => own.symptom === symptom),
    ),
  );
