import { Flags } from '@oclif/core';
import { refuseStranded } from '../../cli/serve/announced-host.ts';
import { BaseCommand } from '../../cli/base-command.ts';
import { proxyOptionsOf, proxySettings } from '../../cli/serve/proxy-settings.ts';
import { serveClients } from '../../cli/serve/serve-clients.ts';
import { fileOf, flagsOf, readSettings } from '../../cli/input/settings.ts';

export default class ProxyStart extends BaseCommand {
  static override summary = 'Start a proxy: a single address for non-cluster clients.';
  static override description =
    'Clients use the proxy like a standalone Redis. Run any number of proxies, behind a load ' +
    'balancer or as sidecars. SIGINT or SIGTERM starts a graceful shutdown. Settings come ' +
    'from flags, environment variables and the YAML file of --config, in that order of ' +
    'precedence.';
  static override examples = [
    '<%= config.bin %> proxy start --meta 127.0.0.1:7500',
    '<%= config.bin %> proxy start --meta 10.0.0.1:7500,10.0.0.2:7500 --listen 0.0.0.0:6379 --http 0.0.0.0:7680',
  ];
  static override flags = {
    config: Flags.string({ summary: 'YAML file of settings, such as `max-clients: 5000`.' }),
    ...flagsOf(proxySettings),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProxyStart);
    const file = await fileOf(flags.config, proxySettings);
    const values = readSettings(proxySettings, { flags, environment: process.env, file });
    const { version } = this.config;
    const options = proxyOptionsOf(values, version);
    const { cluster } = options;
    if (cluster !== undefined) await refuseStranded(cluster.announceHost, cluster.meta);
    await serveClients({ kind: 'proxy', options, values, version, remark: () => {} });
    this.exit(0);
  }
}
