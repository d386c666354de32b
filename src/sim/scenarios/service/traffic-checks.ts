/** Checks of a scenario's traffic groups and queues, and of the limits on their total size. */
import { formatDuration, formatSize, parseDurationMs } from '../../../model/quantities.ts';
import { DEFAULT_NAMESPACE, DEFAULT_TENANT } from '../../../model/tenant.ts';
import { CALL_WEIGHTS, LIMITS } from './limits.ts';
import { unknown, type Problem } from './problem.ts';
import type { Group, Queue, ServiceFile, Workload } from './schema.ts';
import { clientsOf, members, tenantOf, watchedTenants } from './topology.ts';
import { ratesOf } from './traffic.ts';

type Path = readonly PropertyKey[];

const PLAIN_ONLY = [
  ...(['keySize', 'scans', 'reconnects', 'loads'] as const),
] satisfies ReadonlyArray<keyof Group>;

const SDK_ONLY = [
  ...(['reading', 'jitter', 'grace', 'softTimeout', 'refreshAhead', 'near', 'hedge'] as const),
] satisfies ReadonlyArray<keyof Group>;

export function* trafficProblems(service: ServiceFile): Generator<Problem> {
  const { traffic, queues } = service;
  if (Object.keys({ ...traffic, ...queues }).length === 0 && service.instances === undefined) {
    yield { path: ['traffic'], message: 'is missing or empty: nothing would be measured' };
  }
  for (const [name, group] of Object.entries(traffic)) {
    yield* workloadProblems(service, ['traffic', name], group);
    yield* groupProblems(['traffic', name], group);
  }
  for (const [name, queue] of Object.entries(queues)) {
    const path = ['queues', name];
    if (Object.hasOwn(traffic, name))
      yield { path, message: 'is also the name of a traffic group' };
    yield* workloadProblems(service, path, queue);
    yield* queueProblems(path, queue);
  }
  yield* totalProblems(service);
}

function* workloadProblems(
  service: ServiceFile,
  path: Path,
  workload: Workload,
): Generator<Problem> {
  const { tenants, cluster, lasts } = service;
  const { tenant, namespace, zones = [], via, size } = workload;
  if (tenant !== DEFAULT_TENANT) {
    yield* unknown([...path, 'tenant'], 'tenant', tenant, Object.keys(tenants));
  }
  if (namespace !== DEFAULT_NAMESPACE) {
    const known = Object.keys(tenantOf(service, tenant)?.namespaces ?? {});
    yield* unknown([...path, 'namespace'], 'namespace', namespace, known);
  }
  for (const [i, zone] of zones.entries()) {
    yield* unknown([...path, 'zones', i], 'zone', zone, cluster.zones);
  }
  if (via === 'proxies' && cluster.proxies === 0) {
    yield { path: [...path, 'via'], message: 'there are no proxies: set cluster.proxies' };
  }
  if (size.to > LIMITS.memoryBytesMax) {
    const message = `exceeds the limit of a scenario: at most ${formatSize(LIMITS.memoryBytesMax)}`;
    yield { path: [...path, 'size'], message };
  }
  yield* rateProblems([...path, 'rate'], workload.rate, lasts);
}

function* rateProblems(path: Path, rate: Workload['rate'], lastsMs: number): Generator<Problem> {
  if (typeof rate !== 'object') return;
  let before = -1;
  for (const time of Object.keys(rate)) {
    const atMs = time === '0' ? 0 : parseDurationMs(time);
    const field = [...path, time];
    if (atMs === undefined)
      yield { path: field, message: `'${time}' is not a duration such as '5s'` };
    else if (atMs <= before) yield { path: field, message: 'comes before the one above it' };
    else if (before === -1 && atMs !== 0)
      yield { path: field, message: 'the first rate must start at 0s' };
    else if (atMs >= lastsMs)
      yield { path: field, message: `is past the end, at ${formatDuration(lastsMs)}` };
    before = atMs ?? before;
  }
}

function* groupProblems(path: Path, group: Group): Generator<Problem> {
  const at = (field: keyof Group, message: string): Problem => ({
    path: [...path, field],
    message,
  });
  if (group.skew !== undefined && group.pick === 'uniform') {
    yield at('skew', "applies only to 'pick: zipf'");
  }
  yield* overloadProblems(path, group);
  if (group.client === 'plain') {
    for (const field of SDK_ONLY) {
      if (group[field] !== undefined)
        yield at(field, 'applies only to the SDK, not to a plain client');
    }
    if (group.data === 'sessions' && group.loads === true) {
      yield at('loads', 'does not apply to sessions, which have no origin');
    }
    return;
  }
  for (const field of PLAIN_ONLY) {
    if (group[field] !== undefined)
      yield at(field, 'applies only to a plain client, not to the SDK');
  }
  if (group.via === 'proxies') yield at('via', "needs 'client: plain': the SDK connects to nodes");
  if (group.data === 'sessions') yield at('data', "needs 'client: plain': the SDK has no hashes");
  if (group.ttl === 0) yield at('ttl', 'must be above 0: the SDK requires a TTL');
}

function* overloadProblems(path: Path, group: Group): Generator<Problem> {
  const at = (field: keyof Group, message: string): Problem => ({
    path: [...path, field],
    message,
  });
  const { client, loads, loadTimeout, loadsMax, loadQueueMax, fanOut, deleteOnError } = group;
  if (client === 'plain' && loads !== true) {
    const needsOrigin = "needs 'loads: true': this group has no origin";
    if (loadTimeout !== undefined) yield at('loadTimeout', needsOrigin);
    if (loadsMax !== undefined) yield at('loadsMax', needsOrigin);
    if (fanOut > 1) yield at('fanOut', needsOrigin);
    if (deleteOnError) yield at('deleteOnError', needsOrigin);
  }
  if (loadTimeout !== undefined && loadTimeout < 1) yield at('loadTimeout', 'must be at least 1ms');
  if (loadQueueMax !== undefined && loadsMax === undefined)
    yield at('loadQueueMax', 'needs loadsMax');
  for (const field of ['backoff', 'retryBudget'] as const) {
    if (group[field] !== undefined && group.retries === 0) yield at(field, 'needs retries');
  }
  if ((group.backoff ?? 0) > LIMITS.lastsMsMax) {
    yield at(
      'backoff',
      `exceeds the limit of a scenario: at most ${formatDuration(LIMITS.lastsMsMax)}`,
    );
  }
}

function* queueProblems(path: Path, { take, redeliver, work }: Queue): Generator<Problem> {
  if (work > LIMITS.workMs) {
    const message = `exceeds the limit of a scenario: at most ${formatDuration(LIMITS.workMs)}`;
    yield { path: [...path, 'work'], message };
  }
  if (redeliver === undefined) return;
  const field = [...path, 'redeliver'];
  if (take === 'pop') yield { path: field, message: "applies only to 'take: move'" };
  if (redeliver === 0) yield { path: field, message: 'must be above 0' };
}

function* totalProblems(service: ServiceFile): Generator<Problem> {
  const path = [Object.keys(service.traffic).length === 0 ? 'queues' : 'traffic'];
  const own = members(service).length + watchedTenants(service).length + 1;
  const processes = own + clientsOf(service).length;
  if (processes > LIMITS.processes) {
    const message = `makes ${processes} processes including the cluster's, and the limit is ${LIMITS.processes}`;
    yield { path, message };
  }
  const calls = totalCalls(service);
  if (calls > LIMITS.calls) {
    yield { path, message: `makes ${Math.round(calls)} calls, and the limit is ${LIMITS.calls}` };
  }
  const requests = Math.round(fanOutRequests(service));
  if (requests > LIMITS.fanOutRequests) {
    yield {
      path,
      message: `can fan out to ${requests} origin requests, and the limit is ${LIMITS.fanOutRequests}`,
    };
  }
}

/** The calls of all groups, queues and bursts, as they count towards the limit. */
export function totalCalls({ traffic, queues, timeline, lasts }: ServiceFile): number {
  let calls = 0;
  for (const [name, group] of Object.entries(traffic)) {
    const first = callsOf(group, lasts) * CALL_WEIGHTS[group.data] + burstCalls(timeline, name);
    calls += first * (1 + group.retries);
  }
  for (const queue of Object.values(queues)) calls += callsOf(queue, lasts) * CALL_WEIGHTS.jobs;
  return calls;
}

/** The origin requests of groups with a fan-out, if every attempt of every call misses. */
export function fanOutRequests({ traffic, timeline, lasts }: ServiceFile): number {
  let requests = 0;
  for (const [name, group] of Object.entries(traffic)) {
    const calls = callsOf(group, lasts) + burstCalls(timeline, name);
    if (group.fanOut > 1) requests += calls * (1 + group.retries) * group.fanOut;
  }
  return requests;
}

const burstCalls = (timeline: ServiceFile['timeline'], group: string): number =>
  timeline.reduce(
    (sum, step) => sum + (step.do === 'burst' && step.traffic === group ? step.calls : 0),
    0,
  );

function callsOf(workload: Workload, lastsMs: number): number {
  const rates = ratesOf(workload);
  return rates.reduce((sum, { fromMs, perSecond }, i) => {
    const untilMs = rates.at(i + 1)?.fromMs ?? lastsMs;
    return sum + (perSecond * (untilMs - fromMs)) / 1000;
  }, 0);
}
