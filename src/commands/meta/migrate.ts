import { Flags } from '@oclif/core';
import { formatStoreAddress, parseStoreAddress } from '../../meta/external/index.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { peerReport } from '../../cli/admin/admin-views.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { pause } from '../../cli/output/pause.ts';

const POLL_MS = 100;
/** The peers switch over one at a time, and each restarts on the new store. */
const POLLS_MAX = 100;

export default class MetaMigrate extends AdminCommand {
  static override summary =
    'Migrate the metadata of a running cluster to, between or from external stores such as etcd.';
  static override description =
    'All meta peers must be running and able to reach the destination. They switch over ' +
    "automatically, before the nodes' leases expire. To migrate back, start them with both " +
    '--data-dir and --store.';
  static override examples = [
    '<%= config.bin %> meta migrate --to etcd://127.0.0.1:2379/cachectl --yes',
    '<%= config.bin %> meta migrate --to embedded --yes',
  ];
  static override flags = {
    to: Flags.string({
      summary:
        "Destination store with a dedicated prefix, or `embedded` for the peers' data directories.",
      env: 'CACHECTL_MIGRATE_TO',
      required: true,
    }),
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MetaMigrate);
    const { to } = flags;
    const address = parseStoreAddress(to);
    const place =
      address === undefined ? "the peers' data directories" : formatStoreAddress(address);
    await confirmOrRefuse(`Migrate the metadata of this cluster to ${place}?`, flags);
    let { peers } = await this.ask(flags, 'meta.migrate', { to });
    const count = peers.length;
    for (let poll = 0; poll < POLLS_MAX; poll++) {
      await pause(POLL_MS);
      ({ peers } = await this.ask(flags, 'meta.peers', {}));
      if (peers.filter(({ isReachable }) => isReachable).length === count) break;
    }
    await this.print(peerReport(await this.withVersions(flags, peers)));
    const settings =
      address === undefined
        ? '--data-dir, and without --store,'
        : 'this --store, and without --peers,';
    this.say(`\nThe metadata is now in ${place}. Start the peers with ${settings} from now on.`);
  }
}
