import { Flags } from '@oclif/core';
import { duration } from '../../model/setting-kinds.ts';
import { FAILOVER_WAIT_RANGE_MS } from '../../model/timing.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { failoverText } from '../../cli/admin/failover-text.ts';
import { badValue } from '../../cli/input/kinds.ts';

const waitFlag = Flags.custom<number | 'forever'>({
  helpValue: '<duration>|forever',
  parse: (text) => {
    const value =
      text.toLowerCase() === 'forever' ? 'forever' : duration(FAILOVER_WAIT_RANGE_MS).parse(text);
    if (value === undefined)
      throw badValue(
        '--wait',
        text,
        "a duration from 10s to 7d, such as '90s' or '5m', or forever",
      );
    return Promise.resolve(value);
  },
});

export default class MetaSetFailover extends AdminCommand {
  static override summary = 'Set how long a failover waits, and whether shards fail back.';
  static override description =
    'A shard waits if it has no reachable copy, or if only unreachable nodes may have writes that ' +
    'were acknowledged with --ack replica or quorum. It serves no tenant meanwhile. A change also ' +
    'applies to shards that are already waiting. `cachectl status` shows both settings.';
  static override examples = [
    '<%= config.bin %> meta set-failover --wait 5m',
    '<%= config.bin %> meta set-failover --wait forever',
    '<%= config.bin %> meta set-failover --failback off',
  ];
  static override flags = {
    wait: waitFlag({
      summary: 'From 10s, the default, to 7d; or forever.',
      atLeastOne: ['wait', 'failback'],
    }),
    failback: Flags.string({
      summary:
        'Whether a node that returns or restarts gets its share of the shards back. Default: on.',
      options: ['on', 'off'],
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MetaSetFailover);
    const done = await this.ask(flags, 'meta.set-failover', {
      ...(flags.wait === undefined ? {} : { waitMs: flags.wait }),
      ...(flags.failback === undefined ? {} : { failback: flags.failback === 'on' }),
    });
    const text = failoverText(done);
    await this.print({
      kind: 'FailoverSet',
      data: done,
      view: `Failover: ${text}.`,
      names: [text],
    });
  }
}
