import { Args, Flags } from '@oclif/core';
import { LIVE_SETTINGS } from '../../model/live-settings.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import {
  configWrittenReport,
  messageFlag,
  nothingToSet,
  parseSettings,
  rolloutFlags,
  rolloutTermsOf,
} from '../../cli/admin/config-input.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigSet extends AdminCommand {
  static override summary = 'Change settings of running nodes, in waves.';
  static override description =
    'Updates or creates a config document, and starts a rollout. These settings can be ' +
    `changed: ${Object.keys(LIVE_SETTINGS).join(', ')}.`;
  static override examples = [
    '<%= config.bin %> config set limits max-value-size=2mb',
    '<%= config.bin %> config set limits max-value-size=2mb -m "larger images"',
    '<%= config.bin %> config set limits max-value-size=2mb --gates errors,p99 --bake 10m',
    '<%= config.bin %> config set limits --unset idle-timeout',
  ];
  static override args = {
    name: textArgument('Name of the document.'),
    settings: Args.string({
      description: 'Settings, as NAME=VALUE.',
      ignoreStdin: true,
      multiple: true,
    }),
  };
  static override flags = {
    unset: Flags.string({ summary: 'Setting to remove from the document.', multiple: true }),
    message: messageFlag,
    ...rolloutFlags,
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigSet);
    const settings = args.settings ?? [];
    const { unset = [], message } = flags;
    if (settings.length === 0 && unset.length === 0) throw nothingToSet();
    const comment = message === undefined ? {} : { message };
    const input = {
      name: args.name,
      set: parseSettings(settings),
      unset,
      ...comment,
      ...rolloutTermsOf(flags),
      ...guardOf(flags),
    };
    const done = await this.ask(flags, 'config.set', input);
    await this.print(configWrittenReport(done));
  }
}
