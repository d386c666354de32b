/**
 * Findings that a capture measured on the real cluster. They do not depend on the scale model, and
 * each stands until the scenario changes the setting that caused it.
 */
import { capturedTenant, evictsAnyKey } from '../capture/index.ts';
import type { DrillName, LimitHit } from '../service/drill-fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { FAILURES, STEADY_STATE } from './failures.ts';
import { causeOf, lowHitRate, percent, type Finding } from './findings.ts';
import { waitsForReplicas } from './outages.ts';

/** The real value of a quota or of the nodes' total memory. Infinity if the scenario has no such limit. */
export function realLimitOf(service: ServiceFile, tenant: string, limit: string): number {
  const { calls, memory, keysPerCommand } = capturedTenant(service, tenant);
  const own = tenantOf(service, tenant);
  const { cluster, captured } = service;
  const values = new Map([
    ['max-qps', ((own?.maxQps ?? Infinity) * calls) / keysPerCommand],
    ['max-bandwidth', (own?.maxBandwidth ?? Infinity) * calls],
    ['max-connections', own?.maxConnections ?? Infinity],
    ['max-memory', (own?.maxMemory ?? Infinity) * memory],
    ['memory', cluster.nodes * cluster.memory * captured.scale.memory],
  ]);
  return values.get(limit) ?? Infinity;
}

export function measuredFindings(name: DrillName, service: ServiceFile, tenant: string): Finding[] {
  const findings =
    name === STEADY_STATE
      ? Object.entries(capturedTenant(service, tenant).limitsHit).map(([limit, hit]) =>
          limitFinding(service, tenant, limit, hit),
        )
      : [unspreadFinding(name, service)];
  return findings
    .filter((finding) => finding !== false)
    .map((finding) => ({ ...finding, text: `measured: ${finding.text}` }));
}

function limitFinding(
  service: ServiceFile,
  tenant: string,
  limit: string,
  { rejected, evicts, needs, value, namespace }: LimitHit,
): Finding | false {
  const { drill } = service;
  const own = tenantOf(service, tenant);
  const fraction = needs === undefined ? 0 : realLimitOf(service, tenant, limit) / needs;
  if (evicts) {
    const { hitRate = 1 } = capturedTenant(service, tenant);
    // A quota that holds a fraction of the working set gives at least that hit rate.
    const isEnough = fraction >= (limit === 'max-memory' ? drill.hitRate : 1);
    return hitRate < drill.hitRate && !isEnough && lowHitRate(service, hitRate, limit);
  }
  if (limit === 'replicas') {
    const text = `${percent(rejected ?? 0)} of calls fail for lack of replicas`;
    const isLacking = service.cluster.replicas < 2 && waitsForReplicas(service, tenant);
    return isLacking && (rejected ?? 0) > drill.rejectedCalls && { symptom: 'downtime', text };
  }
  const isLifted =
    fraction >= 1 ||
    (limit.endsWith('memory') && evictsAnyKey(own?.policy ?? '')) ||
    (value !== undefined && namespace === undefined && own?.guardrails[limit] !== value);
  if (isLifted || (rejected !== undefined && rejected <= drill.rejectedCalls)) return false;
  const text =
    rejected === undefined
      ? `connections rejected${causeOf(limit)}`
      : `${percent(rejected)} of calls rejected${causeOf(limit)} (limit ${percent(drill.rejectedCalls)})`;
  return { symptom: 'rejections', limit, text };
}

function unspreadFinding(name: DrillName, { captured }: ServiceFile): Finding | false {
  const { level } = FAILURES[name];
  const share = level === undefined || level === 'name' ? 0 : (captured.unspread[level] ?? 0);
  const where = level === 'zone' ? 'in one zone' : 'on one machine';
  const text = `${percent(share)} of the shards have all copies ${where}`;
  return share > 0 && { symptom: 'placement', text };
}
