import { Flags } from '@oclif/core';
import type { HotKeyView } from '../meta/admin/index.ts';
import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { roughSize } from '../cli/admin/admin-views.ts';
import { silenceOf } from '../cli/diagnostics/load-picture.ts';
import { LiveRegion } from '../cli/dev/live-region.ts';
import { countFlag, durationFlag } from '../cli/input/flags.ts';
import { table, type Report } from '../cli/output/output.ts';
import { repeatedly } from '../cli/output/repeatedly.ts';

type Given = Readonly<Record<string, unknown>> & {
  readonly tenant?: string | undefined;
  readonly minute: boolean;
  readonly limit: number;
};

export default class HotKeys extends AdminCommand {
  static override summary = 'Show the hot keys.';
  static override description =
    'Each node reports the last 5 seconds. Unprintable characters and invalid UTF-8 in keys are ' +
    String.raw`escaped like \x1b; a key that ends with … is longer than 256 bytes. ` +
    '--watch refreshes the list until Ctrl-C.';
  static override examples = [
    '<%= config.bin %> hotkeys',
    '<%= config.bin %> hotkeys --watch',
    '<%= config.bin %> hotkeys --tenant shop --limit 3 --json',
  ];
  static override flags = {
    minute: Flags.boolean({ summary: 'Report the last minute instead of the last 5 seconds.' }),
    watch: Flags.boolean({ char: 'w', summary: 'Refresh until Ctrl-C.' }),
    tenant: Flags.string({ summary: 'Only keys of this tenant.', helpValue: '<name>' }),
    limit: countFlag({ min: 1, max: 10_000 })({ summary: 'Number of keys to show.', default: 10 }),
    interval: durationFlag({ min: 250, max: 3_600_000 })({
      summary: 'Refresh interval.',
      default: 2000,
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(HotKeys);
    const { interval, watch, json, output } = flags;
    if (!watch) {
      await this.print(await this.#report(flags));
    } else if (!json && (output === 'table' || output === 'wide') && process.stdout.isTTY) {
      await this.#draw(flags, interval, output === 'wide');
    } else {
      const next = async () => this.printNext(await this.#report(flags));
      await repeatedly(interval, next, ({ message }) => this.warn(`${message}; retrying`));
    }
  }

  async #report(flags: Given) {
    const answer = await this.#fetch(flags);
    for (const warning of silenceOf(answer)) this.warn(warning);
    return hotKeyReport(answer.hotKeys);
  }

  async #fetch(flags: Given) {
    const { tenant, limit, minute } = flags;
    const wanted = {
      limit,
      window: minute ? ('minute' as const) : ('recent' as const),
      ...(tenant === undefined ? {} : { tenant }),
    };
    return this.ask(flags, 'hotkey.list', wanted);
  }

  async #draw(flags: Given, interval: number, isWide: boolean) {
    let lines: readonly string[] = [];
    // Created after the first poll, so that an immediate error is printed on a clean terminal.
    let region: LiveRegion | undefined;
    const draw = async () => {
      const answer = await this.#fetch(flags);
      const { view } = hotKeyReport(answer.hotKeys);
      lines = [
        ...table(view.columns, view.rows, isWide).trimEnd().split('\n'),
        ...silenceOf(answer),
      ];
      region ??= new LiveRegion(process.stdout);
      region.draw(lines);
    };
    try {
      await repeatedly(interval, draw, ({ message }) => {
        region?.draw([...lines, `${message}; retrying`]);
      });
    } finally {
      region?.end();
    }
  }
}

function hotKeyReport(hotKeys: readonly HotKeyView[]) {
  const right = 'right' as const;
  return {
    kind: 'HotKeyList',
    data: hotKeys,
    view: {
      columns: [
        { title: 'ops/s', align: right },
        { title: 'traffic/s', align: right },
        { title: 'spread' },
        { title: 'node' },
        { title: 'shard', align: right, wide: true },
        { title: 'tenant' },
        { title: 'key' },
      ],
      rows: hotKeys.map((one) => [
        ...[one.opsPerSecond, roughSize(one.bytesPerSecond), one.isSpread ? 'yes' : 'no'],
        ...[one.node, one.shard, one.tenant, one.isCut ? `${one.key}…` : one.key],
      ]),
    },
    names: hotKeys.map(({ key }) => key),
  } satisfies Report;
}
