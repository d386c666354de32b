import { buffer } from 'node:stream/consumers';
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import type { SetOptions } from '../../sdk/index.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { callFlags, noKey, readCallSettings, withCache } from '../../cli/data/data-client.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { flagsOf } from '../../cli/input/settings.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class KvSet extends BaseCommand {
  static override summary = 'Set a key to a value.';
  static override description =
    'Exits with 6 if the key exists with --nx, and with 3 if it does not exist with --xx.';
  static override examples = [
    '<%= config.bin %> kv set greeting hello',
    '<%= config.bin %> kv set session:42 active --ttl 10m',
    '<%= config.bin %> kv set photo - < photo.jpg',
    '<%= config.bin %> kv set lock me --nx --ttl 30s',
  ];
  static override args = {
    key: textArgument('Key, in UTF-8.'),
    value: textArgument('Value, in UTF-8, or - to read raw bytes from standard input.'),
  };
  static override flags = {
    ttl: durationFlag({ min: 1 })({ summary: 'TTL of the key. Default: no expiry.' }),
    nx: Flags.boolean({ summary: 'Only if the key does not exist.', exclusive: ['xx'] }),
    xx: Flags.boolean({ summary: 'Only if the key exists.' }),
    ...flagsOf(callFlags),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(KvSet);
    const { key } = args;
    const settings = readCallSettings(flags);
    const value = args.value === '-' ? await buffer(process.stdin) : Buffer.from(args.value);
    const options: SetOptions = {
      ...(flags.ttl === undefined ? {} : { ttl: flags.ttl }),
      ...(flags.nx ? { onlyIf: 'absent' } : flags.xx ? { onlyIf: 'present' } : {}),
    };
    const isStored = await withCache(settings, (cache) => cache.set(key, value, options));
    if (!isStored && flags.xx) throw noKey(key);
    if (!isStored) throw new CachectlError('ERR_CACHECTL_CONFLICT', `key '${key}' already exists`);
    await this.print({
      kind: 'KvStored',
      data: { key, bytes: value.length, ttlMs: flags.ttl ?? null },
      view: 'stored',
      names: [key],
    });
  }
}
