import { Flags } from '@oclif/core';
import { CachectlError } from '../../../model/errors.ts';
import type { MetaPeerOptions } from '../../../meta/index.ts';
import type { StoreAddress } from '../../../meta/external/index.ts';
import { BaseCommand, outputFlags } from '../../../cli/base-command.ts';
import { metaSettings } from '../../../cli/serve/meta-settings.ts';
import { fileOf, flagsOf, readSettings } from '../../../cli/input/settings.ts';
import { storeNetworkOf } from '../../../cli/serve/store-network.ts';
import { textArgument } from '../../../cli/input/arguments.ts';

const { name, peers, cluster, 'data-dir': dataDir, store } = metaSettings;
const { 'store-ca': ca, 'store-cert': cert, 'store-key': key } = metaSettings;
const ofStore = { store, 'store-ca': ca, 'store-cert': cert, 'store-key': key };
const settings = { name, peers, cluster, 'data-dir': dataDir, ...ofStore };

type Group = Pick<MetaPeerOptions, 'cluster' | 'storeNetwork'>;

export default class MetaSnapshotRestore extends BaseCommand {
  static override summary = 'Restore the data of a new meta peer from a snapshot.';
  static override description =
    'Stop the peers of the old cluster first. Then run this for each new peer, with the same ' +
    'file, the same --peers and an empty directory; or run it once with the --store that all ' +
    'peers will use. --config reads these settings from the file of `meta start`. ' +
    'Start the peers with the same settings. Running nodes rejoin with their ' +
    'data if a new peer has an address of the old ones. The restore is complete once every node ' +
    'has rejoined, restarted or been removed; cachectl status names those that are missing. ' +
    'With a snapshot of feature version 1, stop all nodes before you start any again.';
  static override examples = [
    '<%= config.bin %> meta snapshot restore FILE --config /etc/cachectl/meta.yaml',
    '<%= config.bin %> meta snapshot restore FILE --name m1 --data-dir m1 --peers m1=…,m2=…',
    '<%= config.bin %> meta snapshot restore FILE --store etcd://127.0.0.1:2379/cachectl',
  ];
  static override args = { file: textArgument('Snapshot file.') };
  static override flags = {
    config: Flags.string({ summary: 'YAML file of settings, as for `meta start`.' }),
    ...flagsOf(settings),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaSnapshotRestore);
    const file = await fileOf(flags.config, metaSettings);
    const values = readSettings(settings, { flags, environment: process.env, file });
    const { peers: all, 'data-dir': directory } = values;
    if (values.store !== undefined) {
      const storeNetwork = await storeNetworkOf(values);
      const group = { cluster: values.cluster ?? cluster.default, storeNetwork };
      await this.#restoreToStore(args.file, values.store, group);
      return;
    }
    if (all === undefined || directory === undefined) {
      const missing = all === undefined ? '--peers' : '--data-dir';
      const hint =
        all === undefined && flags.config !== undefined
          ? 'A peer that was added later needs no restore: start it with an empty data directory, then run: cachectl meta add'
          : 'See: cachectl meta snapshot restore --help';
      throw new CachectlError('ERR_CACHECTL_USAGE', `${missing} is missing`, { hint });
    }
    const own = values.name ?? name.default;
    if (!all.has(own)) {
      const message = `--name is '${own}', but --peers lists ${[...all.keys()].join(', ')}`;
      throw new CachectlError('ERR_CACHECTL_USAGE', message);
    }
    const { peerWarnings, readSnapshot } = await import('../../../cli/admin/snapshot-files.ts');
    const { restoreInto } = await import('../../../cli/serve/running-meta.ts');
    const snapshot = readSnapshot(args.file);
    for (const warning of peerWarnings(snapshot, all)) this.warn(warning);
    await restoreInto(
      directory,
      { cluster: values.cluster ?? cluster.default, peers: all },
      snapshot,
    );
    const { entryCount, revision } = snapshot.head;
    await this.print({
      kind: 'MetaSnapshotRestored',
      data: { name: own, directory, entryCount, revision },
      view: `Restored ${entryCount} records into ${directory}.`,
      names: [own],
    });
    this.say(
      '\nRestore the other peers in the same way, then start all of them with their previous settings, including TLS and tokens: cachectl meta start' +
        `\nNo leader is elected until each of these runs: ${[...all.keys()].join(', ')}.`,
    );
  }

  async #restoreToStore(file: string, address: StoreAddress, group: Group): Promise<void> {
    const { readSnapshot } = await import('../../../cli/admin/snapshot-files.ts');
    const { restoreToStoreAt } = await import('../../../cli/serve/running-meta.ts');
    const snapshot = readSnapshot(file);
    await restoreToStoreAt(address, group, snapshot);
    const { entryCount, revision } = snapshot.head;
    const place = store.kind.format(address);
    await this.print({
      kind: 'MetaSnapshotRestored',
      data: { store: place, entryCount, revision },
      view: `Restored ${entryCount} records into ${place}.`,
      names: [place],
    });
    this.say('\nStart all peers with the same --store: cachectl meta start');
  }
}
