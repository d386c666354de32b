/** Tenants' hit rate curves, from the nodes' latest estimates. */
import {
  adviceFor,
  isProxy,
  mergeCurves,
  METADATA_KEYS,
  nodeRecordSchema,
  tenantSchema,
  withinQuota,
  type HitCurve,
  type ReportedCurve,
  type Tenant,
} from '../../model/index.ts';
import type { AdviceView, CurveView } from './curve-operations.ts';
import type { Reading, ReadHandlers } from './handlers.ts';
import { readTenant } from './tenants.ts';
import { usedBytesByTenant } from './usage.ts';

export const curveReads = {
  'tenant.curve': (context, { name }) => {
    const { value: tenant } = readTenant(context.draft, name);
    const curve = curveOf(tenant, reportedCurves(context), haveAllReported(context));
    return { curve: viewOf(curve), revision: context.revision };
  },
  'tenant.advice': (context) => {
    const usedBytes = usedBytesByTenant(context);
    const unknown: string[] = [];
    const [reported, isComplete] = [reportedCurves(context), haveAllReported(context)];
    const tenants = context.draft.readAll(METADATA_KEYS.tenants, tenantSchema);
    const advice = tenants.flatMap(({ value }): AdviceView[] => {
      const { name: tenant, maxMemoryBytes } = value;
      const curve = curveOf(value, reported, isComplete);
      const used = usedBytes === undefined ? undefined : (usedBytes.get(tenant) ?? 0);
      if (curve === undefined && used === 0) return [];
      if (used === undefined || curve === undefined || curve.isPartial === true) {
        unknown.push(tenant);
        return [];
      }
      return adviceFor(curve, { usedBytes: used, maxMemoryBytes }).map((one) => ({
        tenant,
        ...one,
      }));
    });
    const { revision } = context;
    return {
      advice: advice.toSorted((one, other) => other.bytes - one.bytes),
      ...(unknown.length > 0 && { unknown: unknown.toSorted() }),
      revision,
    };
  },
} satisfies Partial<ReadHandlers>;

/** Undefined: no reads were reported recently. */
function curveOf(
  { name, maxMemoryBytes = Infinity }: Tenant,
  reported: ReadonlyMap<string, readonly ReportedCurve[]>,
  isComplete: boolean,
): HitCurve | undefined {
  const merged = mergeCurves(reported.get(name) ?? []);
  const curve = merged && withinQuota(merged, maxMemoryBytes);
  return curve === undefined || isComplete ? curve : { ...curve, isPartial: true };
}

/** The curves of only some nodes add up to a part of the capacity. */
const haveAllReported = ({ fleet, host }: Reading): boolean =>
  [...fleet.members.values()].every(
    ({ record }) => isProxy(record) || host.accountOf(record.id)?.mayOweCurves !== true,
  );

function reportedCurves({ draft, host }: Reading): Map<string, ReportedCurve[]> {
  const byTenant = new Map<string, ReportedCurve[]>();
  for (const { value: node } of draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema)) {
    for (const curve of host.accountOf(node.id)?.curves?.curves ?? []) {
      byTenant.set(curve.tenant, [...(byTenant.get(curve.tenant) ?? []), curve]);
    }
  }
  return byTenant;
}

const viewOf = (curve: HitCurve | undefined): CurveView =>
  curve === undefined
    ? null
    : { ...curve, points: [...curve.points], policies: [...curve.policies] };
