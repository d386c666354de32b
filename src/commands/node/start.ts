import { Flags } from '@oclif/core';
import { BaseCommand } from '../../cli/base-command.ts';
import { refuseStranded } from '../../cli/serve/announced-host.ts';
import { joinedByEnvironment, withReason } from '../../cli/serve/joining.ts';
import { nodeOptionsOf, nodeSettings } from '../../cli/serve/node-settings.ts';
import { serveClients } from '../../cli/serve/serve-clients.ts';
import { fileOf, flagsOf, readSettings } from '../../cli/input/settings.ts';
import type { Log } from '../../base/runtime/index.ts';

export default class NodeStart extends BaseCommand {
  static override summary = 'Start a cache node, standalone or in a cluster.';
  static override description =
    'SIGINT or SIGTERM starts a graceful shutdown; a second signal exits immediately. ' +
    'Settings come from flags, environment variables and the YAML file of --config, in that ' +
    'order of precedence.';
  static override examples = [
    '<%= config.bin %> node start',
    '<%= config.bin %> node start --listen 0.0.0.0:7400 --memory 4gb --policy lfu',
    '<%= config.bin %> node start --data-dir /var/lib/cachectl-node --warm-restart',
    '<%= config.bin %> node start --meta 10.0.0.1:7500,10.0.0.2:7500 --name n1 --listen 10.0.0.4:7400',
    '<%= config.bin %> node start --meta 10.0.0.1:7500 --name n1 --listen 10.0.0.4:7400 --processes auto',
    'CACHECTL_SECRET=… <%= config.bin %> node start --config /etc/cachectl/node.yaml',
  ];
  static override flags = {
    config: Flags.string({ summary: 'YAML file of settings, such as `memory: 64mb`.' }),
    ...flagsOf(nodeSettings),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(NodeStart);
    const file = await fileOf(flags.config, nodeSettings);
    const given = readSettings(nodeSettings, { flags, environment: process.env, file });
    const { fitToMachine, memoryFault } = await import('../../cli/serve/machine-fit.ts');
    const { memoryAllowed } = await import('../../base/runtime/node/machine.ts');
    const allowedBytes = memoryAllowed();
    const { processes = 1 } = given;
    if (processes > 1) {
      const { serveTogether } = await import('../../cli/processes/serve-together.ts');
      await serveTogether(fitToMachine(given, allowedBytes, processes), processes);
      this.exit(0);
    }
    const values = fitToMachine(given, allowedBytes);
    const reason = joinedByEnvironment(flags, given);
    const options = withReason(reason, () => nodeOptionsOf(values, this.config.version));
    const { cluster } = options;
    if (cluster !== undefined) await refuseStranded(cluster.announceHost, cluster.meta);
    const { 'data-dir': directory } = values;
    const { openDataDirectory } = await import('../../cli/serve/data-directory.ts');
    const discarded = directory && (await openDataDirectory(directory, 1, options.warmRestart));
    const remark = (log: Log): void => {
      if (discarded) log.write('warn', discarded);
      if (reason !== undefined) log.write('info', reason);
      const fault = memoryFault(options.settings?.memoryBytes ?? 0, allowedBytes);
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
