import { Args, Flags } from '@oclif/core';
import { CachectlError } from '../cluster/errors.ts';
import { clientRuntime } from '../runtime/node/client.ts';
import { processor } from '../runtime/node/clock.ts';
import { crypto } from '../runtime/node/crypto.ts';
import { createDisk } from '../runtime/node/disk.ts';
import { idleTimers } from '../runtime/node/idle-timers.ts';
import { openFiles, Server, type LocalRuntime, type Source } from '../transfer/index.ts';
import { withProgress } from './frame/output/progress.ts';
import { cacheEndpoint, isUrl, redisEndpoint } from './frame/transfer/endpoints.ts';
import { openInput } from './frame/transfer/files.ts';
import { TransferCommand, transferFlags } from './frame/transfer/transfer-command.ts';
import { checkReport } from './frame/transfer/transfer-report.ts';

const runtime: LocalRuntime = {
  ...clientRuntime,
  timers: idleTimers,
  disk: createDisk('.'),
  crypto,
  processor,
};

export default class Import extends TransferCommand {
  static override summary = 'Copy keys from a Redis server, an RDB file or an AOF.';
  static override description =
    'Keeps databases, TTLs and function libraries, and never writes to the source. Asks before it writes to a target that has keys. The Redis password is read from the URL or from CACHECTL_REDIS_PASSWORD. Exits with 5 if anything was skipped, if --verify finds a difference, or if --check finds an obstacle.';
  static override examples = [
    '<%= config.bin %> import redis://old:6379 --check',
    '<%= config.bin %> import dump.rdb',
    '<%= config.bin %> import /var/lib/redis/appendonlydir --address 10.0.0.7:7400',
    '<%= config.bin %> import rediss://reader@old:6380 --live --tenant shop',
    '<%= config.bin %> import redis://old:6379 --verify',
  ];
  static override args = {
    source: Args.string({
      description:
        'RDB file, AOF or AOF directory, or redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE] of a server or of any node of a cluster. Use rediss:// for TLS.',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    check: Flags.boolean({
      summary: 'Report whether the source can move and what it needs, instead of copying.',
      exclusive: ['live', 'verify'],
    }),
    ...transferFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    const { tally } = this;
    if (flags.live && !isUrl(args.source)) {
      throw new CachectlError('ERR_CACHECTL_USAGE', '--live needs a URL, not a file');
    }
    const open = await this.#prepare(args.source, flags);
    if (flags.check) {
      const { checkSource } = await import('../transfer/check/index.ts');
      const source = await open();
      const result = await this.watch('Read', source, (stop) =>
        checkSource(runtime, source, tally, stop),
      );
      await this.finish(checkReport(result, tally), result.canMove);
      return;
    }
    const target = this.resources.use(await Server.connect(await cacheEndpoint('target', flags)));
    await this.transfer('Import', await open(), target, flags);
  }

  /** Validates the name. Reading a file takes long, so that waits until the target has answered. */
  async #prepare(name: string, flags: Record<string, unknown>): Promise<() => Promise<Source>> {
    if (isUrl(name)) {
      const endpoint = await redisEndpoint('source', name, flags);
      return () => this.openSource(endpoint, endpoint.database);
    }
    const files = openInput(name, this.resources);
    return () =>
      withProgress(`Reading ${name}`, () => openFiles(runtime, files, this.tally, this.resources));
  }
}
