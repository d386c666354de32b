/** Tenants' hit rate curves, from the nodes' latest estimates. */
import {
  adviceFor,
  mergeCurves,
  METADATA_KEYS,
  nodeRecordSchema,
  tenantSchema,
  withinQuota,
  type HitCurve,
  type ReportedCurve,
} from '../../model/index.ts';
import type { AdviceView, CurveView } from './curve-operations.ts';
import type { Reading, ReadHandlers } from './handlers.ts';
import { readTenant } from './tenants.ts';
import { usedBytesByTenant } from './usage.ts';

export const curveReads = {
  'tenant.curve': (context, { name }) => {
    readTenant(context.draft, name);
    const { revision } = context;
    return {
      curve: viewOf(curveOf(context, name, reportedCurves(context).get(name) ?? [])),
      revision,
    };
  },
  'tenant.advice': (context) => {
    const usedBytes = usedBytesByTenant(context);
    const unknown: string[] = [];
    const advice = [...reportedCurves(context)].flatMap(([tenant, reported]): AdviceView[] => {
      const curve = curveOf(context, tenant, reported);
      if (curve === undefined) return [];
      const { maxMemoryBytes } = readTenant(context.draft, tenant).value;
      const used = usedBytes?.get(tenant);
      if (used === undefined || curve.isPartial === true) {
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

/** Undefined: nothing was read recently, or the tenant has been deleted. */
function curveOf(
  { draft }: Reading,
  name: string,
  reported: readonly ReportedCurve[],
): HitCurve | undefined {
  const tenant = draft.read(METADATA_KEYS.tenant(name), tenantSchema)?.value;
  const curve = mergeCurves(reported);
  return tenant && curve && withinQuota(curve, tenant.maxMemoryBytes ?? Infinity);
}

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
