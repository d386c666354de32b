/** Tenants' objectives. The remaining budgets come from the leader's controller. */
import {
  formatDuration,
  formatShare,
  METADATA_KEYS,
  OBJECTIVE_TENANTS_MAX,
  objectivesRecordSchema,
  type Objective,
  type ObjectivesRecord,
  type Revision,
} from '../../model/index.ts';
import { WINDOWS_MS, type ObjectiveStatus } from '../objectives/index.ts';
import { settled } from '../change/index.ts';
import {
  checkRevision,
  conflict,
  notFound,
  type Reading,
  type ReadHandlers,
  type WriteHandlers,
} from './handlers.ts';
import { readTenant } from './tenants.ts';
import type { ObjectiveView } from './views.ts';

export const objectiveReads = {
  'objective.list': (context) => ({
    objectives: readObjectives(context),
    revision: context.revision,
  }),
} satisfies Partial<ReadHandlers>;

export const objectiveWrites = {
  'objective.set': (context, { tenant, objectives, ifRevision }) => {
    const { draft, nowMs } = context;
    readTenant(draft, tenant);
    const key = METADATA_KEYS.objectivesOf(tenant);
    const before = draft.read(key, objectivesRecordSchema);
    checkRevision(subjectOf(tenant), before, ifRevision);
    const others = draft.list(METADATA_KEYS.objectives).length;
    if (before === undefined && others >= OBJECTIVE_TENANTS_MAX) {
      throw conflict(`${others} tenants have objectives, the most allowed`);
    }
    const createdAtMs = before?.value.createdAtMs ?? nowMs;
    const record: ObjectivesRecord = { tenant, createdAtMs, objectives };
    if (before !== undefined && JSON.stringify(before.value) === JSON.stringify(record)) {
      return (revision) => ({
        objectives: viewsOf(context, record, settled(before, revision).revision),
      });
    }
    draft.put(key, record);
    const message = objectives.map(toText).join(', ');
    context.draft.event({
      operation: 'objective.set',
      subject: `tenant ${tenant}`,
      message,
    });
    return (revision) => ({ objectives: viewsOf(context, record, revision) });
  },
  'objective.delete': (context, { tenant, ifRevision }) => {
    const { draft } = context;
    readTenant(draft, tenant);
    const found = draft.read(METADATA_KEYS.objectivesOf(tenant), objectivesRecordSchema);
    if (found === undefined) throw notFound(subjectOf(tenant), 'See: cachectl slo');
    checkRevision(subjectOf(tenant), found, ifRevision);
    draft.delete(METADATA_KEYS.objectivesOf(tenant));
    draft.delete(METADATA_KEYS.budget(tenant));
    context.draft.event({
      operation: 'objective.delete',
      subject: `tenant ${tenant}`,
      message: '',
    });
    return () => ({ tenant });
  },
} satisfies Partial<WriteHandlers>;

export function readObjectives(context: Reading): ObjectiveView[] {
  const records = context.draft.readAll(METADATA_KEYS.objectives, objectivesRecordSchema);
  return records.flatMap(({ value, revision }) => viewsOf(context, value, revision));
}

const subjectOf = (tenant: string): string => `objectives of tenant '${tenant}'`;

function viewsOf(
  { host }: Pick<Reading, 'host'>,
  { tenant, objectives }: ObjectivesRecord,
  revision: Revision,
): ObjectiveView[] {
  const statuses = host.objectivesOf(tenant);
  return objectives.map((objective) => {
    const status = statuses?.get(objective.kind) ?? UNSPENT;
    return { tenant, ...objective, ...status, burnRates: [...status.burnRates], revision };
  });
}

const UNSPENT: ObjectiveStatus = {
  budgetLeft: 1,
  burnRates: WINDOWS_MS.map((windowMs) => ({ windowMs, rate: 0 })),
  isAlerting: false,
  isIdle: true,
};

function toText({ kind, target, thresholdMs, periodMs }: Objective): string {
  const bound = thresholdMs === undefined ? '' : ` within ${thresholdMs}ms`;
  return `${kind} ${formatShare(target)}${bound} over ${formatDuration(periodMs)}`;
}
