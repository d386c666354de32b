import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { adviceReport } from '../../cli/tenants/curve-report.ts';

export default class TenantAdvice extends AdminCommand {
  static override summary = 'Show which tenants could release memory, and which need more.';
  static override description =
    "Nodes continuously estimate each tenant's hit rate for other memory sizes and eviction policies.";
  static override examples = ['<%= config.bin %> tenant advice'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(TenantAdvice);
    const { advice, unknown } = await this.ask(flags, 'tenant.advice', {});
    await this.print(adviceReport(advice, unknown));
  }
}
