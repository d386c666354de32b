/** Remedies in a tenant's own settings and clients: rate quotas, guardrails and origin loads. */
import { formatSize, GUARDRAIL_NAMES } from '../../../../model/index.ts';
import { capturedTenant, evictsAnyKey } from '../../capture/index.ts';
import type { Raw } from '../../scenario-source.ts';
import type { ServiceFile } from '../../service/schema.ts';
import { tenantOf } from '../../service/topology.ts';
import { demandOf, type RateQuota } from '../demand.ts';
import { STEADY_STATE } from '../failures.ts';
import type { Finding } from '../findings.ts';
import { realLimitOf } from '../measured.ts';
import type { OriginLimit } from '../origin.ts';
import { hasOrigin, mapValues, sumOf } from '../plan.ts';
import { floodRemedies, forgetting, memoryRemedies } from './memory.ts';
import { roundUp, roundUpBytes, type Fix, type Trouble } from './remedy.ts';

/** A cold start doubles the commands, since each miss is followed by a write. */
const RATE_HEADROOM = 2.5;

/** @returns alternatives for one finding, the least intrusive first */
export function tenantRemedies(trouble: Trouble, finding: Finding): Fix[][] {
  const { name, service, tenant, culprit, originLimit } = trouble;
  const { symptom, limit = '' } = finding;
  if (culprit !== undefined && (symptom !== 'rejections' || limit === 'memory')) {
    const evicted = symptom === 'loss' ? [[keepKeys(tenant)]] : [];
    return [...floodRemedies(service, culprit), ...evicted];
  }
  if (symptom === 'origin') {
    // Without a failure, a limit on loads would only turn the overload into failing calls.
    const limited =
      originLimit === undefined || name === STEADY_STATE ? [] : [limitLoads(originLimit, tenant)];
    const leases = fillLeases(tenant);
    return name === 'hot-key-expires' ? [[leases], [leases, ...limited]] : [limited, [leases]];
  }
  if (limit.endsWith('memory')) return memoryRemedies(trouble, finding);
  if (limit === 'max-qps' || limit === 'max-bandwidth') return [[raiseRate(tenant, limit)]];
  if (limit === 'max-connections') return [[removeConnectionQuota(tenant)]];
  return GUARDRAIL_NAMES.some((rule) => rule === limit) ? [[relaxGuardrail(tenant, limit)]] : [];
}

function changing(service: ServiceFile, tenant: string, limit: string, settings: Raw): Raw {
  return { tenants: { [tenant]: settings }, ...forgetting(service, tenant, limit) };
}

const raiseRate =
  (tenant: string, limit: RateQuota): Fix =>
  (service) => {
    const { calls, keysPerCommand, limitsHit } = capturedTenant(service, tenant);
    const isQps = limit === 'max-qps';
    const scale = isQps ? calls / keysPerCommand : calls;
    const demand = demandOf(service, tenant, limit);
    const needed = Math.max(
      RATE_HEADROOM * Math.max(demand * scale, limitsHit[limit]?.needs ?? 0),
      2 * realLimitOf(service, tenant, limit),
    );
    const real = isQps ? roundUp(needed) : roundUpBytes(needed);
    const value = isQps ? real : formatSize(real);
    const settings = { [isQps ? 'maxQps' : 'maxBandwidth']: Math.ceil(real / scale) };
    return {
      text: `${limit}: ${value}`,
      commands: [`cachectl tenant update ${tenant} --${limit} ${value}`],
      overlay: changing(service, tenant, limit, settings),
    };
  };

/** Rejected clients retry, so the rejections do not say how many connections are wanted. */
const removeConnectionQuota =
  (tenant: string): Fix =>
  (service) => ({
    text: 'max-connections: none',
    commands: [
      `cachectl tenant update ${tenant} --max-connections none`,
      `# Then set it again, above the number of connections in: cachectl tenant show ${tenant}`,
    ],
    overlay: changing(service, tenant, 'max-connections', { maxConnections: null }),
  });

const relaxGuardrail =
  (tenant: string, rule: string): Fix =>
  (service) => {
    const namespace = capturedTenant(service, tenant).limitsHit[rule]?.namespace;
    const flag = namespace === undefined ? '' : ` --namespace ${namespace}`;
    const settings = namespace === undefined ? { guardrails: { [rule]: null } } : {};
    return {
      text: `the guardrail ${rule} in mode warn`,
      commands: [`cachectl tenant guardrail set ${tenant} ${rule} --mode warn${flag}`],
      overlay: changing(service, tenant, rule, settings),
    };
  };

const keepKeys =
  (tenant: string): Fix =>
  (service) =>
    evictsAnyKey(tenantOf(service, tenant)?.policy ?? '') && {
      text: 'policy: noeviction',
      commands: [`cachectl tenant update ${tenant} --policy noeviction`],
      overlay: { tenants: { [tenant]: { policy: 'noeviction' } } },
    };

const fillLeases =
  (tenant: string): Fix =>
  (service) => {
    const groups = Object.entries(service.traffic).filter(
      ([, own]) =>
        own.tenant === tenant &&
        (own.client === 'sdk' ? (own.reading ?? 'leases') !== 'leases' : own.loads),
    );
    const traffic = mapValues(Object.fromEntries(groups), ({ ttl }) => ({
      ...{ client: 'sdk', reading: 'leases', via: null, loads: null },
      ...{ keySize: null, scans: null, reconnects: null },
      ...(ttl === 0 && { ttl: '10m' }),
    }));
    return (
      groups.length > 0 && {
        text: "fill leases (the SDK's getOrSet)",
        commands: [
          `# In the clients of ${tenant}, read with the SDK's getOrSet instead of GET and SET.`,
        ],
        overlay: { traffic },
      }
    );
  };

/** Divides the origin's concurrency equally among the processes that share its limit. */
const limitLoads =
  ({ perSecond, isShared }: OriginLimit, tenant: string): Fix =>
  (service) => {
    const groups = Object.entries(service.traffic).filter(
      ([, group]) => hasOrigin(group) && (isShared || group.tenant === tenant),
    );
    const total = Math.floor((perSecond * service.origin.latency) / 1000 + 1e-9);
    const each = Math.floor(total / sumOf(groups, ([, own]) => own.processes * own.fanOut));
    const loads = each * sumOf(groups, ([, own]) => own.processes);
    const whose = [...new Set(groups.map(([, own]) => own.tenant))].join(', ');
    return (
      each > 0 && {
        text: `at most ${loads} concurrent loads (the SDK's loadsMax), beyond which misses wait or fail`,
        commands: [
          `# In the clients of ${whose}, use connect({ loadsMax }), with ${loads} divided by the number of processes.`,
          `# A capture cannot see that: set loadsMax: ${each} in its traffic groups.`,
        ],
        overlay: { traffic: mapValues(Object.fromEntries(groups), () => ({ loadsMax: each })) },
      }
    );
  };
