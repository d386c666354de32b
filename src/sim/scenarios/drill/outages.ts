/**
 * The failures in which machines lose power or are cut off. Each run picks another victim: first one of each kind,
 * then the rest. If a victim has a meta peer, that peer is made the leader first, which is the worst
 * case.
 */
import { isProxy } from '../../worlds/cluster/scenario.ts';
import { interleave } from '../capture/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { Group, ServiceFile } from '../service/schema.ts';
import { clientsOf, namespaceOfProxy, tenantOf, type Member } from '../service/topology.ts';
import { contentsOf, domainsOf, layoutOf, membersOf, widestLevel } from './layout.ts';
import {
  afterLead,
  always,
  groupsOf,
  LEAD_MS,
  mapValues,
  ms,
  peakRateOf,
  proxiedTenants,
  sumOf,
  tenantsOf,
  workloadsOf,
  type Plan,
  type Series,
} from './plan.ts';

/** Long enough for the cluster to give up on a dead node and replace its replicas. */
const REPAIR_MS = 13_000;
/** How long a run continues after the downtime limit. */
const MARGIN_MS = 2000;
/** Nodes have noticed a control plane outage by then. */
const SECOND_FAULT_MS = 1500;
/** With fewer calls or writes, an outage would look like isolated errors. */
const CALLS_PER_SECOND_MIN = 20;
const WRITES_PER_SECOND_MIN = 5;

interface Victim {
  readonly who: string | readonly string[];
  readonly members: readonly Member[];
  readonly fault: string;
  /** Victims of one kind are expected to have the same effect. */
  readonly kind: string;
  /** Default: it loses power. */
  readonly step?: Raw;
}

const powerLoss = (who: Victim['who']): Raw => ({ do: 'crash', who, how: 'power' });

function outage(service: ServiceFile, fault: string, steps: readonly Raw[], forMs = 0): Plan {
  const { downtime } = service.drill;
  const boosts = boostsOf(service);
  const traffic = mapValues(service.traffic, (group) => {
    const rate = Number((peakRateOf(group) * (boosts.get(group.tenant) ?? 1)).toFixed(3));
    return { rate, reads: readShareOf(service, group, rate) };
  });
  const plan = afterLead(fault, Math.max(forMs, downtime + MARGIN_MS), steps, { traffic });
  return { ...plan, boosts, graceMs: downtime };
}

function boostsOf(service: ServiceFile): Map<string, number> {
  return new Map(
    tenantsOf(Object.values(service.traffic)).map((tenant) => {
      const rate = sumOf(groupsOf(service, tenant), peakRateOf);
      return [tenant, rate === 0 ? 1 : Math.max(1, CALLS_PER_SECOND_MIN / rate)];
    }),
  );
}

/** Writes that wait for replicas can fail while reads succeed. Rare writes would not show that. */
function readShareOf(service: ServiceFile, group: Group, rate: number): number {
  if (group.reads === 1 || !waitsForReplicas(service, group.tenant)) return group.reads;
  return Math.min(group.reads, Math.max(0.5, 1 - WRITES_PER_SECOND_MIN / rate));
}

export function waitsForReplicas(service: ServiceFile, tenant: string): boolean {
  const { ack = 'primary', maxUnreplicated } = tenantOf(service, tenant) ?? {};
  return ack !== 'primary' || maxUnreplicated !== undefined;
}

/** @param firstMs the length of the first run, if it should also cover the repair */
function seriesOf(
  service: ServiceFile,
  all: readonly Victim[],
  targets: readonly string[],
  firstMs = 0,
): Series {
  const victims = interleave(all, ({ kind }) => kind);
  const plan = (run: number): Plan => {
    const { who, members, fault, step = powerLoss(who) } = victims[run % victims.length];
    const peer = service.cluster.peers > 1 ? layoutOf(members).peers.at(0) : undefined;
    const lead = peer === undefined ? [] : [{ at: '0s', do: 'transfer-leader', to: peer.name }];
    return outage(service, fault, [...lead, step], run === 0 ? firstMs : 0);
  };
  return { kinds: new Set(all.map(({ kind }) => kind)).size, victims: all.length, targets, plan };
}

const everyTenant = (service: ServiceFile): string[] => tenantsOf(workloadsOf(service));

const alone =
  (role: string) =>
  (member: Member): Victim => ({
    who: member.name,
    members: [member],
    fault: `${role} ${member.name} loses power`,
    kind: role,
  });

export function nodeDies(service: ServiceFile): Series {
  const { nodes } = layoutOf(membersOf(service));
  return seriesOf(service, nodes.map(alone('Node')), everyTenant(service), REPAIR_MS);
}

export function proxyDies(service: ServiceFile): Series | string {
  const targets = proxiedTenants(service);
  if (targets.length === 0) return 'no traffic goes through proxies';
  const victims = layoutOf(membersOf(service)).proxies.map((proxy) => ({
    ...alone('Proxy')(proxy),
    kind: namespaceOfProxy(service, proxy.name),
  }));
  return seriesOf(service, victims, targets);
}

/**
 * Separates `members` from the other nodes and meta peers until the run ends. Clients and proxies
 * reach both sides, so a primary acknowledges writes until its lease ends.
 */
function cutOff(service: ServiceFile, members: readonly Member[], subject: string): Victim {
  const namesOf = (some: readonly Member[]): string[] =>
    some.map(({ name }) => name).filter((name) => !isProxy(name));
  const who = namesOf(members);
  const others = namesOf(membersOf(service)).filter((name) => !who.includes(name));
  const length = ms(service.drill.downtime + MARGIN_MS);
  return {
    ...{ who, members, kind: contentsOf(members) },
    fault: `${subject} is cut off from the cluster, but not from clients`,
    step: { do: 'partition', between: who, and: others, for: length },
  };
}

export function nodeCutOff(service: ServiceFile): Series {
  const { nodes } = layoutOf(membersOf(service));
  const victims = nodes.map((node) => cutOff(service, [node], `Node ${node.name}`));
  return seriesOf(service, victims, everyTenant(service));
}

export function zoneCutOff(service: ServiceFile): Series | string {
  const { nodes, peers } = layoutOf(membersOf(service));
  const zones = domainsOf([...peers, ...nodes], 'zone');
  if (zones.length < 2) return 'the cluster has one zone';
  const victims = zones.map((members) =>
    cutOff(service, members, `Zone ${members[0].zone} (${contentsOf(members)})`),
  );
  return seriesOf(service, victims, everyTenant(service));
}

export function zoneLost(service: ServiceFile): Series | string {
  const zones = domainsOf(membersOf(service), 'zone');
  if (zones.length < 2) return 'the cluster has one zone';
  const clients = clientsOf(service);
  const victims = zones.map((members): Victim => {
    const [{ zone }] = members;
    const groups = clients.filter((client) => client.zone === zone).map(({ of }) => of);
    const fault = `Zone ${zone} (${contentsOf(members)}) loses power`;
    return { who: `zone:${zone}`, members, fault, kind: [contentsOf(members), ...groups].join() };
  });
  return seriesOf(service, victims, everyTenant(service), REPAIR_MS);
}

const hasPeer = (members: readonly Member[]): boolean => layoutOf(members).peers.length > 0;

function machineOf(members: readonly Member[]): Victim {
  const [{ machine }] = members;
  const what = hasPeer(members) ? "The meta leader's machine" : 'A machine';
  const names = members.map(({ name }) => name).join(', ');
  const kind = contentsOf(members);
  return { who: `machine:${machine}`, members, fault: `${what} (${names}) loses power`, kind };
}

export function leaderMachineLost(service: ServiceFile): Series {
  const machines = domainsOf(membersOf(service), 'machine').filter(hasPeer);
  return seriesOf(service, machines.map(machineOf), []);
}

/** The machines that the other failures do not cover. */
export function machineLost(service: ServiceFile): Series | string {
  const machines = domainsOf(membersOf(service), 'machine').filter(
    (members) => members.length > 1 && !hasPeer(members),
  );
  if (machines.length === 0) return 'no other machine runs several processes';
  return seriesOf(service, machines.map(machineOf), []);
}

export const controlPlaneDown = (service: ServiceFile): Series =>
  always(outage(service, 'All meta peers lose power', [powerLoss('peers')]));

/** Nodes in different domains are the likeliest to have copies of the same shard. */
export function twoNodesDie(service: ServiceFile): Series | string {
  const level = widestLevel(service);
  const nodes = interleave(layoutOf(membersOf(service)).nodes, (node) => node[level]);
  if (nodes.length < 2) return 'the cluster has one node';
  const victims = nodes.slice(1).map((second): Victim => {
    const who = [nodes[0].name, second.name];
    return { who, members: [], fault: `Nodes ${who.join(' and ')} lose power together`, kind: '' };
  });
  return { ...seriesOf(service, victims, []), isSearch: true };
}

export function nodeAndMetaDown(service: ServiceFile): Series | string {
  const { nodes } = layoutOf(membersOf(service));
  if (nodes.length < 2) return 'the cluster has one node';
  const plan = (run: number): Plan => {
    const { name } = nodes[run % nodes.length];
    const steps = [powerLoss('peers'), { ...powerLoss(name), at: ms(LEAD_MS + SECOND_FAULT_MS) }];
    const fault = `All meta peers lose power, and then node ${name}`;
    return outage(service, fault, steps, SECOND_FAULT_MS + service.drill.downtime + MARGIN_MS / 2);
  };
  return { kinds: 1, victims: nodes.length, targets: [], plan };
}
