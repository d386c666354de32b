/** The machines of a cluster that `cachectl init` has set up, and the processes on each. Pure. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { CachectlError } from '../../model/errors.ts';
import { few } from '../../model/few.ts';
import { SLOT_COUNT } from '../../model/index.ts';
import type { Kind } from '../input/kinds.ts';

const PROCESS_ROLES = ['meta', 'node', 'proxy'] as const;
export type ProcessRole = (typeof PROCESS_ROLES)[number];

export const ROLE_NAMES = Object.freeze({ meta: 'meta peer', node: 'node', proxy: 'proxy' });

const machineSchema = z.object({
  host: z.string(),
  /** The names of its processes. */
  meta: z.string().optional(),
  node: z.string().optional(),
  proxy: z.string().optional(),
  /** The memory of its node. */
  memory: z.string().optional(),
  processes: z.int().optional(),
  zone: z.string().optional(),
  /** The host that it takes over from, until that is removed. */
  replaces: z.string().optional(),
  /** The initial namespace of its proxy's clients. */
  namespace: z.string().optional(),
});

export const inventorySchema = z.object({
  version: z.literal(1),
  machines: z.array(machineSchema),
  /** Kept so that their names are not used again. */
  removed: z.array(machineSchema).default([]),
});

export type Machine = Readonly<z.infer<typeof machineSchema>>;

export interface Inventory {
  readonly machines: readonly Machine[];
  readonly removed: readonly Machine[];
}

export interface MachineOrder {
  readonly hosts: Readonly<Record<ProcessRole, readonly string[]>>;
  readonly memory: string | undefined;
  readonly processes?: number | undefined;
  /** Assigned to the nodes in turn. */
  readonly zones: readonly string[];
  /** The initial namespace of the proxies' clients. Default: that of the existing proxies. */
  readonly namespace?: string;
}

const HOST_NAME = /^(?![\d.]+$)[a-z0-9](?:[a-z0-9.-]{0,198}[a-z0-9])?$/;

export const hostList: Kind<readonly string[]> = {
  label: '<host,…>',
  form: "a list of distinct host names or IP addresses without ports, such as '10.0.0.1,10.0.0.2'",
  parse: (text) => {
    const hosts = text
      .toLowerCase()
      .split(/[\s,]+/)
      .filter(Boolean);
    const isHost = (host: string) =>
      isIP(host) === 0 ? HOST_NAME.test(host) : !/^[0:.]+$|%/.test(host);
    const isValid = hosts.length > 0 && hosts.every(isHost) && new Set(hosts).size === hosts.length;
    return isValid ? hosts : undefined;
  },
  format: (hosts) => hosts.join(','),
};

export const oneHost: Kind<string> = {
  label: '<host>',
  form: 'one host name or IP address without a port',
  parse: (text) => {
    const hosts = hostList.parse(text);
    return hosts?.length === 1 ? hosts[0] : undefined;
  },
  format: (host) => host,
};

/** The name of a machine's folder. `scp` would read the colons of IPv6 as a remote path. */
export const folderOf = ({ host }: Machine): string => host.replaceAll(':', '_');

export const rolesOf = (machine: Machine): ProcessRole[] =>
  PROCESS_ROLES.filter((role) => machine[role] !== undefined);

const zoneAt = (index: number, zones: readonly string[]): string | undefined =>
  zones.at(index % Math.max(1, zones.length));

/** Three peers, in as many zones as possible. Two would tolerate no failure, so then one is enough. */
export function defaultMetaHosts(hosts: readonly string[], zones: readonly string[]): string[] {
  const all = hosts.map((_, index) => zoneAt(index, zones));
  const ranked = hosts.map((host, index) => {
    return { host, rankInZone: all.slice(0, index).filter((zone) => zone === all[index]).length };
  });
  const chosen = ranked.toSorted((one, other) => one.rankInZone - other.rankInZone);
  return chosen.slice(0, hosts.length < 3 ? 1 : 3).map(({ host }) => host);
}

/** The cluster sees each process of a node as a node. */
export const nodeProcessesOf = (machines: readonly Machine[]): number =>
  machines.reduce((sum, { node, processes = 1 }) => sum + (node === undefined ? 0 : processes), 0);

export const SHARDS_PER_PROCESS_MIN = 4;

/** A power of two with four to eight shards per process, and at least the usual 64. */
export function defaultShards(machines: readonly Machine[]): number {
  const needed = SHARDS_PER_PROCESS_MIN * nodeProcessesOf(machines);
  return Math.min(SLOT_COUNT, Math.max(64, 2 ** Math.ceil(Math.log2(needed))));
}

/** Sends the clients of the proxies to the tenant `app`. By default, each node has a proxy. */
export function asOneShard({ hosts, ...order }: MachineOrder): MachineOrder {
  const proxy = hosts.proxy.length > 0 ? hosts.proxy : hosts.node;
  return { ...order, hosts: { ...hosts, proxy }, namespace: 'app/default' };
}

/**
 * The machines that get new roles, with all their roles. Processes are named m1, n1, p1 and so on,
 * after those that exist or existed.
 *
 * @throws {CachectlError} `ERR_CACHECTL_EXISTS` if a machine already has such a role
 */
export function withRoles(order: MachineOrder, { machines, removed }: Inventory): Machine[] {
  const { hosts, memory, processes, zones } = order;
  const namespace = order.namespace ?? machines.find(({ proxy }) => proxy !== undefined)?.namespace;
  return [...new Set([...hosts.node, ...hosts.meta, ...hosts.proxy])].map((host) => {
    const before = machines.find((machine) => machine.host === host) ?? { host };
    const nameOf = (role: ProcessRole): string | undefined => {
      const index = hosts[role].indexOf(host);
      if (index < 0) return undefined;
      if (before[role] !== undefined) {
        const message = `${host} already has the ${ROLE_NAMES[role]} ${before[role]}`;
        throw new CachectlError('ERR_CACHECTL_EXISTS', message);
      }
      const used = [...machines, ...removed].filter((machine) => machine[role] !== undefined);
      return `${role[0]}${used.length + index + 1}`;
    };
    const [meta, node, proxy] = PROCESS_ROLES.map(nameOf);
    const zone = zoneAt(hosts.node.indexOf(host), zones);
    return {
      ...before,
      ...(meta !== undefined && { meta }),
      ...(node !== undefined && { node, memory, processes, zone }),
      ...(proxy !== undefined && { proxy, namespace }),
    };
  });
}

/**
 * The machine at `host`, with those roles of `old` that it does not have yet.
 *
 * @throws {CachectlError} `ERR_CACHECTL_EXISTS` if it has them all, or `old` has a replacement
 */
export function replacementOf(old: Machine, host: string, inventory: Inventory): Machine {
  const before = inventory.machines.find((machine) => machine.host === host);
  const earlier = inventory.machines.find(({ replaces }) => replaces === old.host);
  const missing = rolesOf(old).filter((role) => before?.[role] === undefined);
  if (earlier !== undefined || missing.length === 0) {
    const message =
      earlier === undefined
        ? `${host} already has every role of ${old.host}`
        : `${earlier.host} already replaces ${old.host}`;
    const hint = `To finish, run this command with --remove ${old.host} instead.`;
    throw new CachectlError('ERR_CACHECTL_EXISTS', message, { hint });
  }
  const [meta, node, proxy] = PROCESS_ROLES.map((role) => (missing.includes(role) ? [host] : []));
  const { memory, processes, zone } = old;
  const zones = zone === undefined ? [] : [zone];
  const [machine] = withRoles(
    { hosts: { meta, node, proxy }, memory, processes, zones },
    inventory,
  );
  return { ...machine, replaces: old.host };
}

/** The machine without the roles that it has in `before`. */
export function newRolesOf(machine: Machine, before: readonly Machine[]): Machine {
  const known = before.find(({ host }) => host === machine.host);
  const own = (role: ProcessRole) => (known?.[role] === undefined ? machine[role] : undefined);
  return { ...machine, meta: own('meta'), node: own('node'), proxy: own('proxy') };
}

/** A later machine can have the address of a removed one, but never the names of its processes. */
export const isSame = (one: Machine, other: Machine): boolean =>
  one.host === other.host && PROCESS_ROLES.every((role) => one[role] === other[role]);

/** @param changed machines that are new, or have new roles */
export function withMachines(inventory: Inventory, changed: readonly Machine[]): Inventory {
  const all = new Map([...inventory.machines, ...changed].map((one) => [one.host, one]));
  return { ...inventory, machines: [...all.values()] };
}

export function withoutMachine({ machines, removed }: Inventory, gone: Machine): Inventory {
  return {
    machines: machines
      .filter(({ host }) => host !== gone.host)
      .map((one) => (one.replaces === gone.host ? { ...one, replaces: undefined } : one)),
    removed: [...removed, gone],
  };
}

/** @throws {CachectlError} `ERR_CACHECTL_NOT_FOUND` */
export function machineAt(host: string, { machines }: Inventory): Machine {
  const found = machines.find((machine) => machine.host === host);
  if (found !== undefined) return found;
  const hint = `Its machines are ${few(machines.map((machine) => machine.host))}.`;
  const message = `${host} is not a machine of this cluster`;
  throw new CachectlError('ERR_CACHECTL_NOT_FOUND', message, { hint });
}
