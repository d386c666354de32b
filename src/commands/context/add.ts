import { resolve } from 'node:path';
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { contextName } from '../../cli/admin/cluster-target.ts';
import { contextReport } from '../../cli/admin/context-report.ts';
import { readContexts, writeContexts } from '../../cli/admin/contexts.ts';
import { addresses, badValue, filePath } from '../../cli/input/kinds.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ContextAdd extends BaseCommand {
  static override summary =
    'Save a cluster under a name. The first context becomes the current one.';
  static override description =
    'Contexts are stored in ~/.config/cachectl/contexts.json, or under XDG_CONFIG_HOME.';
  static override examples = [
    '<%= config.bin %> context add prod --meta 10.0.0.1:7500,10.0.0.2:7500,10.0.0.3:7500',
    'CACHECTL_ADMIN_TOKEN=… <%= config.bin %> context add prod --meta m1:7500 --save-token',
  ];
  static override args = { name: textArgument('Name of the context.') };
  static override flags = {
    meta: Flags.string({
      summary: 'Meta peers of the cluster.',
      required: true,
      helpValue: addresses.label,
    }),
    'tls-ca': Flags.string({
      summary: 'CA certificates of the cluster. Commands then connect with TLS.',
      helpValue: filePath.label,
    }),
    'tls-cert': Flags.string({
      summary: 'Client certificate for nodes and proxies.',
      helpValue: filePath.label,
      dependsOn: ['tls-ca', 'tls-key'],
    }),
    'tls-key': Flags.string({
      summary: 'Private key of --tls-cert.',
      helpValue: filePath.label,
      dependsOn: ['tls-cert'],
    }),
    'save-token': Flags.boolean({ summary: 'Also save the token from CACHECTL_ADMIN_TOKEN.' }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextAdd);
    if (contextName.parse(args.name) === undefined) {
      throw badValue('NAME', args.name, contextName.form);
    }
    const meta = addresses.parse(flags.meta);
    if (meta === undefined) throw badValue('--meta', flags.meta, addresses.form);
    const before = readContexts();
    if (Object.hasOwn(before.contexts, args.name)) {
      const hint = `See: cachectl context list; or: cachectl context remove ${args.name}`;
      const message = `context '${args.name}' already exists`;
      throw new CachectlError('ERR_CACHECTL_EXISTS', message, { hint });
    }
    const { 'tls-ca': tlsCa, 'tls-cert': cert, 'tls-key': key } = flags;
    const context = {
      meta: addresses.format(meta),
      ...tokenOf(flags['save-token']),
      // Absolute, because commands run in any directory.
      ...(tlsCa === undefined ? {} : { tlsCa: resolve(tlsCa) }),
      ...(cert === undefined || key === undefined
        ? {}
        : { tlsCert: resolve(cert), tlsKey: resolve(key) }),
    };
    const contexts = { ...before.contexts, [args.name]: context };
    const after = { current: before.current ?? args.name, contexts };
    writeContexts(after);
    await this.print(contextReport(after));
    this.say(
      after.current === args.name
        ? `\nThe current context is now '${args.name}'. For another cluster, pass --context or --meta.`
        : `\nThe current context is still '${after.current}'. To switch: cachectl context use ${args.name}`,
    );
  }
}

function tokenOf(isSaved: boolean): { token?: string } {
  if (!isSaved) return {};
  const token = process.env['CACHECTL_ADMIN_TOKEN'];
  if (token) return { token };
  throw new CachectlError(
    'ERR_CACHECTL_USAGE',
    '--save-token requires CACHECTL_ADMIN_TOKEN to be set',
  );
}
