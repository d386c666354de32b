/** Recent slow commands, from the nodes' latest reports. */
import { METADATA_KEYS, nodeRecordSchema } from '../../model/index.ts';
import type { ReadHandlers } from './handlers.ts';
import { readNode } from './nodes.ts';
import { readTenant } from './tenants.ts';

export const slowLogReads = {
  'slowlog.list': ({ draft, host, revision }, { node, tenant, limit }) => {
    // Older entries are those of a deleted tenant of the same name. Nodes report whole seconds.
    const createdAtMs = tenant === undefined ? 0 : readTenant(draft, tenant).value.createdAtMs;
    const sinceMs = createdAtMs - (createdAtMs % 1000);
    const nodes =
      node === undefined
        ? draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema)
        : [readNode(draft, node)];
    const reported = nodes.map(({ value: { id, name } }) => ({
      name,
      work: host.accountOf(id)?.work,
    }));
    const slowCommands = reported
      .flatMap(({ name, work }) =>
        (work?.slowCommands ?? []).map((command) => ({ ...command, node: name })),
      )
      .filter(
        (command) => tenant === undefined || (command.tenant === tenant && command.atMs >= sinceMs),
      )
      .sort((one, other) => other.atMs - one.atMs)
      .slice(0, limit);
    const silentNodes = reported.filter(({ work }) => work === undefined).map(({ name }) => name);
    return { slowCommands, silentNodes, revision };
  },
} satisfies Partial<ReadHandlers>;
