import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { shardReport } from '../../cli/admin/admin-views.ts';

export default class ShardList extends AdminCommand {
  static override summary = 'List the shards: slots, primaries and replicas.';
  static override examples = [
    '<%= config.bin %> shard list',
    '<%= config.bin %> shard list -o wide',
  ];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(ShardList);
    const { shards } = await this.ask(flags, 'shard.list', {});
    await this.print(shardReport(shards));
  }
}
