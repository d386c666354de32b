/** Makes a scenario of an observed cluster. */
import { Document, isMap } from 'yaml';
import {
  CachectlError,
  DEFAULT_TENANT,
  few,
  formatDuration,
  formatSize,
  parseSize,
  plural,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Raw } from '../scenario-source.ts';
import { SERVICE_FILE_VERSION } from '../service/schema.ts';
import { overlay } from '../service/service-file.ts';
import { measurementsOf } from './measurements.ts';
import { ASSUMED, profilesOf, type Observation, type Profile } from './observation.ts';
import { COUNTER_PERIOD_MS, evictsAnyKey, rejectionsOf } from './rejections.ts';
import { recordBytesOf, rough, scaleOf, VALUE_BYTES_MAX, type Scale } from './scale.ts';
import {
  quotaScaleOf,
  raisedQuota,
  tenantSettings,
  unsimulatedSettings,
} from './tenant-settings.ts';
import { dataNodesOf, topologyOf } from './topology.ts';
import { callScaleOf, groupsOf, keysOf } from './traffic.ts';

/** Each tenant adds clients and a probe to every run. */
export const TENANTS_MAX = 8;

/** A capture cannot measure the origin. A drill does not judge by these values. */
export const ASSUMED_ORIGIN = { latency: 20, capacity: 100 } as const;
/**
 * Memory overheads are larger at a small scale, so a tenant that cannot evict could run out where the
 * real one does not. Its keys are reduced to fit; real `-OOM` errors are recorded as measured.
 */
const NO_EVICTION_FILL_MAX = 0.5;

export interface Captured {
  readonly raw: Raw;
  /** `raw` as the text of a file. */
  readonly text: string;
  /** The assumptions and measurements that the command prints as warnings. */
  readonly warnings: readonly string[];
}

const percent = (share: number): string => `${Math.round(share * 100)}%`;

/**
 * @param wanted tenants to include; none: the busiest
 * @throws {CachectlError} if the cluster has no nodes
 */
export function captureScenario(observation: Observation, wanted: readonly string[]): Captured {
  const { live, durationMs } = observation;
  const assumptions: string[] = [];
  const { cluster, unlocated, unspread } = topologyOf(observation, (text) =>
    assumptions.push(text),
  );
  const all = profilesOf(observation);
  const profiles = choose(all, wanted);
  const memories = dataNodesOf(observation).map(({ memoryBytes }) => memoryBytes);
  const { scale, nodeBytes } = scaleOf(profiles, memories, cluster.nodes);
  const taken = new Set(profiles.map(({ tenant }) => tenant));
  const [tenants, traffic, measured]: Array<Record<string, Raw>> = [{}, {}, {}];
  for (const profile of profiles) {
    const { tenant } = profile;
    const spec = live.tenants.get(tenant);
    invariant(spec !== undefined, 'a profile has no tenant');
    const calls = callScaleOf(profile, scale);
    const dataBytes = keysOf(profile, scale) * recordBytesOf(profile);
    const own = { ...scale, calls, dataBytes, keysPerCommand: profile.keysPerCommand };
    const settings = overlay({}, tenantSettings(spec, own));
    tenants[tenant] = settings;
    const quotaBytes = parseSize(String(settings['maxMemory'])) ?? Infinity;
    const capacityBytes = (cluster.nodes * nodeBytes) / (cluster.replicas + 1);
    const fitting = evictsAnyKey(spec.settings.policy)
      ? 1
      : Math.min(1, (NO_EVICTION_FILL_MAX * Math.min(quotaBytes, capacityBytes)) / dataBytes);
    const maxQps = spec.settings['max-qps'];
    const place = { scale, hasProxies: 'proxies' in cluster, maxQps, taken, fitting };
    for (const [name, group] of groupsOf(profile, place)) traffic[name] = group;
    measured[tenant] = overlay(measurementsOf(observation, profile, spec), {
      calls: calls === scale.calls ? null : calls,
      memory: quotaScaleOf(spec, own),
    });
    const raised = raisedQuota(tenant, spec, own);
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
    origin: { latency: formatDuration(ASSUMED_ORIGIN.latency), capacity: ASSUMED_ORIGIN.capacity },
    captured: {
      scale,
      tenants: measured,
      ...(Object.keys(unspread).length > 0 && { unspread }),
      ...(unlocated.length > 0 && { unlocated }),
      ...(observation.status.peers.some((peer) => peer.hasExternalStore) && {
        externalStore: true,
      }),
      assumptions: [...warnings, ...assumptions],
    },
  };
  return { raw, text: textOf(raw), warnings };
}

/** The tenant `default` always exists, so it counts only if it is used, or the only one. */
const counts = (
  { tenant, measured, rejections }: Profile,
  _: number,
  all: readonly Profile[],
): boolean =>
  tenant !== DEFAULT_TENANT || rejections.length > 0 || measured !== 'nothing' || all.length === 1;

function choose(all: readonly Profile[], wanted: readonly string[]): Profile[] {
  if (wanted.length === 0) {
    // A tenant whose calls are rejected is kept before a busier one.
    const isRejected = ({ rejections }: Profile): number => Number(rejections.length > 0);
    const kept = all.filter(counts).toSorted((one, other) => isRejected(other) - isRejected(one));
    return all.filter((profile) => kept.slice(0, TENANTS_MAX).includes(profile));
  }
  const chosen = all.filter(({ tenant }) => wanted.includes(tenant));
  if (chosen.length > 0) return chosen;
  throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `there is no tenant '${wanted[0]}'`);
}

const namesWhere = (profiles: readonly Profile[], is: (profile: Profile) => boolean): string =>
  few(profiles.filter(is).map(({ tenant }) => tenant));

function warningsOf(
  observation: Observation,
  profiles: readonly Profile[],
  candidates: readonly Profile[],
): string[] {
  const { status, samples, stoppedProxies = [] } = observation;
  const idle = namesWhere(profiles, ({ measured }) => measured === 'nothing');
  const unsampled = namesWhere(
    profiles,
    ({ measured, rejections }) => measured === 'rate' && rejections.length === 0,
  );
  const omitted = namesWhere(candidates.filter(counts), (one) => !profiles.includes(one));
  const shape = `${percent(ASSUMED.readShare)} reads of ${formatSize(ASSUMED.valueBytes)} values`;
  return [
    status.health !== 'healthy' &&
      `The cluster is ${status.health}: see cachectl status. All nodes and meta peers are simulated as up.`,
    stoppedProxies.length > 0 &&
      `Proxies have stopped in the last hour: ${few(stoppedProxies)}. If they are to return, ` +
        'check cluster.proxies and the traffic.',
    ...profiles.flatMap(({ tenant, rejections }) => {
      const causes = rejections.map(({ limit, perSecond }) =>
        perSecond === 0 ? limit : `${limit}: ${rough(perSecond, 2)}/s`,
      );
      return causes.length === 0
        ? []
        : `The cluster rejected requests of ${tenant} (${causes.join(', ')}). Rejected calls are included in its traffic.`;
    }),
    ...rejectionsOf(observation).unexplained.map(
      (code) =>
        `The cluster rejected calls with -${code}, of an unknown tenant. They are not in the traffic: see cachectl doctor.`,
    ),
    idle !== '' &&
      `No traffic was seen for ${idle}. A light load with ${shape} is assumed, and a drill does not pass it.`,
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
  { live, status, settings, durationMs }: Observation,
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
  const outOfMemory = profiles
    .filter(({ rejections }) => rejections.some(({ limit }) => limit.endsWith('memory')))
    .map(({ tenant }) => tenant);
  return [
    Math.abs(fill - realFill) > 0.1 &&
      `Memory is ${percent(fill)} full instead of ${percent(realFill)}.`,
    large !== '' && `The values of ${large} are reduced to ${formatSize(VALUE_BYTES_MAX)}.`,
    collections !== '' &&
      `The collections of ${collections} are simulated as session hashes, with two commands per call. If they are job queues, describe them under queues.`,
    spread !== '' && `All traffic of ${spread} goes to the default namespace.`,
    outOfMemory.length > 1 &&
      `Nodes count -OOM errors for all tenants together. They are divided evenly among ${few(outOfMemory)}.`,
    durationMs < COUNTER_PERIOD_MS &&
      `A capture shorter than ${formatDuration(COUNTER_PERIOD_MS)} can miss rejected calls.`,
    live.configs.size > 0 && 'Nodes have the default settings: config documents are not simulated.',
    'Clients time out after 250ms, and load missing strings from an origin that answers in 20ms.',
  ].filter((text) => text !== false);
}

function textOf(raw: Raw): string {
  const document = new Document(raw, { aliasDuplicateObjects: false });
  document.commentBefore = [
    ' Written by `cachectl sim capture`. Test it with `cachectl sim drill FILE`.',
    ' Multiply by `captured.scale` for the real numbers, and check `captured.assumptions`.',
  ].join('\n');
  const entriesOf = (map: unknown) => (isMap(map) ? map.items.map(({ value }) => value) : []);
  const measured = entriesOf(document.getIn(['captured', 'tenants'])).filter(isMap);
  const compact = [
    document.getIn(['captured', 'scale']),
    ...entriesOf(document.getIn(['cluster', 'placement'])),
    ...measured.flatMap((own) => (own.has('limitsHit') ? entriesOf(own.get('limitsHit')) : own)),
  ];
  for (const node of compact) if (isMap(node)) node.flow = true;
  const origin = document.get('origin');
  if (isMap(origin)) {
    origin.commentBefore =
      ' Not measured. Enter the real values, and a drill judges the origin load.';
  }
  return document.toString({ lineWidth: 100 });
}
