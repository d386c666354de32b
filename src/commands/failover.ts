import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { moveReport } from '../cli/admin/admin-views.ts';
import { shardArgument } from '../cli/input/arguments.ts';
import { failWhereAborted, untilOver, waitFlag } from '../cli/admin/wait-for-moves.ts';

export default class Failover extends AdminCommand {
  static override summary = 'Switch the primary of a shard without losing data.';
  static override examples = [
    '<%= config.bin %> failover 7',
    '<%= config.bin %> failover 7 --to n2 --wait',
  ];
  static override args = {
    shard: shardArgument({ description: 'Shard number.', required: true }),
  };
  static override flags = {
    to: Flags.string({
      summary: 'Name of the new primary. Default: the most up-to-date replica.',
    }),
    wait: waitFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Failover);
    const to = flags.to === undefined ? {} : { to: flags.to };
    const { moves } = await this.ask(flags, 'shard.failover', { shard: args.shard, ...to });
    const ended = flags.wait ? await untilOver(moves, () => this.#moves(flags)) : moves;
    await this.print(moveReport(ended));
    failWhereAborted(ended);
  }

  async #moves(flags: Readonly<Record<string, unknown>>) {
    return (await this.ask(flags, 'move.list', { all: true })).moves;
  }
}
