import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { versionFlag } from '../../cli/input/flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigGet extends AdminCommand {
  static override summary = 'Show the settings of a config document, as YAML for config apply.';
  static override examples = [
    '<%= config.bin %> config get limits',
    '<%= config.bin %> config get limits --version 3',
    '<%= config.bin %> config get limits --json',
  ];
  static override args = { name: textArgument('Name of the document.') };
  static override flags = { version: versionFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigGet);
    const version = flags.version === undefined ? {} : { version: flags.version };
    const { config } = await this.ask(flags, 'config.get', { name: args.name, ...version });
    const { stringify } = await import('yaml');
    const view = stringify(config.values).trimEnd();
    await this.print({ kind: 'Config', data: config, view, names: [config.name] });
  }
}
