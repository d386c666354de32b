/** Semantic checks of a scenario whose fields are individually valid. */
import { SCRIPT_HARD_TIMEOUT_MS_MAX, SCRIPT_TIMEOUT_MS_MAX } from '../../../model/cpu-kinds.ts';
import { CachectlError } from '../../../model/errors.ts';
import { hasFeature } from '../../../model/features.ts';
import { checkedGuardrail } from '../../../model/guardrail.ts';
import { liveSettingFault } from '../../../model/live-settings.ts';
import { formatDuration, formatSize } from '../../../model/quantities.ts';
import { DEFAULT_NAMESPACE, DEFAULT_TENANT } from '../../../model/tenant.ts';
import { LEASE_RANGE_MS } from '../../../model/timing.ts';
import { isNode, isProxy, SPLITS_MAX } from '../../worlds/cluster/scenario.ts';
import { parseExpectation, WHOLE } from './expectation.ts';
import { LIMITS } from './limits.ts';
import { unknown, type Problem } from './problem.ts';
import type { ServiceFile, Step } from './schema.ts';
import { endOf, instancesOf, members, namesOf } from './topology.ts';
import { trafficProblems } from './traffic-checks.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** Yields the problems in file order. */
export function* problemsOf(service: ServiceFile): Generator<Problem> {
  yield* topologyProblems(service);
  yield* placementProblems(service);
  for (const [name, tenant] of Object.entries(service.tenants)) yield* tenantProblems(name, tenant);
  yield* trafficProblems(service);
  for (const [i, step] of service.timeline.entries()) {
    for (const { path, message } of stepProblems(service, step))
      yield { path: ['timeline', i, ...path], message };
  }
  yield* contradictions(service);
  yield* expectationProblems(service);
}

function* topologyProblems({ cluster, lasts }: ServiceFile): Generator<Problem> {
  const { nodes, replicas, memory } = cluster;
  if (replicas >= nodes) {
    const needed = `${replicas + 1} nodes, and there ${nodes === 1 ? 'is 1' : `are ${nodes}`}`;
    yield {
      path: ['cluster', 'replicas'],
      message: `${replicas} replicas and the primary need ${needed}`,
    };
  }
  const { memoryBytesMin, memoryBytesMax, lastsMsMin, lastsMsMax } = LIMITS;
  if (memory < memoryBytesMin || memory > memoryBytesMax) {
    const range = `${formatSize(memoryBytesMin)} and ${formatSize(memoryBytesMax)}`;
    yield {
      path: ['cluster', 'memory'],
      message: `must be between ${range}, the limits of a scenario`,
    };
  }
  if (lasts < lastsMsMin || lasts > lastsMsMax) {
    const range = `${formatDuration(lastsMsMin)} and ${formatDuration(lastsMsMax)}`;
    yield { path: ['lasts'], message: `must be between ${range}, the limits of a scenario` };
  }
}

function* placementProblems(service: ServiceFile): Generator<Problem> {
  const { zones, lease, featureVersion } = service.cluster;
  const all = members(service);
  for (const { name, zone, machine } of all) {
    const path = ['cluster', 'placement', name];
    yield* unknown([...path, 'zone'], 'zone', zone, zones);
    if (!isProxy(name) && service.cluster.placement[name]?.namespace !== undefined) {
      yield { path: [...path, 'namespace'], message: 'can be set only for a proxy' };
    }
    const first = all.find((other) => other.machine === machine);
    if (first === undefined || first.zone === zone) continue;
    const message = `is in zone ${zone}, but shares its machine with ${first.name} in zone ${first.zone}`;
    yield { path, message };
  }
  if (lease === undefined) return;
  const path = ['cluster', 'lease'];
  const { min, max } = LEASE_RANGE_MS;
  if (lease < min || lease > max) {
    yield { path, message: `must be between ${formatDuration(min)} and ${formatDuration(max)}` };
  } else if (!hasFeature(featureVersion, 'leaseLength')) {
    yield { path, message: `cannot be set at feature version ${featureVersion}` };
  }
}

function* tenantProblems(name: string, tenant: ServiceFile['tenants'][string]): Generator<Problem> {
  const at = (message: string, ...path: string[]): Problem => ({
    path: ['tenants', name, ...path],
    message,
  });
  const { maxMemory = Infinity, maxBandwidth = Infinity, guardrails, namespaces } = tenant;
  for (const [rule, value] of Object.entries(guardrails)) {
    const message = guardrailFault(rule, value);
    if (message !== undefined) yield at(message, 'guardrails', rule);
  }
  if (maxMemory < MIB) yield at('must be at least 1mb', 'maxMemory');
  const { scriptTimeout: softMs = 1, scriptHardTimeout: hardMs = 1 } = tenant;
  if (softMs < 1 || softMs > SCRIPT_TIMEOUT_MS_MAX)
    yield at('must be from 1ms to 1m', 'scriptTimeout');
  if (hardMs < 1 || hardMs > SCRIPT_HARD_TIMEOUT_MS_MAX)
    yield at('must be from 1ms to 10m', 'scriptHardTimeout');
  if (maxBandwidth < KIB) yield at('must be at least 1kb', 'maxBandwidth');
  if (name === DEFAULT_TENANT && tenant.oneShard === true) {
    yield at('cannot be set for the built-in tenant: choose another name', 'oneShard');
  }
  for (const [namespace, { maxMemory: own }] of Object.entries(namespaces)) {
    const path = ['namespaces', namespace];
    if (namespace === DEFAULT_NAMESPACE) {
      yield at('always exists and has no settings: choose another name', ...path);
    }
    if (own === undefined) continue;
    if (own < MIB) yield at('must be at least 1mb', ...path, 'maxMemory');
    if (own > maxMemory) {
      yield at(`exceeds the tenant's maxMemory of ${formatSize(maxMemory)}`, ...path, 'maxMemory');
    }
  }
}

function guardrailFault(rule: string, value: string): string | undefined {
  try {
    checkedGuardrail(rule, value);
    return undefined;
  } catch (error) {
    if (!(error instanceof CachectlError)) throw error;
    return [error.message, error.hint].filter(Boolean).join('; ');
  }
}

function* stepProblems(service: ServiceFile, step: Step): Generator<Problem> {
  const { lasts, traffic, tenants, cluster } = service;
  const end = formatDuration(lasts);
  if (step.at >= lasts) yield { path: ['at'], message: `is past the end, at ${end}` };
  else if (endOf(step) > lasts) {
    const field = step.do === 'crash' ? 'restart' : 'for';
    yield {
      path: [field],
      message: `ends at ${formatDuration(endOf(step))}, past the end, at ${end}`,
    };
  }
  for (const field of ['who', 'between', 'and'] as const) {
    const who: unknown = Reflect.get(step, field);
    if (typeof who === 'string' || Array.isArray(who)) yield* whoProblems(service, field, who);
  }
  switch (step.do) {
    case 'stop':
      if (namesOf(service, step.who).some((name) => !isNode(name) && !isProxy(name))) {
        yield { path: ['who'], message: 'only nodes and proxies can be restarted gracefully' };
      }
      break;
    case 'lose-reply':
      if (namesOf(service, step.who).some((name) => !instancesOf(service).includes(name))) {
        yield { path: ['who'], message: 'only instances of your own code can lose a reply' };
      }
      break;
    case 'isolate':
      if (step.hears && step.speaks)
        yield { path: ['hears'], message: 'and speaks are both true, so nothing is isolated' };
      break;
    case 'partition':
    case 'slow-network': {
      const other = namesOf(service, step.and);
      const both = namesOf(service, step.between).find((name) => other.includes(name));
      if (both !== undefined) yield { path: ['and'], message: `${both} is on both sides` };
      break;
    }
    case 'add-node': {
      const added = service.timeline.filter((each) => each.do === 'add-node');
      const next = `n${cluster.nodes + added.indexOf(step) + 1}`;
      if (step.node !== next) yield { path: ['node'], message: `the next node is ${next}` };
      break;
    }
    case 'drain':
    case 'undrain':
    case 'remove':
      yield* whoProblems(service, 'node', step.node);
      break;
    case 'transfer-leader':
      yield* whoProblems(service, 'to', step.to);
      break;
    case 'split':
    case 'failover': {
      const splits = service.timeline.filter((each) => each.do === 'split');
      const shards = splits
        .filter((each) => each.at <= step.at && each !== step)
        .toSorted((one, other) => one.at - other.at)
        .reduce((count, { shard }) => count + (shard === undefined ? count : 1), cluster.shards);
      if ((step.shard ?? 0) >= shards)
        yield { path: ['shard'], message: `must be between 0 and ${shards - 1}` };
      if (step === splits.at(SPLITS_MAX))
        yield { path: ['do'], message: `a timeline can have at most ${SPLITS_MAX} splits` };
      break;
    }
    case 'tenant':
      yield* unknown(['tenant'], 'tenant', step.tenant, [
        ...new Set([...Object.keys(tenants), DEFAULT_TENANT]),
      ]);
      break;
    case 'config':
      for (const [name, value] of Object.entries(step.set)) {
        const fault = liveSettingFault(name, value);
        if (fault !== undefined)
          yield {
            path: ['set', name],
            message: [fault.message, fault.hint].filter(Boolean).join('; '),
          };
      }
      break;
    case 'expire':
    case 'burst':
      yield* unknown(['traffic'], 'group', step.traffic, Object.keys(traffic));
      break;
    default:
  }
}

function* whoProblems(
  service: ServiceFile,
  field: string,
  who: string | readonly string[],
): Generator<Problem> {
  const { cluster, traffic, queues } = service;
  const known = [...members(service).map(({ name }) => name), ...instancesOf(service)];
  const choices = new Map([
    ['zone', cluster.zones],
    ['machine', [...new Set(members(service).map(({ machine }) => machine))]],
    ['traffic', Object.keys(traffic)],
    ['producers', Object.keys(queues)],
    ['workers', Object.keys(queues)],
  ]);
  for (const selector of [who].flat()) {
    if (namesOf(service, selector).length === 0) {
      const [kind] = selector.split(':');
      const all = (choices.get(kind) ?? []).map((name) => `${kind}:${name}`).join(', ');
      const hint = all === '' ? 'the scenario has none' : `expected one of ${all}`;
      yield { path: [field], message: `nothing matches '${selector}'; ${hint}` };
    } else if (/^[mnxi]\d+$/.test(selector) && !known.includes(selector)) {
      yield {
        path: [field],
        message: `there is no ${selector}; expected one of ${known.join(', ')}`,
      };
    }
  }
}

/** A process cannot crash, stop, pause or sleep while another of these steps affects it. */
function* contradictions(service: ServiceFile): Generator<Problem> {
  const busy = new Map<string, Array<{ i: number; from: number; to: number }>>();
  for (const [i, step] of service.timeline.entries()) {
    if (!['crash', 'stop', 'pause', 'sleep'].includes(step.do) || !('who' in step)) continue;
    for (const [order, name] of namesOf(service, step.who).entries()) {
      if (name.startsWith('@')) continue;
      const from = step.do === 'stop' ? step.at + order * step.every : step.at;
      const to =
        step.do === 'stop'
          ? from + step.restart
          : step.do === 'crash' && step.restart === undefined
            ? Infinity
            : endOf(step);
      const others = busy.get(name) ?? [];
      const other = others.find((one) => one.from < to && from < one.to);
      if (other !== undefined) {
        const before = service.timeline[other.i];
        yield {
          path: ['timeline', i],
          message: `${name} cannot ${step.do} at ${formatDuration(from)}: it is in a ${before.do} from ${formatDuration(other.from)} on`,
        };
      }
      busy.set(name, [...others, { i, from, to }]);
    }
  }
}

function* expectationProblems({
  phases,
  expect,
  lasts,
  traffic,
  queues,
  tenants,
}: ServiceFile): Generator<Problem> {
  for (const [name, from] of Object.entries(phases)) {
    if (name === WHOLE)
      yield {
        path: ['phases', name],
        message: 'is reserved for the whole run: choose another name',
      };
    if (from >= lasts)
      yield { path: ['phases', name], message: `begins past the end, at ${formatDuration(lasts)}` };
  }
  const whos = [
    ...new Set([...Object.keys({ ...traffic, ...queues, ...tenants }), DEFAULT_TENANT]),
  ];
  for (const [phase, texts] of Object.entries(expect)) {
    if (phase !== WHOLE)
      yield* unknown(['expect', phase], 'phase', phase, [...Object.keys(phases), WHOLE]);
    for (const [i, text] of texts.entries()) {
      const parsed = parseExpectation(text);
      const path = ['expect', phase, i];
      if (typeof parsed === 'string') yield { path, message: parsed };
      else if (parsed.who !== undefined) yield* unknown(path, 'tenant or group', parsed.who, whos);
    }
  }
}
