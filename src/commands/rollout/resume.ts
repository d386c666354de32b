import { RolloutCommand } from '../../cli/admin/rollout-command.ts';

export default class RolloutResume extends RolloutCommand {
  static override summary = 'Resume a paused rollout.';
  static override examples = ['<%= config.bin %> rollout resume limits'];
  protected override readonly operation = 'rollout.resume';
}
