import { Args, Flags } from '@oclif/core';
import { CachectlError } from '../cluster/errors.ts';
import { RdbFileWriter } from '../rdb/index.ts';
import { copyToFile, Server } from '../transfer/index.ts';
import { confirmOrRefuse } from './frame/input/confirm.ts';
import { cacheEndpoint, isUrl, redisEndpoint } from './frame/transfer/endpoints.ts';
import { checkOutput, writeAtomically } from './frame/transfer/files.ts';
import { TransferCommand, transferFlags } from './frame/transfer/transfer-command.ts';
import { copyReport } from './frame/transfer/transfer-report.ts';

export default class Export extends TransferCommand {
  static override summary = 'Copy keys to an RDB file or a Redis server.';
  static override description =
    'Keeps databases, TTLs and function libraries. Each key is consistent, but the copy is not a point-in-time snapshot. Asks before it overwrites a file or writes to a server that has keys. The Redis password is read from the URL or from CACHECTL_REDIS_PASSWORD. Exits with 5 if anything was skipped, or if --verify finds a difference.';
  static override examples = [
    '<%= config.bin %> export dump.rdb',
    '<%= config.bin %> export shop.rdb --tenant shop --format valkey-9',
    '<%= config.bin %> export redis://old:6379 --live',
    '<%= config.bin %> export redis://old:6379 --verify',
  ];
  static override args = {
    target: Args.string({
      description:
        'RDB file, or redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE] of a server or of any node of a cluster. Use rediss:// for TLS.',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    format: Flags.option({
      summary:
        'Oldest server that loads the file. Default: redis-7.0, which Valkey loads too, but which cannot hold hashes with field TTLs.',
      options: ['redis-7.0', 'redis-7.4', 'valkey-9'] as const,
    })(),
    ...transferFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Export);
    const { target: name } = args;
    const { tally } = this;
    if (isUrl(name)) {
      if (flags.format !== undefined) {
        throw new CachectlError('ERR_CACHECTL_USAGE', '--format needs a file, not a URL');
      }
      const endpoint = await redisEndpoint('target', name, flags);
      const source = await this.openSource(await cacheEndpoint('source', flags), endpoint.database);
      const target = this.resources.use(await Server.connect(endpoint));
      await this.transfer('Export', source, target, flags);
      return;
    }
    if (flags.live || flags.verify || /^[^/]+:\d+$/.test(name)) {
      throw new CachectlError('ERR_CACHECTL_USAGE', 'expected a URL such as redis://HOST:6379', {
        hint: 'To compare a file with the cache, run: cachectl import FILE --verify',
      });
    }
    const exists = checkOutput(name);
    const source = await this.openSource(await cacheEndpoint('source', flags));
    if (exists) await confirmOrRefuse(`${name} exists. Overwrite it?`, flags);
    await this.watch('Read', source, (stop) =>
      writeAtomically(name, (write) =>
        copyToFile(source, new RdbFileWriter(flags.format ?? 'redis-7.0', write), tally, stop),
      ),
    );
    await this.finish(copyReport('Export', tally, this.elapsedMs));
  }
}
