import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { objectiveReport } from '../cli/tenants/objective-report.ts';

export default class Slo extends AdminCommand {
  static override summary =
    "Show tenants' service level objectives (SLOs) and remaining error budgets.";
  static override description =
    'A burn rate of 1 spends the budget in exactly its period; a rate of 10 spends it in a tenth of that.';
  static override examples = ['<%= config.bin %> slo', '<%= config.bin %> slo --json'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(Slo);
    const { objectives } = await this.ask(flags, 'objective.list', {});
    await this.print(objectiveReport(objectives));
  }
}
