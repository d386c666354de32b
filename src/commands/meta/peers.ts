import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { peerReport } from '../../cli/admin/admin-views.ts';

export default class MetaPeers extends AdminCommand {
  static override summary = 'List the meta peers.';
  static override examples = ['<%= config.bin %> meta peers'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(MetaPeers);
    const { peers } = await this.ask(flags, 'meta.peers', {});
    await this.print(peerReport(await this.withVersions(flags, peers)));
  }
}
