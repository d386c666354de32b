import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';

export default class UpgradeFinalize extends AdminCommand {
  static override summary = "Raise the cluster's feature version after an upgrade.";
  static override description =
    'This enables the features that older releases do not support, such as serving without a ' +
    'meta leader. Every meta peer, and every node and proxy that is not down, must run the new ' +
    'release. It cannot be undone: afterwards, a downgrade is no longer possible.';
  static override examples = ['<%= config.bin %> upgrade finalize --yes'];
  static override flags = { yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(UpgradeFinalize);
    const question = 'Raise the feature version, after which a downgrade is no longer possible?';
    await confirmOrRefuse(question, flags);
    const done = await this.ask(flags, 'upgrade.finalize', {});
    const { featureVersion, previousFeatureVersion } = done;
    const view =
      previousFeatureVersion === featureVersion
        ? `The cluster already uses feature version ${featureVersion}.`
        : `Raised the feature version from ${previousFeatureVersion} to ${featureVersion}. ` +
          'A downgrade is no longer possible.';
    await this.print({ kind: 'UpgradeFinalized', data: done, view, names: [`${featureVersion}`] });
  }
}
