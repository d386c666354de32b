import { formatDuration } from '../../model/quantities.ts';
import { LEASE_RANGE_MS } from '../../model/timing.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { durationArgument } from '../../cli/input/arguments.ts';

export default class MetaSetLease extends AdminCommand {
  static override summary = "Set the length of the nodes' leases.";
  static override description =
    'A longer lease keeps nodes serving on shared or overloaded machines, and delays every ' +
    'failover by about as much. It takes effect without a restart. `cachectl status` shows it.';
  static override examples = ['<%= config.bin %> meta set-lease 3s'];
  static override args = {
    duration: durationArgument(LEASE_RANGE_MS)({
      description: 'From 1s, the default, to 5s.',
      required: true,
    }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaSetLease);
    const done = await this.ask(flags, 'meta.set-lease', { leaseMs: args.duration });
    const length = formatDuration(done.leaseMs);
    const view = `The lease is now ${length}.`;
    await this.print({ kind: 'LeaseSet', data: done, view, names: [length] });
  }
}
