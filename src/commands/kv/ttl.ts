import { formatDuration } from '../../model/quantities.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { callFlags, noKey, readCallSettings, withCache } from '../../cli/data/data-client.ts';
import { flagsOf } from '../../cli/input/settings.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class KvTtl extends BaseCommand {
  static override summary = 'Print the time until a key expires.';
  static override description =
    "Prints a duration such as 599s or 1250ms, or 'never' (null in JSON) for a key that does " +
    'not expire. Exits with 3 if the key does not exist.';
  static override examples = ['<%= config.bin %> kv ttl session:42'];
  static override args = { key: textArgument('Key, in UTF-8.') };
  static override flags = { ...flagsOf(callFlags), ...outputFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(KvTtl);
    const { key } = args;
    const ttlMs = await withCache(readCallSettings(flags), (cache) => cache.ttl(key));
    if (ttlMs === undefined) throw noKey(key);
    await this.print({
      kind: 'KvTtl',
      data: { key, ttlMs: ttlMs === Infinity ? null : ttlMs },
      view: ttlMs === Infinity ? 'never' : formatDuration(rounded(ttlMs)),
      names: [key],
    });
  }
}

/** Rounds a long TTL down to whole seconds. */
function rounded(ttlMs: number): number {
  return ttlMs < 10_000 ? ttlMs : Math.floor(ttlMs / 1000) * 1000;
}
