import { manifestDocument, manifestText, readLiveState } from '../tools/manifest/index.ts';
import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { withProgress } from '../cli/output/progress.ts';

export default class Manifest extends AdminCommand {
  static override summary = 'Print the tenants and settings of the cluster as a manifest.';
  static override description =
    'The output is a file for `cachectl apply`. It contains no secrets: applying it keeps the ' +
    'current ones.';
  static override examples = ['<%= config.bin %> manifest > cluster.yaml'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(Manifest);
    const live = await withProgress('reading the cluster', async () =>
      readLiveState(async (name, input) => this.ask(flags, name, input)),
    );
    const data = manifestDocument(live);
    const names = [...live.tenants.keys()];
    await this.print({ kind: 'Manifest', data, view: manifestText(data), names });
  }
}
