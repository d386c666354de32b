import { AdminCommand, adminFlags } from '../../../cli/admin/admin-command.ts';
import { guardrailReport } from '../../../cli/tenants/guardrail-report.ts';
import { optionalArgument } from '../../../cli/input/arguments.ts';

export default class TenantGuardrailList extends AdminCommand {
  static override summary = 'List guardrails and their violations.';
  static override examples = [
    '<%= config.bin %> tenant guardrail list',
    '<%= config.bin %> tenant guardrail list shop --json',
  ];
  static override args = { tenant: optionalArgument('Name of the tenant. Default: all tenants.') };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantGuardrailList);
    const { tenant } = args;
    const input = tenant === undefined ? {} : { tenant };
    const { guardrails } = await this.ask(flags, 'guardrail.list', input);
    await this.print(guardrailReport(guardrails));
  }
}
