import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { contextReport } from '../../cli/admin/context-report.ts';
import { noContext, readContexts, writeContexts } from '../../cli/admin/contexts.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ContextUse extends BaseCommand {
  static override summary = 'Set the current context.';
  static override examples = ['<%= config.bin %> context use prod'];
  static override args = { name: textArgument('Name of the context.') };
  static override flags = outputFlags;

  async run(): Promise<void> {
    const { args } = await this.parse(ContextUse);
    const { contexts } = readContexts();
    if (!Object.hasOwn(contexts, args.name)) throw noContext(args.name, contexts);
    const after = { current: args.name, contexts };
    writeContexts(after);
    await this.print(contextReport(after));
  }
}
