import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { peerReport } from '../../cli/admin/admin-views.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class MetaAdd extends AdminCommand {
  static override summary = 'Add a meta peer that was started without --peers.';
  static override examples = ['<%= config.bin %> meta add m4 127.0.0.1:7503'];
  static override args = {
    name: textArgument('Name of the peer.'),
    address: textArgument('Address of the peer, host:port.'),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaAdd);
    const { name, address } = args;
    const { peers } = await this.ask(flags, 'meta.add', { name, address });
    await this.print(peerReport(await this.withVersions(flags, peers)));
  }
}
