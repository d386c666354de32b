/** Makes a scenario of an observed cluster. */
import { Document, isMap } from 'yaml';
import {
  CachectlError,
  DEFAULT_TENANT,
  few,
  formatDuration,
  formatSize,
  plural,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Raw } from '../scenario-source.ts';
import { SERVICE_FILE_VERSION } from '../service/schema.ts';
import { overlay } from '../service/service-file.ts';
import { ASSUMED, profilesOf, type Observation, type Profile } from './observation.ts';
import { recordBytesOf, scaleOf, VALUE_BYTES_MAX, type Scale } from './scale.ts';
import { raisedQuota, tenantSettings, unsimulatedSettings } from './tenant-settings.ts';
import { topologyOf } from './topology.ts';
import { callScaleOf, groupsOf, keysOf } from './traffic.ts';

/** Each tenant adds clients and a probe to every run. */
export const TENANTS_MAX = 8;

export interface Captured {
  readonly raw: Raw;
  /** `raw` as the text of a file. */
  readonly text: string;
  /** Those of the assumptions that the user should hear of at once. */
  readonly warnings: readonly string[];
}

const percent = (share: number): string => `${Math.round(share * 100)}%`;

/**
 * @param wanted tenants to include; none: the busiest
 * @throws {CachectlError} if the cluster has no nodes
 */
export function captureScenario(observation: Observation, wanted: readonly string[]): Captured {
  const { status, live, durationMs } = observation;
  const assumptions: string[] = [];
  const cluster = topologyOf(observation, (text) => assumptions.push(text));
  const all = profilesOf(observation);
  const profiles = choose(all, wanted);
  const memories = status.nodes.map(({ memoryBytes }) => memoryBytes);
  const { scale, nodeBytes } = scaleOf(profiles, memories, cluster.nodes);
  const taken = new Set(profiles.map(({ tenant }) => tenant));
  const [tenants, traffic, origins]: Array<Record<string, Raw>> = [{}, {}, {}];
  for (const profile of profiles) {
    const { tenant } = profile;
    const spec = live.tenants.get(tenant);
    invariant(spec !== undefined, 'each profile is of a tenant');
    const calls = callScaleOf(profile, scale);
    const dataBytes = keysOf(profile, scale) * recordBytesOf(profile);
    tenants[tenant] = overlay({}, tenantSettings(spec, { ...scale, calls, dataBytes }));
    const maxQps = spec.settings['max-qps'];
    const place = { scale, hasProxies: 'proxies' in cluster, maxQps, taken };
    for (const [name, group] of groupsOf(profile, place)) traffic[name] = group;
    origins[tenant] = {
      replicas: spec.settings.replicas,
      used: formatSize(Math.floor(profile.usedBytes / 1024) * 1024),
      ...(calls !== scale.calls && { calls }),
    };
    const raised = raisedQuota(tenant, spec, { ...scale, calls, dataBytes });
    if (raised !== undefined) assumptions.push(raised);
    const ignored = unsimulatedSettings(spec).join(', ');
    if (ignored !== '') assumptions.push(`Not simulated for ${tenant}: ${ignored}.`);
  }
  const warnings = warningsOf(observation, profiles, wanted.length === 0 ? all : profiles);
  const simulatedBytes = cluster.nodes * nodeBytes;
  assumptions.push(...trafficAssumptions(observation, profiles, scale, simulatedBytes));
  const raw = {
    version: SERVICE_FILE_VERSION,
    title: `${plural(memories.length, 'node')}, captured for ${formatDuration(durationMs)}`,
    cluster: { ...cluster, memory: formatSize(nodeBytes) },
    tenants,
    traffic,
    origin: { latency: '20ms', capacity: 100 },
    captured: { scale, tenants: origins, assumptions: [...warnings, ...assumptions] },
  };
  return { raw, text: textOf(raw), warnings };
}

/** The tenant `default` always exists, so it counts only if it is used, or the only one. */
const counts = ({ tenant, measured }: Profile, _: number, all: readonly Profile[]): boolean =>
  tenant !== DEFAULT_TENANT || measured !== 'nothing' || all.length === 1;

function choose(all: readonly Profile[], wanted: readonly string[]): Profile[] {
  if (wanted.length === 0) return all.filter(counts).slice(0, TENANTS_MAX);
  const chosen = all.filter(({ tenant }) => wanted.includes(tenant));
  if (chosen.length > 0) return chosen;
  throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `there is no tenant '${wanted[0]}'`);
}

const namesWhere = (profiles: readonly Profile[], is: (profile: Profile) => boolean): string =>
  few(profiles.filter(is).map(({ tenant }) => tenant));

function warningsOf(
  { status, samples, stoppedProxies = [] }: Observation,
  profiles: readonly Profile[],
  candidates: readonly Profile[],
): string[] {
  const idle = namesWhere(profiles, ({ measured }) => measured === 'nothing');
  const unsampled = namesWhere(profiles, ({ measured }) => measured === 'rate');
  const omitted = namesWhere(candidates.filter(counts), (one) => !profiles.includes(one));
  const shape = `${percent(ASSUMED.readShare)} reads of ${formatSize(ASSUMED.valueBytes)} values`;
  return [
    status.health !== 'healthy' &&
      `The cluster is ${status.health}: see cachectl status. All nodes and meta peers are simulated as up.`,
    stoppedProxies.length > 0 &&
      `Proxies have stopped in the last hour: ${few(stoppedProxies)}. If they are to return, ` +
        'check cluster.proxies and the traffic.',
    idle !== '' && `No traffic was seen for ${idle}. A light load with ${shape} is assumed.`,
    unsampled !== '' &&
      `Only the rate was measured for ${unsampled}; ${shape} are assumed. Sampling needs nodes ` +
        'and meta peers of this release, and hot-key-samples above 0.',
    unsampled === '' &&
      samples.every(({ isComplete }) => !isComplete) &&
      'Some nodes reported no workload: they just started, or run an older release.',
    omitted !== '' &&
      `The limit is ${TENANTS_MAX} tenants, so these are left out: ${omitted}. Choose with --tenant.`,
  ].filter((text) => text !== false);
}

function trafficAssumptions(
  { live, status, settings }: Observation,
  profiles: readonly Profile[],
  scale: Scale,
  simulatedBytes: number,
): string[] {
  const fillOf = (keys: (profile: Profile) => number, bytes: number): number =>
    (profiles.reduce((sum, own) => sum + keys(own) * recordBytesOf(own), 0) / bytes) *
    Math.min(settings.replicas + 1, status.nodes.length);
  const realBytes = status.nodes.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  const realFill = Math.min(
    1,
    fillOf(({ keys }) => keys, realBytes),
  );
  const fill = Math.min(
    1,
    fillOf((own) => keysOf(own, scale), simulatedBytes),
  );
  const large = namesWhere(profiles, ({ valueBytes }) => valueBytes > VALUE_BYTES_MAX);
  const collections = namesWhere(profiles, ({ collectionShare }) => collectionShare > 0.5);
  const spread = namesWhere(
    profiles,
    ({ tenant }) => (live.tenants.get(tenant)?.namespaces.size ?? 0) > 1,
  );
  const hitRates = profiles.flatMap(({ tenant, hitRate }) =>
    hitRate === undefined ? [] : `${tenant} ${percent(hitRate)}`,
  );
  return [
    Math.abs(fill - realFill) > 0.1 &&
      `Memory is ${percent(fill)} full instead of ${percent(realFill)}.`,
    large !== '' && `The values of ${large} are reduced to ${formatSize(VALUE_BYTES_MAX)}.`,
    collections !== '' &&
      `The collections of ${collections} are simulated as session hashes, with two commands per call. If they are job queues, describe them under queues.`,
    spread !== '' && `All traffic of ${spread} goes to the default namespace.`,
    live.configs.size > 0 && 'Nodes have the default settings: config documents are not simulated.',
    'Clients time out after 250ms, and load missing strings from an origin that answers in 20ms.',
    'The cache starts with all keys, so origin loads come on top of the usual misses' +
      (hitRates.length === 0 ? '.' : ` (measured hit rate: ${hitRates.join(', ')}).`),
  ].filter((text) => text !== false);
}

function textOf(raw: Raw): string {
  const document = new Document(raw, { aliasDuplicateObjects: false });
  document.commentBefore = [
    ' Written by `cachectl sim capture`. Test it with `cachectl sim drill FILE`.',
    ' Multiply by `captured.scale` for the real numbers, and check `captured.assumptions`.',
  ].join('\n');
  const origins = document.getIn(['captured', 'tenants']);
  const compact = isMap(origins) ? origins.items.map(({ value }) => value) : [];
  for (const node of [document.getIn(['captured', 'scale']), ...compact]) {
    if (isMap(node)) node.flow = true;
  }
  return document.toString({ lineWidth: 100 });
}
