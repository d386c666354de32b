import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { nodeReport } from '../../cli/admin/admin-views.ts';
import { describeVersions, versionsOf } from '../../cli/admin/versions.ts';

export default class NodeList extends AdminCommand {
  static override summary = 'List the nodes.';
  static override examples = ['<%= config.bin %> node list', '<%= config.bin %> node list -o wide'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(NodeList);
    const { nodes } = await this.ask(flags, 'node.list', {});
    const versions = versionsOf(nodes, this.config.version);
    const message = versions.size > 1 ? [describeVersions(versions)] : [];
    await this.print({ ...nodeReport(nodes), above: () => message });
  }
}
