import { plural } from '../../model/few.ts';
import { formatAddress } from '../../model/quantities.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import type { NodeView } from '../../meta/admin/index.ts';
import { roughSize, shardReport, stateOf } from '../../cli/admin/admin-views.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NodeShow extends AdminCommand {
  static override summary = 'Show a node with its clients, errors and shards.';
  static override examples = ['<%= config.bin %> node show n1'];
  static override args = { node: textArgument('Name or id of the node.') };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeShow);
    const shown = await this.ask(flags, 'node.show', { node: args.node });
    const { node, shards } = shown;
    this.say(
      `${node.name} (${stateOf(node)}) at ${formatAddress(node)}, zone ${node.zone}: ` +
        `${plural(node.primaries, 'primary', 'primaries')}, ${plural(node.replicas, 'replica')}, ` +
        `${roughSize(node.usedBytes)} of ${roughSize(node.memoryBytes)} in use`,
    );
    const work = describeClients(node);
    if (work !== undefined) this.say(work);
    await this.print({ ...shardReport(shards), kind: 'Node', data: shown, names: [node.name] });
  }
}

/** Undefined if the node has not reported its clients. */
function describeClients({ clients, errors = [] }: NodeView): string | undefined {
  if (clients === undefined) return undefined;
  const { connected, max, refused, endedUnread } = clients;
  const lost = [
    ...(refused > 0 ? [`${refused} rejected`] : []),
    ...(endedUnread > 0 ? [`${endedUnread} disconnected for not reading replies`] : []),
  ];
  const kinds = errors.map(({ code, count }) => `${count} ${code}`);
  const message = [`${connected} of ${max} clients connected`, ...lost].join(', ');
  return `${message}; errors: ${kinds.length === 0 ? 'none' : kinds.join(', ')}`;
}
