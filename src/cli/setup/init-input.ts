/** The hosts and memory of `cachectl init`, from flags or prompts. */
import { Flags } from '@oclif/core';
import { MEMORY_BYTES_MAX } from '../../engine/index.ts';
import { CachectlError } from '../../model/errors.ts';
import { canPrompt, promptContext } from '../input/confirm.ts';
import { badValue, count, type Kind } from '../input/kinds.ts';
import { checkMemoryShare, processesFor } from '../serve/machine-fit.ts';
import { metaSettings } from '../serve/meta-settings.ts';
import { nodeSettings } from '../serve/node-settings.ts';
import { defaultMetaHosts, hostList, type Machine, type MachineOrder } from './inventory.ts';

const memory = nodeSettings.memory.kind;

/** More would use the port of the meta peer. `auto` is not accepted: the cores are unknown here. */
const PROCESSES_MAX = 100;
const processCount = count({ min: 1, max: PROCESSES_MAX });

const hostsFlag = (summary: string) => Flags.string({ summary, helpValue: hostList.label });

export const machineFlags = {
  hosts: hostsFlag('Machines that run a cache node, by the address at which clients reach them.'),
  memory: Flags.string({
    summary: 'Memory for data on each node. With --add, the default is that of the last node.',
    helpValue: memory.label,
  }),
  processes: Flags.string({
    summary:
      'Processes of each node, one for each core. Default: one for each 15.5gb of --memory, and with --add, at least as many as on the last node.',
    helpValue: processCount.label,
  }),
  shards: Flags.string({
    summary: 'Number of shards. Default: 64, or at least four for each node process.',
    helpValue: metaSettings.shards.kind.label,
    exclusive: ['add'],
  }),
  'meta-hosts': hostsFlag(
    'Machines that run a meta peer. Default: three hosts, in different zones if possible, or one if there are fewer. With --add: none.',
  ),
  'proxy-hosts': hostsFlag('Machines that run a proxy for non-cluster clients. Default: none.'),
  zones: Flags.string({
    summary: 'Availability zones, assigned to the hosts in turn.',
    helpValue: '<zone,…>',
  }),
};

export type MachineFlags = { readonly [Name in keyof typeof machineFlags]: string | undefined };

/**
 * @param existing the machines of the cluster; none for a new one
 * @throws {CachectlError} for an invalid value, or a missing one if there is no terminal
 */
export async function readMachineOrder(
  flags: MachineFlags,
  existing: readonly Machine[],
): Promise<MachineOrder & { readonly shards: number | undefined }> {
  const given = <T>(name: keyof MachineFlags, kind: Kind<T>): T | undefined => {
    const text = flags[name];
    return text === undefined ? undefined : parsed(`--${name}`, text, kind);
  };
  const isNew = existing.length === 0;
  const [meta, proxy] = [given('meta-hosts', hostList), given('proxy-hosts', hostList)];
  const zones = flags.zones
    ?.split(',')
    .map((zone) => parsed('--zones', zone.trim(), nodeSettings.zone.kind));
  const lastNode = existing.findLast(({ node }) => node !== undefined);
  const ordered = given('processes', processCount);
  const shards = given('shards', metaSettings.shards.kind);
  const needsNodes = isNew || (meta === undefined && proxy === undefined);
  const node =
    given('hosts', hostList) ??
    (needsNodes
      ? await ask('--hosts', 'Hosts of the cache nodes, separated by commas:', hostList)
      : []);
  const bytes =
    given('memory', memory) ??
    memory.parse(lastNode?.memory ?? '') ??
    (await ask('--memory', 'Memory for data on each node, such as 4gb:', memory));
  const least = processesFor(bytes);
  if (least > PROCESSES_MAX) {
    const message = `--memory is '${memory.format(bytes)}', which needs more than ${PROCESSES_MAX} processes`;
    const hint = `Use at most ${memory.format(PROCESSES_MAX * MEMORY_BYTES_MAX)}.`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
  }
  const processes = ordered ?? (least > (lastNode?.processes ?? 1) ? least : lastNode?.processes);
  checkMemoryShare(bytes, processes ?? 1);
  return {
    hosts: {
      node,
      meta: meta ?? (isNew ? defaultMetaHosts(node, zones ?? []) : []),
      proxy: proxy ?? [],
    },
    memory: memory.format(bytes),
    processes,
    shards,
    zones: zones ?? [],
  };
}

export function parsed<T>(place: string, text: string, kind: Kind<T>): T {
  const value = kind.parse(text);
  if (value === undefined) throw badValue(place, text, kind.form);
  return value;
}

async function ask<T>(flag: string, message: string, kind: Kind<T>): Promise<T> {
  if (!canPrompt()) {
    const hint =
      'For example: cachectl init prod --hosts 10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4 --memory 4gb';
    throw new CachectlError('ERR_CACHECTL_USAGE', `${flag} is missing`, { hint });
  }
  const { input } = await import('@inquirer/prompts');
  const validate = (text: string) => kind.parse(text) !== undefined || `expected ${kind.form}`;
  return parsed(flag, await input({ message, validate }, promptContext()), kind);
}
