import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { callFlags, noKey, readCallSettings, withCache } from '../../cli/data/data-client.ts';
import { flagsOf } from '../../cli/input/settings.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class KvDel extends BaseCommand {
  static override summary = 'Delete a key.';
  static override description = 'Exits with 3 if the key does not exist.';
  static override examples = ['<%= config.bin %> kv del greeting'];
  static override args = { key: textArgument('Key, in UTF-8.') };
  static override flags = { ...flagsOf(callFlags), ...outputFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(KvDel);
    const { key } = args;
    const wasThere = await withCache(readCallSettings(flags), (cache) => cache.delete(key));
    if (!wasThere) throw noKey(key);
    await this.print({ kind: 'KvDeleted', data: { key }, view: 'deleted', names: [key] });
  }
}
