import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { peerReport } from '../../cli/admin/admin-views.ts';
import { leaderOf, settledPeers } from '../../cli/admin/settled-peers.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

export default class MetaTransferLeader extends AdminCommand {
  static override summary = 'Transfer leadership to another meta peer.';
  static override examples = [
    '<%= config.bin %> meta transfer-leader',
    '<%= config.bin %> meta transfer-leader m2',
  ];
  static override args = {
    to: optionalArgument('Name of the new leader. Default: the peer with the most complete log.'),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaTransferLeader);
    const { to } = args;
    const input = to === undefined ? {} : { to };
    const answer = await this.ask(flags, 'meta.transfer-leader', input);
    const before = leaderOf(answer.peers);
    const peers = await settledPeers(
      answer.peers,
      async () => this.ask(flags, 'meta.peers', {}),
      (now) => (to === undefined ? leaderOf(now) !== before : leaderOf(now) === to),
    );
    await this.print(peerReport(await this.withVersions(flags, peers)));
  }
}
