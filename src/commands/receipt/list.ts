import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { receiptReport } from '../../cli/admin/admin-views.ts';
import { durationFlag, limitOfList, shardFlag, timeBefore } from '../../cli/input/flags.ts';

export default class ReceiptList extends AdminCommand {
  static override summary = 'List the writes that failovers may have lost, newest first.';
  static override examples = [
    '<%= config.bin %> receipt list',
    '<%= config.bin %> receipt list --shard 7 --since 1h',
  ];
  static override flags = {
    shard: shardFlag({ summary: 'Only receipts of this shard.' }),
    since: durationFlag({ min: 1 })({ summary: 'Only entries newer than this duration.' }),
    limit: limitOfList,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ReceiptList);
    const { shard, since, limit } = flags;
    const { receipts } = await this.ask(flags, 'receipt.list', {
      limit,
      ...(shard === undefined ? {} : { shard }),
      ...(since === undefined ? {} : { sinceMs: timeBefore(since) }),
    });
    await this.print(receiptReport(receipts));
  }
}
