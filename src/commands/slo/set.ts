import { asRevision } from '../../model/ids.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { objectiveFlags, objectivesAfter } from '../../cli/tenants/objective-flags.ts';
import { objectiveReport } from '../../cli/tenants/objective-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class SloSet extends AdminCommand {
  static override summary = 'Set objectives of a tenant. The value none removes one.';
  static override description =
    'Omitted objectives are unchanged. Error budgets carry over, unless --within changes.';
  static override examples = [
    '<%= config.bin %> slo set shop --availability 99.9%',
    '<%= config.bin %> slo set shop --latency 99% --within 5ms --hit-rate 90% --period 7d',
    '<%= config.bin %> slo set shop --hit-rate none',
  ];
  static override args = { tenant: textArgument('Name of the tenant.') };
  static override flags = { ...objectiveFlags, 'if-revision': revisionFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SloSet);
    const { tenant } = args;
    const { objectives: all } = await this.ask(flags, 'objective.list', {});
    const before = all.filter((objective) => objective.tenant === tenant);
    const objectives = objectivesAfter(before, flags);
    // The revision keeps this from overwriting a concurrent change.
    const ifRevision = before.at(0)?.revision ?? asRevision(0);
    const guard = { ifRevision, ...guardOf(flags) };
    if (objectives.length === 0) {
      await this.ask(flags, 'objective.delete', { tenant, ...guard });
      await this.print(objectiveReport([]));
      return;
    }
    const done = await this.ask(flags, 'objective.set', { tenant, objectives, ...guard });
    await this.print(objectiveReport(done.objectives));
  }
}
