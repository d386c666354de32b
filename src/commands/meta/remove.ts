import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { peerReport } from '../../cli/admin/admin-views.ts';
import { settledPeers } from '../../cli/admin/settled-peers.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class MetaRemove extends AdminCommand {
  static override summary = 'Remove a meta peer from the group.';
  static override examples = ['<%= config.bin %> meta remove m3'];
  static override args = { name: textArgument('Name of the peer.') };
  static override flags = { yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaRemove);
    const { name } = args;
    await confirmOrRefuse(`Remove meta peer '${name}' from the group?`, flags);
    const answer = await this.ask(flags, 'meta.remove', { name });
    const isOther = (peer: { readonly name: string }): boolean => peer.name !== name;
    const peers = await settledPeers(
      answer.peers,
      async () => this.ask(flags, 'meta.peers', {}),
      (now) => now.every(isOther),
      // The peer is removed, even if it was the only one whose address this command knows.
    ).catch(() => answer.peers.filter(isOther));
    await this.print(peerReport(await this.withVersions(flags, peers)));
  }
}
