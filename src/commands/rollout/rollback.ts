import { RolloutCommand } from '../../cli/admin/rollout-command.ts';

export default class RolloutRollback extends RolloutCommand {
  static override summary = 'Roll back to the previous version on all nodes at once.';
  static override examples = ['<%= config.bin %> rollout rollback limits'];
  protected override readonly operation = 'rollout.rollback';
}
