import { RolloutCommand } from '../../cli/admin/rollout-command.ts';

export default class RolloutPause extends RolloutCommand {
  static override summary = 'Pause a rollout after the current wave.';
  static override examples = ['<%= config.bin %> rollout pause limits'];
  protected override readonly operation = 'rollout.pause';
}
