import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { moveReport } from '../../cli/admin/admin-views.ts';
import { moveArgument } from '../../cli/input/arguments.ts';

export default class MoveResume extends AdminCommand {
  static override summary = 'Resume a paused move.';
  static override examples = ['<%= config.bin %> move resume 12'];
  static override args = {
    move: moveArgument({ description: 'Move number.', required: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MoveResume);
    const { moves } = await this.ask(flags, 'move.resume', { move: args.move });
    await this.print(moveReport(moves));
  }
}
