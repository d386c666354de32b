import { Args, Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from './admin-command.ts';
import { rolloutReport } from './admin-views.ts';
import { guardOf, revisionFlag } from './guard.ts';

/** The base of `rollout pause`, `rollout resume` and `rollout rollback`. */
export abstract class RolloutCommand extends AdminCommand {
  static override args = {
    document: Args.string({
      description: 'Name of the document.',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    tenant: Flags.boolean({
      summary: 'Treat the name as a tenant whose settings are being rolled out.',
    }),
    'if-revision': revisionFlag,
    ...adminFlags,
  };
  protected abstract readonly operation: 'rollout.pause' | 'rollout.resume' | 'rollout.rollback';

  async run(): Promise<void> {
    const { args, flags } = await this.parse(RolloutCommand);
    const which = flags.tenant ? { isTenant: true } : {};
    const input = { document: args.document, ...which, ...guardOf(flags) };
    const { rollout } = await this.ask(flags, this.operation, input);
    await this.print(rolloutReport([rollout]));
  }
}
