import { Flags, type Interfaces } from '@oclif/core';
import { CachectlError } from '../model/errors.ts';
import { RdbFileWriter } from '../base/rdb/index.ts';
import { clock } from '../base/runtime/node/clock.ts';
import { ReplyError } from '../base/resp/index.ts';
import {
  copyToFile,
  librariesOf,
  libraryName,
  Server,
  ServerSource,
  type Selection,
  type Tally,
} from '../tools/transfer/index.ts';
import { confirmOrRefuse } from '../cli/input/confirm.ts';
import { BackupWriter } from '../cli/transfer/backup-file.ts';
import { isUrl, redisEndpoint } from '../cli/transfer/endpoints.ts';
import { checkOutput, writeAtomically } from '../cli/transfer/files.ts';
import { warnOfDatabases, warnOfNamespaces } from '../cli/transfer/notices.ts';
import { RecordFile } from '../cli/transfer/record-file.ts';
import { Plan } from '../cli/transfer/selection-flags.ts';
import { TenantAccess } from '../cli/transfer/tenant-access.ts';
import {
  release,
  TransferCommand,
  transferFlags,
  type Part,
  type Route,
} from '../cli/transfer/transfer-command.ts';
import { copyReport, sumOfKeys } from '../cli/transfer/transfer-report.ts';
import { textArgument } from '../cli/input/arguments.ts';

type ExportFlags = Interfaces.InferredFlags<typeof Export.flags>;

const usage = (message: string, hint?: string): CachectlError =>
  new CachectlError('ERR_CACHECTL_USAGE', message, hint === undefined ? {} : { hint });

export default class Export extends TransferCommand {
  static override summary = 'Copy keys to an RDB file, a backup of a tenant, or a Redis server.';
  static override description =
    'Keeps databases, TTLs and function libraries. Copies one namespace, named by --tenant TENANT/NAMESPACE, and warns if others have keys; --all-namespaces backs up the whole tenant. Each key is consistent, but the copy is not a point-in-time snapshot. Asks before it overwrites a file or writes to a server that has keys. The Redis password is read from the URL or from CACHECTL_REDIS_PASSWORD. Exits with 5 if anything was skipped or kept, or if --verify finds a difference.';
  static override examples = [
    '<%= config.bin %> export dump.rdb',
    '<%= config.bin %> export shop.rdb --tenant shop --format valkey-9',
    '<%= config.bin %> export queues.rdb --tenant shop/queues',
    '<%= config.bin %> export shop.tar --tenant shop --all-namespaces',
    '<%= config.bin %> export redis://old:6379 --live',
    '<%= config.bin %> export redis://old:6379 --verify',
    "<%= config.bin %> export redis://old:6379 --live --tenant shop --match 'shop:*' --map-db 0=3",
  ];
  static override args = {
    target: textArgument(
      'RDB file, or redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE] of a server, a Sentinel or any node of a cluster. Use rediss:// for TLS.',
    ),
  };
  static override flags = {
    format: Flags.option({
      summary:
        'Oldest server that loads the file. Default: redis-7.0, which Valkey loads too, but which cannot hold hashes with field TTLs. With --all-namespaces: redis-7.4.',
      options: ['redis-7.0', 'redis-7.4', 'valkey-9'] as const,
    })(),
    'all-namespaces': Flags.boolean({
      summary:
        'Back up all namespaces of the tenant with their settings, in one tar archive of RDB files. `import` restores it.',
    }),
    ...transferFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Export);
    await (isUrl(args.target)
      ? this.#toServer(args.target, flags)
      : this.#toFile(args.target, flags));
  }

  async #toServer(url: string, flags: ExportFlags): Promise<void> {
    if (flags.format !== undefined) throw usage('--format needs a file, not a URL');
    if (flags['all-namespaces']) {
      throw usage(
        '--all-namespaces needs a file, not a URL',
        'Give each namespace a database, as in: --map-db default=0 --map-db sessions=1',
      );
    }
    const endpoint = await redisEndpoint('target', url, flags);
    const plan = new Plan('export', flags, endpoint.database);
    const tenant = await TenantAccess.open('source', flags);
    const selections = plan.byNamespace(tenant.current);
    tenant.require(selections.keys());
    await warnOfNamespaces(tenant, selections, '--map-db NAMESPACE=DATABASE', this.tally);
    const routes = [...selections].map(([namespace, selection]): Route => async () => {
      const tally = selections.size > 1 ? this.tallyOf(namespace) : this.tally;
      const source = await this.#open(tenant, namespace, tally, selection, flags);
      source.imported = new RecordFile(tenant.identityOf(namespace)).read();
      const server = await Server.connect({ ...endpoint, databases: selection.databases });
      this.resources.use(server);
      const isShared = selection.hasPatterns || flags['map-db'] !== undefined;
      if (isShared) await keepLibraries(source, server, this.tally);
      return { tally, source, server };
    });
    await this.transfer('Export', await this.prepare(routes, flags), flags);
  }

  async #toFile(name: string, flags: ExportFlags): Promise<void> {
    if (flags.live || flags.verify || /^[^/]+:\d+$/.test(name)) {
      throw usage(
        'expected a URL such as redis://HOST:6379',
        'To compare a file with the cache, run: cachectl import FILE --verify',
      );
    }
    const isBackup = flags['all-namespaces'];
    const plan = new Plan('export', flags);
    const exists = checkOutput(name);
    const tenant = await TenantAccess.open('source', flags);
    const selections = isBackup ? selectAll(tenant, plan) : plan.byNamespace(tenant.current);
    if (!isBackup && selections.size > 1) {
      throw usage(
        'an RDB file holds one namespace, but --map-db names several',
        'Use --all-namespaces.',
      );
    }
    tenant.require(selections.keys());
    await warnOfNamespaces(tenant, selections, '--all-namespaces', this.tally);
    const parts: Part[] = [];
    for (const [namespace, selection] of selections) {
      const tally = isBackup ? this.tallyOf(namespace) : this.tally;
      const source = await this.#open(tenant, namespace, tally, selection, flags);
      const part = { tally, source, total: sumOfKeys(await source.countSelected()) };
      parts.push(part);
      this.describe(part);
      if (isBackup) release(part);
    }
    if (exists) await confirmOrRefuse(`${name} exists. Overwrite it?`, flags);
    await this.watch('Read', parts, (stop) =>
      writeAtomically(name, (output) => {
        const copy = (index: number, write: (bytes: Uint8Array) => void): Promise<void> => {
          const part = parts[index];
          const writer = new RdbFileWriter(
            flags.format ?? (isBackup ? 'redis-7.4' : 'redis-7.0'),
            write,
          );
          return this.timed(part, () => copyToFile(part.source, writer, part.tally, stop));
        };
        if (!isBackup) return copy(0, output.append);
        const backup = new BackupWriter(output, clock.wallUs() / 1000);
        return backup.write(tenant.name, tenant.namespaces ?? [], copy);
      }),
    );
    await this.finish(
      this.reportOf(parts, (tally, durationMs) => copyReport('Export', tally, durationMs)),
    );
  }

  async #open(
    tenant: TenantAccess,
    namespace: string,
    tally: Tally,
    selection: Selection,
    flags: ExportFlags,
  ): Promise<ServerSource> {
    const server = this.resources.use(await tenant.connect(namespace));
    const source = await ServerSource.open(server, tally, selection);
    warnOfDatabases(source, [selection], flags, tally);
    return source;
  }
}

/** On a shared server, other applications may own a library of the same name, so it is not replaced. */
async function keepLibraries(
  source: ServerSource,
  target: Server,
  { warnings }: Tally,
): Promise<void> {
  const own = new Map((await source.libraries()).map((code) => [libraryName(code), code]));
  const found = await librariesOf(target);
  if (found instanceof ReplyError) {
    for (const name of own.keys()) source.omittedLibraries.add(name);
    if (own.size > 0)
      warnings.add(`function libraries are left out: ${target.name}: ${found.text}`);
    return;
  }
  for (const code of found) {
    const name = libraryName(code);
    source.omittedLibraries.add(name);
    if (own.get(name)?.equals(code) !== false) continue;
    warnings.add(
      `the function library '${name}' is left out: ${target.name} keeps its own version`,
    );
  }
}

/** In the order of `tenant.namespaces`. */
function selectAll({ namespaces }: TenantAccess, plan: Plan): Map<string, Selection> {
  if (plan.namesNamespaces)
    throw usage('with --all-namespaces, --map-db takes only database numbers');
  if (namespaces === undefined) {
    throw new CachectlError(
      'ERR_CACHECTL_OLDER',
      'the nodes are older than this CLI and do not list namespaces',
      {
        hint: 'Select the cluster with --meta or a context instead of --address, or export each namespace with --tenant TENANT/NAMESPACE.',
      },
    );
  }
  return new Map(namespaces.map(({ name }) => [name, plan.whole]));
}
