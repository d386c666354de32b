import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { contextReport } from '../../cli/admin/context-report.ts';
import { readContexts } from '../../cli/admin/contexts.ts';

export default class ContextList extends BaseCommand {
  static override summary = 'List the contexts.';
  static override examples = ['<%= config.bin %> context list'];
  static override flags = outputFlags;

  async run(): Promise<void> {
    await this.parse(ContextList);
    await this.print(contextReport(readContexts()));
  }
}
