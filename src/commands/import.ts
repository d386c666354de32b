import { Flags, type Interfaces } from '@oclif/core';
import { CachectlError } from '../model/errors.ts';
import { clientRuntime } from '../base/runtime/node/client.ts';
import { processor } from '../base/runtime/node/clock.ts';
import { crypto } from '../base/runtime/node/crypto.ts';
import { createDisk } from '../base/runtime/node/disk.ts';
import { idleTimers } from '../base/runtime/node/idle-timers.ts';
import {
  openFiles,
  type LocalRuntime,
  type NamedFile,
  type Selection,
  type Source,
  type Tally,
} from '../tools/transfer/index.ts';
import { withProgress } from '../cli/output/progress.ts';
import { isBackup, readBackup } from '../cli/transfer/backup-file.ts';
import { isUrl, redisEndpoint } from '../cli/transfer/endpoints.ts';
import { openInput } from '../cli/transfer/files.ts';
import { otherNamespaces, warnOfDatabases } from '../cli/transfer/notices.ts';
import { RecordFile } from '../cli/transfer/record-file.ts';
import { Plan } from '../cli/transfer/selection-flags.ts';
import { TenantAccess } from '../cli/transfer/tenant-access.ts';
import { TransferCommand, transferFlags, type Route } from '../cli/transfer/transfer-command.ts';
import { checkReport, sumOfKeys } from '../cli/transfer/transfer-report.ts';
import { textArgument } from '../cli/input/arguments.ts';

const runtime: LocalRuntime = {
  ...clientRuntime,
  timers: idleTimers,
  disk: createDisk('.'),
  crypto,
  processor,
};

type ImportFlags = Interfaces.InferredFlags<typeof Import.flags>;
type Opener = (tally: Tally, selection: Selection) => Promise<Source>;

const usage = (message: string): CachectlError => new CachectlError('ERR_CACHECTL_USAGE', message);

export default class Import extends TransferCommand {
  static override summary = 'Copy keys from a Redis server, an RDB file, an AOF or a backup.';
  static override description =
    'Keeps databases, TTLs and function libraries, and never writes to the source. Asks before it writes to a target that has keys. To split a shared server into tenants, use --match and --map-db. A backup of `export --all-namespaces` is restored with all its namespaces, and missing ones are created. The Redis password is read from the URL or from CACHECTL_REDIS_PASSWORD. Exits with 5 if anything was skipped or kept, if --verify finds a difference, or if --check finds an obstacle.';
  static override examples = [
    '<%= config.bin %> import redis://old:6379 --check',
    '<%= config.bin %> import dump.rdb',
    '<%= config.bin %> import /var/lib/redis/appendonlydir --address 10.0.0.7:7400',
    '<%= config.bin %> import rediss://reader@old:6380 --live --tenant shop',
    '<%= config.bin %> import redis://old:6379 --verify',
    "<%= config.bin %> import redis://old:6379 --match 'shop:*' --tenant shop",
    '<%= config.bin %> import redis://old:6379 --map-db 3=0 --map-db 4=sessions --tenant shop',
    '<%= config.bin %> import shop.tar --all-namespaces --tenant shop',
  ];
  static override args = {
    source: textArgument(
      'RDB file, AOF or AOF directory, backup of a tenant, or redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE] of a server, a Sentinel or any node of a cluster. Use rediss:// for TLS.',
    ),
  };
  static override flags = {
    check: Flags.boolean({
      summary: 'Report whether the source can move and what it needs, instead of copying.',
      exclusive: ['live', 'verify'],
    }),
    'all-namespaces': Flags.boolean({
      summary:
        'Restore all namespaces of a backup. This is the default for such a file, unless --tenant is TENANT/NAMESPACE.',
    }),
    ...transferFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    const { source: name } = args;
    if (flags.live && !isUrl(name)) throw usage('--live needs a URL, not a file');
    const endpoint = isUrl(name) ? await redisEndpoint('source', name, flags) : undefined;
    const plan = new Plan('import', flags, endpoint?.database);
    const files = endpoint === undefined ? openInput(name, this.resources) : [];
    if (files.length === 1 && isBackup(files[0])) return this.#restore(files[0], plan, flags);
    if (flags['all-namespaces']) {
      throw usage('--all-namespaces needs a file of `cachectl export --all-namespaces`');
    }
    const open: Opener = (tally, selection) =>
      endpoint === undefined
        ? this.#openFiles(files, tally, selection)
        : this.openSource(endpoint, tally, selection);
    if (flags.check) return this.#check(open, plan.whole);
    // Reading a file is slow, so connect to the target first.
    const tenant = await TenantAccess.open('target', flags);
    const selections = plan.byNamespace(tenant.current);
    tenant.require(selections.keys());
    const routes = [...selections].map(([namespace, selection]): Route => async () => {
      const tally = selections.size > 1 ? this.tallyOf(namespace) : this.tally;
      const source = await open(tally, selection);
      warnOfDatabases(source, [...selections.values()], flags, this.tally);
      return {
        tally,
        source,
        server: this.resources.use(await tenant.connect(namespace, selection)),
        file: new RecordFile(tenant.identityOf(namespace)),
      };
    });
    return this.transfer('Import', await this.prepare(routes, flags), flags);
  }

  async #check(open: Opener, selection: Selection): Promise<void> {
    const { tally } = this;
    const { checkSource } = await import('../tools/transfer/check/index.ts');
    const source = await open(tally, selection);
    const part = { tally, source, total: sumOfKeys(await source.countSelected()) };
    this.describe(part);
    warnOfDatabases(source, [selection], {}, tally);
    const result = await this.watch('Read', [part], (stop) =>
      checkSource(runtime, source, tally, stop),
    );
    await this.finish(checkReport(result, tally), result.canMove);
  }

  /** Validates every file of the backup, and asks, before it creates a namespace or writes a key. */
  async #restore(file: NamedFile, plan: Plan, flags: ImportFlags): Promise<void> {
    const all = await readBackup(file);
    if (flags.check || plan.namesNamespaces) {
      const flag = flags.check ? '--check' : '--map-db with a namespace';
      throw new CachectlError('ERR_CACHECTL_USAGE', `${flag} needs one RDB file, not a backup`, {
        hint: `Extract its RDB files with: tar -xf ${file.name}`,
      });
    }
    const tenant = await TenantAccess.open('target', flags);
    const isOne = tenant.isNamespaceNamed && !flags['all-namespaces'];
    const chosen = all.filter(({ name }) => !isOne || name === tenant.current);
    if (chosen.length === 0) {
      throw new CachectlError(
        'ERR_CACHECTL_NOT_FOUND',
        `${file.name} has no namespace '${tenant.current}'`,
        {
          hint: `It has: ${all.map(({ name }) => name).join(', ')}`,
        },
      );
    }
    if (chosen.length < all.length) {
      this.warn(
        `--tenant selects the namespace '${tenant.current}', so the others of the backup are left out`,
      );
    }
    const selection = plan.whole;
    const [present, missing]: Route[][] = [[], []];
    for (const { name, oneShard, file: member } of chosen) {
      const tally = this.tallyOf(name);
      const source = await this.#openFiles([member], tally, selection);
      warnOfDatabases(source, [selection], flags, tally);
      if (oneShard && tenant.namespaces?.find((it) => it.name === name)?.oneShard === false) {
        tally.warnings.add(
          'the namespace was one-shard and now is not, so transactions and scripts can fail with CROSSSLOT',
        );
      }
      (tenant.has(name) ? present : missing).push(async () => {
        return { tally, source, server: this.resources.use(await tenant.connect(name, selection)) };
      });
    }
    if (flags.verify) tenant.require(chosen.map(({ name }) => name));
    if (flags.verify && !isOne) {
      const others = await otherNamespaces(tenant, new Set(all.map(({ name }) => name)));
      if (others.length > 0) {
        this.warn(
          `namespaces of '${tenant.name}' that the backup lacks are not compared: ${others.join(', ')}`,
        );
      }
    }
    const jobs = await this.prepare(present, flags);
    const created = chosen.filter(({ name }) => !tenant.has(name));
    await tenant.create(created);
    for (const { name } of created) this.say(`Created the namespace ${tenant.name}/${name}.`);
    await this.transfer('Import', [...jobs, ...(await this.prepare(missing, flags))], flags);
  }

  #openFiles(files: readonly NamedFile[], tally: Tally, selection: Selection): Promise<Source> {
    return withProgress(`Reading ${files[0].name}`, () =>
      openFiles(runtime, files, tally, this.resources, selection),
    );
  }
}
