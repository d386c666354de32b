import { Flags } from '@oclif/core';
import { few } from '../model/few.ts';
import type { SlowCommandView } from '../meta/admin/index.ts';
import { roughLatency } from '../meta/admin/format.ts';
import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { when } from '../cli/admin/admin-views.ts';
import { limitOfList } from '../cli/input/flags.ts';
import type { Report } from '../cli/output/output.ts';

export default class SlowLog extends AdminCommand {
  static override summary = 'Show recent slow commands from all nodes.';
  static override description =
    'Each node reports its last 20 entries within a few seconds, with the first key and without values. ' +
    String.raw`Unprintable characters and invalid UTF-8 in keys are escaped like \x1b; a key that ends ` +
    'with … is longer than 64 bytes. The setting slowlog-threshold defines what is slow. For client ' +
    'addresses and arguments, run SLOWLOG GET on the node.';
  static override examples = [
    '<%= config.bin %> slowlog',
    '<%= config.bin %> slowlog --node n1 --tenant shop',
    '<%= config.bin %> slowlog -o json',
  ];
  static override flags = {
    node: Flags.string({ summary: 'Only this node, by name or id.', helpValue: '<name>' }),
    tenant: Flags.string({ summary: 'Only commands of this tenant.', helpValue: '<name>' }),
    limit: limitOfList,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SlowLog);
    const { node, tenant, limit } = flags;
    const { slowCommands, silentNodes } = await this.ask(flags, 'slowlog.list', {
      limit,
      ...(node === undefined ? {} : { node }),
      ...(tenant === undefined ? {} : { tenant }),
    });
    if (silentNodes.length > 0) {
      const why = 'down, just started, or running an older release';
      this.warn(`no slow log from ${few(silentNodes)}: ${why}`);
    }
    await this.print(slowLogReport(slowCommands));
  }
}

function slowLogReport(slowCommands: readonly SlowCommandView[]): Report {
  return {
    kind: 'SlowCommandList',
    data: slowCommands,
    view: {
      columns: [
        { title: 'when' },
        { title: 'took', align: 'right' },
        { title: 'node' },
        { title: 'tenant' },
        { title: 'command' },
        { title: 'key' },
      ],
      rows: slowCommands.map(({ atMs, durationUs, node, tenant, command, key, isCut }) => [
        ...[when(atMs), roughLatency(durationUs), node, tenant, command.replace('|', ' ')],
        isCut ? `${key}…` : (key ?? undefined),
      ]),
    },
    names: slowCommands.map(({ command }) => command),
  };
}
