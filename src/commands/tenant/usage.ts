import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { durationFlag, timeBefore } from '../../cli/input/flags.ts';
import { billReport } from '../../cli/tenants/bill-report.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

const DAY_MS = 86_400_000;

export default class TenantUsage extends AdminCommand {
  static override summary = 'Show tenant usage: operations, CPU, memory and traffic.';
  static override description =
    'Usage is recorded per UTC day and kept for three months. Memory excludes replicas.';
  static override examples = [
    '<%= config.bin %> tenant usage',
    '<%= config.bin %> tenant usage --since 30d -o csv > bill.csv',
    '<%= config.bin %> tenant usage shop --since 7d --daily',
  ];
  static override args = { name: optionalArgument('Name of the tenant. Default: all tenants.') };
  static override flags = {
    since: durationFlag({ min: 0, max: 93 * DAY_MS })({
      summary: 'How far back to report.',
      default: 30 * DAY_MS,
    }),
    daily: Flags.boolean({ summary: 'Show each day separately.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantUsage);
    const tenant = args.name === undefined ? {} : { tenant: args.name };
    const { days } = await this.ask(flags, 'tenant.usage', {
      ...tenant,
      sinceMs: timeBefore(flags.since),
    });
    await this.print(billReport(days, flags.daily));
  }
}
