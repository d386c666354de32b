import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { contextReport } from '../../cli/admin/context-report.ts';
import { noContext, readContexts, writeContexts } from '../../cli/admin/contexts.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ContextRemove extends BaseCommand {
  static override summary = 'Remove a context. The cluster is not changed.';
  static override examples = ['<%= config.bin %> context remove prod'];
  static override args = { name: textArgument('Name of the context.') };
  static override flags = outputFlags;

  async run(): Promise<void> {
    const { args } = await this.parse(ContextRemove);
    const before = readContexts();
    if (!Object.hasOwn(before.contexts, args.name)) throw noContext(args.name, before.contexts);
    const { [args.name]: _removed, ...contexts } = before.contexts;
    const current = before.current === args.name ? undefined : before.current;
    const after = { current, contexts };
    writeContexts(after);
    await this.print(contextReport(after));
  }
}
