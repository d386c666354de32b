import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { plural } from '../../model/few.ts';
import type { SplitPlan } from '../../meta/admin/index.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { roughSize } from '../../cli/admin/admin-views.ts';
import { shardArgument } from '../../cli/input/arguments.ts';
import { canPrompt, confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import type { Report } from '../../cli/output/output.ts';

export default class ShardSplit extends AdminCommand {
  static override summary = 'Split shards into halves while they serve.';
  static override description =
    'Both halves stay on the same nodes, and no data is copied. Run rebalance afterwards to ' +
    'move them. Shards cannot be merged again, so on a terminal --all asks for confirmation.';
  static override examples = [
    '<%= config.bin %> shard split 7',
    '<%= config.bin %> shard split --all --dry-run',
  ];
  static override args = {
    shard: shardArgument({ description: 'Shard number.' }),
  };
  static override flags = {
    all: Flags.boolean({ summary: 'Split every shard, which doubles their number.' }),
    'dry-run': Flags.boolean({ summary: 'Only show the resulting shards.' }),
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ShardSplit);
    if (flags.all ? args.shard !== undefined : args.shard === undefined) {
      throw new CachectlError('ERR_CACHECTL_USAGE', 'give either a shard number or --all');
    }
    const selection = args.shard === undefined ? { all: true } : { shard: args.shard };
    const plan = await this.ask(flags, 'shard.plan-split', selection);
    const { shardsBefore, shardsAfter } = plan;
    if (flags['dry-run']) {
      await this.print(splitReport(plan));
      this.say(`Nothing was changed. The cluster would have ${shardsAfter} shards.`);
      return;
    }
    // Scripts of earlier releases pass no --yes, so only a terminal is asked.
    if (flags.all && canPrompt()) {
      const question = `Split ${plural(shardsBefore, 'shard')} into ${shardsAfter}? This cannot be undone.`;
      await confirmOrRefuse(question, flags);
    }
    const done = await this.ask(flags, 'shard.split', { ...selection, ifShards: shardsBefore });
    await this.print(splitReport(done));
    this.say(`The cluster now has ${shardsAfter} shards. To move them: cachectl rebalance`);
  }
}

function splitReport(plan: SplitPlan): Report {
  return {
    kind: 'ShardSplit',
    data: plan,
    view: {
      columns: [
        { title: 'shard', align: 'right' },
        { title: 'keeps slots' },
        { title: 'new shard', align: 'right' },
        { title: 'gets slots' },
        { title: 'primary' },
        { title: 'bytes', align: 'right' },
      ],
      rows: plan.splits.map(({ parts, primaryName, bytes }) => [
        ...parts.flatMap(({ id, slotFirst, slotLast }) => [id, `${slotFirst}-${slotLast}`]),
        primaryName ?? undefined,
        bytes === null ? undefined : roughSize(bytes),
      ]),
    },
    names: plan.splits.flatMap(({ parts }) => parts.map(({ id }) => String(id))),
  };
}
