import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { copiesReport } from '../../cli/admin/admin-views.ts';
import { shardArgument } from '../../cli/input/arguments.ts';

export default class ShardShow extends AdminCommand {
  static override summary = 'Show a shard with its primary and replicas.';
  static override examples = ['<%= config.bin %> shard show 7'];
  static override args = {
    shard: shardArgument({ description: 'Shard number.', required: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ShardShow);
    const shown = await this.ask(flags, 'shard.show', { shard: args.shard });
    await this.print(copiesReport(shown.shard, shown));
  }
}
