import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { targetOf } from '../../cli/admin/cluster-target.ts';
import { durationFlag } from '../../cli/input/flags.ts';

export default class SimCapture extends AdminCommand {
  static override summary = 'Print a scenario of a live cluster, for sim drill and sim run.';
  static override description =
    "The scenario has the cluster's nodes, proxies and meta peers with their zones and machines, and each tenant's rate " +
    '(including rejected calls), read share, value sizes, TTL and key skew. It contains no key, value or secret, and a viewer ' +
    'token is enough. A large cluster is scaled down; the section `captured` says by how much, ' +
    'and what was assumed. See docs/drills.md.';
  static override examples = [
    '<%= config.bin %> sim capture --for 60s > production.yaml',
    '<%= config.bin %> sim capture --context staging --tenant shop --tenant search',
  ];
  static override flags = {
    for: durationFlag({ min: 1000, max: 3_600_000 })({
      summary: 'Time to measure for.',
      default: 30_000,
    }),
    tenant: Flags.string({
      summary: 'Tenant to include. Default: the 8 busiest.',
      helpValue: '<name>',
      multiple: true,
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SimCapture);
    const { capture } = await import('../../cli/sim/capture.ts');
    const { raw, text, warnings } = await capture(
      { ask: async (name, input) => this.ask(flags, name, input), target: targetOf(flags) },
      flags.for,
      flags.tenant ?? [],
      (message) => this.warn(message),
    );
    for (const warning of warnings) this.warn(warning);
    await this.print({ kind: 'Scenario', data: raw, view: text.trimEnd(), names: [] });
  }
}
