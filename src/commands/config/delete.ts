import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigDelete extends AdminCommand {
  static override summary = 'Delete a config document.';
  static override description =
    'All nodes immediately revert to the settings they were started with. To revert in waves, ' +
    'unset the settings with config set first.';
  static override examples = ['<%= config.bin %> config delete limits --yes'];
  static override args = { name: textArgument('Name of the document.') };
  static override flags = { 'if-revision': revisionFlag, yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigDelete);
    const { name } = args;
    await confirmOrRefuse(`Delete config '${name}' and remove its settings from all nodes?`, flags);
    const done = await this.ask(flags, 'config.delete', { name, ...guardOf(flags) });
    const view = `Deleted config '${name}'.`;
    await this.print({ kind: 'Deleted', data: done, view, names: [name] });
  }
}
