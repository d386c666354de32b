/** The processes of a scenario, their zones, and the resolution of selectors. */
import { DEFAULT_NAMESPACE, DEFAULT_TENANT } from '../../../model/tenant.ts';
import { slotOfText } from '../../worlds/cluster/parts.ts';
import { isMetaPeer, isNode, isProxy } from '../../worlds/cluster/scenario.ts';
import type { ServiceFile, Step, Workload } from './schema.ts';

type Topology = Pick<
  ServiceFile,
  'cluster' | 'timeline' | 'traffic' | 'queues' | 'instances' | 'tenants'
>;

export interface Member {
  readonly name: string;
  readonly zone: string;
  /** Its own name, unless the scenario places it on a machine. */
  readonly machine: string;
}

/** A process of a traffic group or of a queue. */
export interface Client {
  readonly name: string;
  /** Undefined: it is in no zone. */
  readonly zone: string | undefined;
  readonly role: keyof typeof PREFIXES;
  /** The name of its group or queue. */
  readonly of: string;
  /** From 0, within its role. */
  readonly number: number;
}

const PREFIXES = { traffic: 's', producers: 'p', workers: 'w' } as const;

/** @returns meta peers, nodes (those that join later last), then proxies */
export function members({ cluster, timeline }: Pick<Topology, 'cluster' | 'timeline'>): Member[] {
  const late = timeline.filter((step) => step.do === 'add-node').length;
  return [
    ...numbered('m', cluster.peers, cluster),
    ...numbered('n', cluster.nodes + late, cluster),
    ...numbered('x', cluster.proxies, cluster),
  ];
}

function numbered(letter: string, many: number, cluster: Topology['cluster']): Member[] {
  const { zones, placement } = cluster;
  return Array.from({ length: many }, (_, i) => {
    const name = `${letter}${i + 1}`;
    const { zone = zones[i % zones.length], machine = name } = placement[name] ?? {};
    return { name, zone, machine };
  });
}

/** The `--namespace` of a proxy. */
export const namespaceOfProxy = ({ cluster }: Pick<Topology, 'cluster'>, name: string): string =>
  cluster.placement[name]?.namespace ?? `${DEFAULT_TENANT}/${DEFAULT_NAMESPACE}`;

/**
 * The proxies that can replace each other for a workload. A client that sends only a password
 * needs one that was started with its namespace; if there is none, it must send a user name.
 */
export function proxiesFor(service: Pick<Topology, 'cluster'>, space: KeySpace): Member[] {
  const all = numbered('x', service.cluster.proxies, service.cluster);
  const byNamespace = Map.groupBy(all, ({ name }) => namespaceOfProxy(service, name));
  const ofTenant = [...byNamespace].find(([name]) => name.startsWith(`${space.tenant}/`));
  return byNamespace.get(`${space.tenant}/${space.namespace}`) ?? ofTenant?.[1] ?? all;
}

export function clientsOf({ traffic, queues }: Pick<Topology, 'traffic' | 'queues'>): Client[] {
  const some = (role: Client['role'], of: string, many: number, zones?: readonly string[]) =>
    Array.from({ length: many }, (_, number): Client => {
      const name = `${PREFIXES[role]}-${of}-${number + 1}`;
      return { name, zone: zones?.[number % zones.length], role, of, number };
    });
  return [
    ...Object.entries(traffic).flatMap(([name, { processes, zones }]) =>
      some('traffic', name, processes, zones),
    ),
    ...Object.entries(queues).flatMap(([name, { producers, workers, zones }]) => [
      ...some('producers', name, producers, zones),
      ...some('workers', name, workers, zones),
    ]),
  ];
}

/** The processes that run a user's own code. */
export const instancesOf = ({ instances = 0 }: Pick<Topology, 'instances'>): string[] =>
  Array.from({ length: instances }, (_, i) => `i${i + 1}`);

const KINDS = new Map([
  ['nodes', isNode],
  ['peers', isMetaPeer],
  ['proxies', isProxy],
]);

const PRIMARY_OF = 'primary of ';
const SLOT = '@slot-';

/** The selector of a key's primary, for a client that has logged in as `user`. */
export const primaryOfKey = (service: Topology, key: string, user: string): string =>
  `${PRIMARY_OF}${key}${homeSlotOfUser(service, user) === undefined ? '' : ` in ${user}`}`;

/** The slot of a name that `primary of KEY` has been resolved to. */
export const slotOfName = (name: string): number | undefined =>
  name.startsWith(SLOT) ? Number(name.slice(SLOT.length)) : undefined;

/** @param text `KEY`, or `KEY in TENANT[/NAMESPACE]` */
function slotOfSelected(service: Topology, text: string): number {
  const [, key = text, user = ''] = /^(.+) in (\S+)$/.exec(text) ?? [];
  const isUser = tenantOf(service, user.split('/')[0]) !== undefined;
  return isUser ? slotOfText(key, homeSlotOfUser(service, user)) : slotOfText(text);
}

export type KeySpace = Pick<Workload, 'tenant' | 'namespace'>;

/** The slot of all keys of a one-shard namespace, as `namespace create` chooses it. */
export function homeSlotOf(
  service: Pick<ServiceFile, 'tenants'>,
  space: KeySpace,
): number | undefined {
  const tenant = tenantOf(service, space.tenant);
  const owner =
    space.namespace === DEFAULT_NAMESPACE ? tenant : tenant?.namespaces[space.namespace];
  return owner?.oneShard === true ? slotOfText(`${space.tenant}/${space.namespace}`) : undefined;
}

/** @param user `TENANT` or `TENANT/NAMESPACE` */
export function homeSlotOfUser(service: Topology, user: string): number | undefined {
  const [tenant, namespace = DEFAULT_NAMESPACE] = user.split('/');
  return homeSlotOf(service, { tenant, namespace });
}

/** Resolves selectors to names. Names that begin with `@` are resolved when their step runs. */
export function namesOf(service: Topology, who: string | readonly string[]): string[] {
  const started = members(service).filter(
    ({ name }) => !isNode(name) || Number(name.slice(1)) <= service.cluster.nodes,
  );
  const clients = clientsOf(service);
  const names = [who].flat().flatMap((selector): string[] => {
    if (selector === 'leader') return ['@leader'];
    if (selector.startsWith(PRIMARY_OF)) {
      return [`${SLOT}${slotOfSelected(service, selector.slice(PRIMARY_OF.length))}`];
    }
    if (selector === 'instances') return instancesOf(service);
    const isOfKind = KINDS.get(selector);
    if (isOfKind !== undefined) return started.map(({ name }) => name).filter(isOfKind);
    if (!selector.includes(':')) return [selector];
    const inZone = [...started, ...clients].filter(
      ({ zone }) => zone !== undefined && `zone:${zone}` === selector,
    );
    const inRole = clients.filter(({ role, of }) => `${role}:${of}` === selector);
    const onMachine = started.filter(({ machine }) => `machine:${machine}` === selector);
    return [...inZone, ...onMachine, ...inRole].map(({ name }) => name);
  });
  return [...new Set(names)];
}

/** The selectors of a step's subject: for a step between two sides, the first side. */
export const subjectOf = (step: Step): string[] =>
  ['who' in step ? step.who : 'between' in step ? step.between : []].flat();

/** When a step ends, in milliseconds since the traffic began. */
export function endOf(step: Step): number {
  if ('for' in step) return step.at + step.for;
  if (step.do === 'crash') return step.at + (step.restart ?? 0);
  return step.at;
}

/** The settings of a tenant, if the file has any. */
export const tenantOf = ({ tenants }: Pick<ServiceFile, 'tenants'>, name: string) =>
  Object.hasOwn(tenants, name) ? tenants[name] : undefined;

/** The names of the tenants that get a watcher: those listed, and `default` if it is used. */
export function watchedTenants({
  tenants,
  traffic,
  queues,
}: Pick<ServiceFile, 'tenants' | 'traffic' | 'queues'>): string[] {
  const workloads = [...Object.values(traffic), ...Object.values(queues)];
  const isUsed = workloads.some(({ tenant }) => tenant === DEFAULT_TENANT);
  return [...new Set([...(isUsed ? [DEFAULT_TENANT] : []), ...Object.keys(tenants)])];
}
