import type { NodeView } from '../../meta/admin/index.ts';
import { adminFlags } from '../../cli/admin/admin-command.ts';
import { DrainCommand } from '../../cli/admin/drain-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { nodeReport } from '../../cli/admin/admin-views.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NodeUndrain extends DrainCommand {
  static override summary = 'Allow a drained node to hold shards again.';
  static override examples = ['<%= config.bin %> node undrain n1'];
  static override args = { node: textArgument('Name or id of the node.') };
  static override flags = { 'if-revision': revisionFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeUndrain);
    const nodes: NodeView[] = [];
    for (const node of await this.nodesNamed(flags, args.node)) {
      const input = { node, ...guardOf(flags) };
      nodes.push((await this.ask(flags, 'node.undrain', input)).node);
    }
    const [node] = nodes;
    const report = nodeReport(nodes);
    await this.print(nodes.length > 1 ? report : { ...report, kind: 'Node', data: node });
  }
}
