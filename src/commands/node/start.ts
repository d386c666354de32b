import { Flags } from '@oclif/core';
import { BaseCommand } from '../../cli/base-command.ts';
import { refuseStranded } from '../../cli/serve/announced-host.ts';
import { joinedByEnvironment, withReason } from '../../cli/serve/joining.ts';
import { nodeSettings, type NodeSettingValues } from '../../cli/serve/node-settings.ts';
import { nodeOptionsOf } from '../../cli/serve/node-options.ts';
import { serveClients } from '../../cli/serve/serve-clients.ts';
import { fileOf, flagsOf, readSettings } from '../../cli/input/settings.ts';
import { tlsOf } from '../../cli/tls/tls-settings.ts';
import { CachectlError } from '../../model/errors.ts';
import type { Log } from '../../base/runtime/index.ts';

export default class NodeStart extends BaseCommand {
  static override summary = 'Start a cache node, standalone or in a cluster.';
  static override description =
    'SIGINT or SIGTERM starts a graceful shutdown; a second signal exits immediately. ' +
    'Settings come from flags, environment variables, the YAML file of --config and the file ' +
    'of --redis-conf, in that order of precedence.';
  static override examples = [
    '<%= config.bin %> node start',
    '<%= config.bin %> node start --listen 0.0.0.0:7400 --memory 4gb --policy lfu',
    '<%= config.bin %> node start --redis-conf /etc/redis/redis.conf --check',
    '<%= config.bin %> node start --data-dir /var/lib/cachectl-node --warm-restart',
    '<%= config.bin %> node start --meta 10.0.0.1:7500,10.0.0.2:7500 --name n1 --listen 10.0.0.4:7400',
    '<%= config.bin %> node start --meta 10.0.0.1:7500 --name n1 --listen 10.0.0.4:7400 --processes auto',
    'CACHECTL_SECRET=… <%= config.bin %> node start --config /etc/cachectl/node.yaml',
  ];
  static override flags = {
    config: Flags.string({ summary: 'YAML file of settings, such as `memory: 64mb`.' }),
    'redis-conf': Flags.string({
      summary: 'Configuration file of Redis, for a standalone node.',
      helpValue: '<file>',
    }),
    check: Flags.boolean({
      summary: 'Validate the settings and TLS files, and exit without starting the node.',
    }),
    ...flagsOf(nodeSettings),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(NodeStart).catch(async (error: unknown) => {
      const { pointToEquivalents } = await import('../../cli/redis-conf/server-flags.ts');
      pointToEquivalents(this.argv, Object.keys(NodeStart.flags));
      throw error;
    });
    const file = await fileOf(flags.config, nodeSettings);
    const given = readSettings(nodeSettings, { flags, environment: process.env, file });
    const { checkMemoryShare, fitToMachine, memoryFault } =
      await import('../../cli/serve/machine-fit.ts');
    const { memoryAllowed } = await import('../../base/runtime/node/machine.ts');
    const allowedBytes = memoryAllowed();
    const { processes = 1 } = given;
    const { 'redis-conf': redisConf, check: isCheck } = flags;
    const reason = joinedByEnvironment(flags, given);
    withReason(reason, () => requireStandalone(given, redisConf));
    if (given.memory !== undefined) checkMemoryShare(given.memory, processes);
    if (processes > 1 && !isCheck) {
      const { serveTogether } = await import('../../cli/processes/serve-together.ts');
      await serveTogether(fitToMachine(given, allowedBytes, processes), processes);
      this.exit(0);
    }
    const conf =
      redisConf === undefined
        ? undefined
        : (await import('../../cli/redis-conf/translate.ts')).translateRedisConf(
            redisConf,
            given,
            allowedBytes,
          );
    const values = fitToMachine(conf?.values ?? given, allowedBytes, processes);
    const ofValues = withReason(reason, () => nodeOptionsOf(values, this.config.version));
    const options = conf?.complete(ofValues) ?? ofValues;
    const fault = memoryFault(options.settings?.memoryBytes ?? 0, allowedBytes);
    if (isCheck) {
      await tlsOf(values, options.cluster === undefined);
      for (const warning of conf?.warnings ?? []) this.warn(warning);
      if (fault !== undefined) this.warn(fault);
      this.log('The configuration is valid.');
      return;
    }
    const { cluster } = options;
    if (cluster !== undefined) await refuseStranded(cluster.announceHost, cluster.meta);
    const { 'data-dir': directory } = values;
    const { openDataDirectory } = await import('../../cli/serve/data-directory.ts');
    const discarded = directory && (await openDataDirectory(directory, 1, options.warmRestart));
    const remark = (log: Log): void => {
      if (discarded) log.write('warn', discarded);
      if (reason !== undefined) log.write('info', reason);
      for (const warning of conf?.warnings ?? []) log.write('warn', warning);
      if (fault !== undefined) log.write('warn', fault);
      if (cluster !== undefined && values.policy !== undefined) {
        const instead = `cachectl tenant update NAME --policy ${values.policy}`;
        log.write('warn', '--policy applies only to standalone nodes', { instead });
      }
    };
    const { version } = this.config;
    await serveClients({ kind: 'node', options, values, version, remark });
    this.exit(0);
  }
}

/** @throws {CachectlError} if a setting is given that only a standalone process supports */
function requireStandalone(given: NodeSettingValues, redisConf: string | undefined): void {
  const { meta, processes = 1, 'unix-socket': socket } = given;
  if ((meta === undefined && processes === 1) || (redisConf ?? socket) === undefined) return;
  const flag = redisConf === undefined ? '--unix-socket' : '--redis-conf';
  const message = `${flag} cannot be used with ${meta === undefined ? '--processes' : '--meta'}`;
  const hint = 'It is for a standalone node with one process.';
  throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
}
