import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { callFlags, readCallSettings, withCache } from '../../cli/data/data-client.ts';
import { countFlag } from '../../cli/input/flags.ts';
import { flagsOf } from '../../cli/input/settings.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class KvIncr extends BaseCommand {
  static override summary = 'Increment the integer in a key, and print the result.';
  static override description = 'A missing key counts as 0. It is created without expiry.';
  static override examples = [
    '<%= config.bin %> kv incr visits',
    '<%= config.bin %> kv incr stock --by=-3',
  ];
  static override args = { key: textArgument('Key, in UTF-8.') };
  static override flags = {
    by: countFlag({ min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER })({
      summary: 'Number to add. --by=-1 subtracts one.',
      default: 1,
    }),
    ...flagsOf(callFlags),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(KvIncr);
    const { key } = args;
    const { by } = flags;
    const value = await withCache(readCallSettings(flags), (cache) => cache.incr(key, { by }));
    await this.print({ kind: 'KvCounter', data: { key, value }, view: `${value}`, names: [key] });
  }
}
