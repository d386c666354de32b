import { Flags } from '@oclif/core';
import { CachectlError, versionWith } from '../../model/index.ts';
import { keepCompiledCode } from '../../base/runtime/node/compiled-code.ts';
import { BaseCommand } from '../../cli/base-command.ts';
import { address } from '../../cli/input/kinds.ts';
import { SAVES_VARIABLE } from '../../cli/processes/local-part.ts';
import { ignoreStreamErrors } from '../../cli/serve/last-resort.ts';
import { metaSettings } from '../../cli/serve/meta-settings.ts';
import type { MetaPlace, RunningMeta } from '../../cli/serve/running-meta.ts';
import { fileOf, flagsOf, readSettings } from '../../cli/input/settings.ts';
import { storeNetworkOf } from '../../cli/serve/store-network.ts';
import { tlsOf } from '../../cli/tls/tls-settings.ts';
import { untilServerStopped } from '../../cli/serve/until-stopped.ts';

export default class MetaStart extends BaseCommand {
  static override summary = 'Start a meta peer.';
  static override description =
    'Meta peers store the shard map, tenants and config. Run three or five: a majority must ' +
    'be up. Start each with the same --peers and its own data directory, or all with the same ' +
    '--store. SIGINT or SIGTERM stops the peer. Pass settings as flags, as environment ' +
    'variables, or in the YAML file of --config.';
  static override examples = [
    '<%= config.bin %> meta start --name m1 --data-dir m1 --peers m1=127.0.0.1:7500',
    '<%= config.bin %> meta start --name m1 --store etcd://127.0.0.1:2379/cachectl',
    'CACHECTL_ADMIN_TOKEN=… <%= config.bin %> meta start --config /etc/cachectl/meta.yaml',
  ];
  static override flags = {
    config: Flags.string({ summary: 'YAML file of settings, such as `name: m1`.' }),
    ...flagsOf(metaSettings),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MetaStart);
    const file = await fileOf(flags.config, metaSettings);
    const values = readSettings(metaSettings, { flags, environment: process.env, file });
    const { 'data-dir': directory, store } = values;
    if (directory === undefined && store === undefined) {
      const hint = 'Set --data-dir to a persistent directory, or --store to a store such as etcd.';
      throw new CachectlError('ERR_CACHECTL_USAGE', '--data-dir is missing', { hint });
    }
    if (store !== undefined && values.peers !== undefined) {
      const message =
        '--store cannot be used with --peers: peers discover each other through the store';
      throw new CachectlError('ERR_CACHECTL_USAGE', message);
    }
    const { metaOptionsOf, runHttp, runMeta } = await import('../../cli/serve/running-meta.ts');
    const { version } = this.config;
    const storeNetwork = await storeNetworkOf(values);
    // The metadata of a standalone node. Nobody can finalize its upgrade, so earlier releases must
    // always be able to open it.
    const isOfNode = process.connected && SAVES_VARIABLE in process.env;
    const founding = isOfNode ? { featureVersion: versionWith('warmRestart') } : {};
    const options = { ...metaOptionsOf(values, version), ...founding, storeNetwork };
    const {
      http: listen,
      'metrics-token': metricsToken,
      'alt-metrics-token': altMetricsToken,
    } = values;
    const tokens = { token: options.token, metricsToken, altMetricsToken };
    const log = {
      level: values['log-level'] ?? metaSettings['log-level'].default,
      ...(values['log-format'] === undefined ? {} : { format: values['log-format'] }),
    };
    const tls = await tlsOf(values);
    keepCompiledCode();
    const alertWebhook = values['alert-webhook'];
    const secure = tls?.http;
    const run = async (place: MetaPlace): Promise<RunningMeta> => {
      const meta = await runMeta(options, place, log, { alertWebhook, tls });
      if (listen === undefined) return meta;
      const { 'tls-ca': tlsCa, 'tls-cert': cert, 'tls-key': key } = values;
      const identity = cert === undefined || key === undefined ? undefined : { cert, key };
      return runHttp(meta, { listen, ...tokens, version, secure, tlsCa, identity });
    };
    let running = await run({ directory, store });
    const { peer, http } = running;
    ignoreStreamErrors(peer.runtime.log);
    const served = http === undefined ? '' : `, and HTTP at ${address.format(http)}`;
    // Listen for signals first: a caller may send one as soon as it reads the "serves" line.
    const stopped = untilServerStopped();
    process.stdout.write(
      `meta peer ${peer.name} serves ${address.format(peer.address)}${served}\n`,
    );
    const scheme = tls === undefined ? 'http' : 'https';
    if (http !== undefined) process.stdout.write(`console: ${scheme}://${address.format(http)}/\n`);
    for (;;) {
      const to = await Promise.race([stopped.then(() => undefined), running.failed, running.moved]);
      if (to === undefined) break;
      await running.stop();
      running = await run({ directory, ...to });
    }
    peer.runtime.log.write('info', 'stopping');
    await running.stop();
    peer.runtime.log.write('info', 'stopped');
    this.exit(0);
  }
}
