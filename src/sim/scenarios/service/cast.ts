/** Derives the cluster, the tenants and their watchers (probe clients) from a scenario. */
import { cpuLimitsOf } from './cpu-limits.ts';
import { DEFAULT_NAMESPACE, DEFAULT_TENANT, TIMING, type Namespace } from '../../../model/index.ts';
import type { ControllerRules } from '../../../meta/rules.ts';
import { CLUSTER_MUTANTS } from '../../worlds/cluster/mutants.ts';
import type { ClusterBugs } from '../../worlds/cluster/parts.ts';
import {
  isMetaPeer,
  isNode,
  type ClusterScenario,
  type DataOperation,
} from '../../worlds/cluster/scenario.ts';
import type { Account } from '../../worlds/cluster/tenants.ts';
import { WATCHER, type ServiceScenario } from './compile.ts';
import type { ServiceFile } from './schema.ts';
import { homeSlotOf, tenantOf, watchedTenants, type KeySpace } from './topology.ts';

/** The interval between a watcher's writes, and their maximum number. */
const WATCH_MS = 25;
const WATCHED_MAX = 1000;
const WATCHED_BYTES = 40;
/** Every `every`-th operation of a watcher deletes the key from `writesAgo` operations earlier. */
const DELETED = { every: 2, writesAgo: 41 };
const WATCH_TIMEOUT_MS = 1000;
/** Leaves space for a number within the 63 characters of a name. */
const STEM_LENGTH_MAX = 58;

/** The accounts and namespaces of a scenario's cluster. */
export interface Cast {
  /** The account of each watcher, in client order. */
  readonly watchers: readonly Account[];
  /** For each watcher, the tenant whose durability settings it checks. */
  readonly watched: ReadonlyMap<Account, string>;
  readonly tenants: readonly Account[];
  /** All but the default namespace of each tenant. */
  readonly namespaces: ReadonlyArray<Omit<Namespace, 'createdAtMs'>>;
}

/**
 * The tenants, their namespaces, and for each tenant a watcher with the same durability settings.
 */
export function castOf(service: ServiceFile): Cast {
  let numbers = 0;
  const nextNumber = (): number => (numbers += 1);
  const entries = Object.entries(service.tenants);
  const tenants = entries.map(([name, tenant]): Account => {
    const { policy, maxQps, maxConnections, guardrails } = tenant;
    const bytes = { maxMemoryBytes: tenant.maxMemory, maxBandwidthBytes: tenant.maxBandwidth };
    const limits = { maxQps, maxConnections, ...bytes, ...cpuLimitsOf(tenant) };
    const settings = { policy, ...limits, ...promiseOf(service, name) };
    const number = name === DEFAULT_TENANT ? 0 : nextNumber();
    const slot = homeSlotOf(service, { tenant: name, namespace: DEFAULT_NAMESPACE });
    const home = slot === undefined ? {} : { slot };
    return { name, number, promised: 'default', settings, guardrails, ...home };
  });
  const watched = new Map<Account, string>();
  const taken = new Set(Object.keys(service.tenants));
  for (const tenant of watchedTenants(service)) {
    const settings = { policy: 'noeviction' as const, ...promiseOf(service, tenant) };
    const promised =
      settings.ack === undefined || settings.ack === 'primary' ? 'default' : settings.ack;
    const name = takeName(`watch-${tenant}`, taken);
    watched.set({ name, number: nextNumber(), promised, settings }, tenant);
  }
  const namespaces = entries.flatMap(([tenant, { namespaces: own }]) =>
    Object.entries(own).map(([name, { maxMemory: maxMemoryBytes }]) => {
      const slot = homeSlotOf(service, { tenant, namespace: name });
      return { tenant, name, number: nextNumber(), maxMemoryBytes, slot };
    }),
  );
  return { tenants, namespaces, watchers: [...watched.keys()], watched };
}

/** A valid tenant name like `wanted` that is not taken yet. */
function takeName(wanted: string, taken: Set<string>): string {
  const stem = wanted.slice(0, STEM_LENGTH_MAX);
  let name = stem;
  for (let i = 2; taken.has(name); i += 1) name = `${stem}-${i}`;
  taken.add(name);
  return name;
}

function promiseOf(service: ServiceFile, name: string) {
  const tenant = tenantOf(service, name);
  if (tenant === undefined) return {};
  const { ack, maxUnreplicated: ms } = tenant;
  return { ack, maxUnreplicated: ms === undefined ? {} : { ms } };
}

/** The user name that logs in to a namespace. */
export const userOf = ({ tenant, namespace }: KeySpace): string =>
  namespace === DEFAULT_NAMESPACE ? tenant : `${tenant}/${namespace}`;

export function mistakesOf({ cluster }: ServiceFile): ClusterBugs {
  const all: ClusterBugs = {};
  for (const { name, mistakes } of CLUSTER_MUTANTS) {
    if (cluster.mistakes.includes(name)) Object.assign(all, mistakes);
  }
  return all;
}

/**
 * Gives each shard the nodes of a later one, so that a key's primary differs from seed to seed.
 * Seed 1 has the placement of a real cluster.
 */
export function rotatedPlacement(seed: number): Pick<ControllerRules, 'firstMap'> {
  return {
    firstMap: ({ epoch, shards }) => ({
      epoch,
      shards: shards.map((shard, i) => {
        const { primary, replicas } = shards[(i + seed - 1 + shards.length) % shards.length];
        return { ...shard, primary, replicas };
      }),
    }),
  };
}

export function clusterOf(
  service: ServiceFile,
  { peers, ...scenario }: ServiceScenario,
): ClusterScenario {
  const { cluster, lasts } = service;
  const writes = Math.min(WATCHED_MAX, Math.floor(lasts / WATCH_MS));
  const thinkMs = Math.floor(lasts / writes);
  const operations = watchedTenants(service).flatMap((_, client) =>
    Array.from({ length: writes }, (__, i): DataOperation => {
      const common = { id: client * WATCHED_MAX + i, client, thinkMs };
      const deleted = i - DELETED.writesAgo;
      return i % DELETED.every === 0 && deleted >= 0
        ? { ...common, kind: 'delete', key: deleted }
        : { ...common, kind: 'set', key: i, bytes: WATCHED_BYTES };
    }),
  );
  return {
    ...scenario,
    peers: peers.filter(({ name }) => isMetaPeer(name) || isNode(name) || WATCHER.test(name)),
    faults: [],
    operations,
    options: {
      electionTimeoutMs: TIMING.electionTimeoutMs,
      heartbeatIntervalMs: TIMING.raftHeartbeatMs,
      snapshotEveryEntries: 1000,
      callTimeoutMs: WATCH_TIMEOUT_MS,
      shards: cluster.shards,
      splits: scenario.operations.filter(({ kind }) => kind === 'split').length,
      replicas: cluster.replicas,
      memoryBytes: cluster.memory,
      backlogBytes: cluster.backlog,
      featureVersion: cluster.featureVersion,
      walkBuckets: 512,
      keys: 1,
      tenants: [],
      lateNodes: peers
        .map(({ name }) => name)
        .filter((name) => isNode(name) && Number(name.slice(1)) > cluster.nodes),
    },
  };
}
