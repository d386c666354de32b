import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { callFlags, noKey, readCallSettings, withCache } from '../../cli/data/data-client.ts';
import { flagsOf } from '../../cli/input/settings.ts';
import { writeOutput } from '../../cli/output/standard-output.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class KvGet extends BaseCommand {
  static override summary = 'Print the value of a key.';
  static override description =
    'Prints the raw bytes, followed by a newline on a terminal. In JSON and YAML, binary ' +
    'values are base64-encoded. Exits with 3 if the key does not exist.';
  static override examples = [
    '<%= config.bin %> kv get greeting',
    '<%= config.bin %> kv get photo > photo.jpg',
    '<%= config.bin %> kv get greeting --json',
  ];
  static override args = { key: textArgument('Key, in UTF-8.') };
  static override flags = { ...flagsOf(callFlags), ...outputFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(KvGet);
    const { key } = args;
    const value = await withCache(readCallSettings(flags), (cache) => cache.get(key));
    if (value === undefined) throw noKey(key);
    const asBytes = !flags.json && (flags.output === 'table' || flags.output === 'wide');
    if (asBytes) {
      await writeOutput(value);
      if (process.stdout.isTTY) await writeOutput('\n');
      return;
    }
    const text = textOf(value);
    await this.print({
      kind: 'KvValue',
      data: {
        key,
        value: text ?? Buffer.from(value).toString('base64'),
        encoding: text === undefined ? 'base64' : 'utf8',
        bytes: value.length,
      },
      view: '',
      names: [key],
    });
  }
}

/** Undefined if the bytes are not UTF-8. */
function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
