import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import {
  configWrittenReport,
  messageFlag,
  readSettingsFile,
  rolloutFlags,
  rolloutTermsOf,
} from '../../cli/admin/config-input.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigApply extends AdminCommand {
  static override summary = 'Replace the settings of a config document with a YAML file.';
  static override description =
    'Creates the document if it does not exist, and starts a rollout. Settings that are not ' +
    'in the file revert to the values the nodes were started with. An empty file is rejected: ' +
    'use {} for no settings.';
  static override examples = [
    '<%= config.bin %> config get limits > limits.yaml',
    '<%= config.bin %> config apply limits -f limits.yaml',
  ];
  static override args = { name: textArgument('Name of the document.') };
  static override flags = {
    file: Flags.string({
      char: 'f',
      summary: 'YAML file of settings, or - for standard input.',
      required: true,
    }),
    message: messageFlag,
    ...rolloutFlags,
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigApply);
    const values = await readSettingsFile(flags.file);
    const comment = flags.message === undefined ? {} : { message: flags.message };
    const terms = rolloutTermsOf(flags);
    const input = { name: args.name, values, ...comment, ...terms, ...guardOf(flags) };
    const done = await this.ask(flags, 'config.apply', input);
    await this.print(configWrittenReport(done));
  }
}
