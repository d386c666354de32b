import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { moveReport } from '../../cli/admin/admin-views.ts';
import { moveArgument } from '../../cli/input/arguments.ts';

export default class MovePause extends AdminCommand {
  static override summary = 'Pause a move.';
  static override examples = ['<%= config.bin %> move pause 12'];
  static override args = {
    move: moveArgument({ description: 'Move number.', required: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MovePause);
    const { moves } = await this.ask(flags, 'move.pause', { move: args.move });
    await this.print(moveReport(moves));
  }
}
