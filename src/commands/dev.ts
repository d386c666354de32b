import { Flags } from '@oclif/core';
import { BaseCommand } from '../cli/base-command.ts';
import { countFlag } from '../cli/input/flags.ts';
import type { LocalPart } from '../cli/processes/local-part.ts';
import type { DevSession } from '../cli/dev/session.ts';
import { invokedAs } from '../cli/dev/invoked-as.ts';
import { LOCAL_NODES_MAX, LocalCluster } from '../cli/dev/local-cluster.ts';
import { nodeSettings, processMemory } from '../cli/serve/node-settings.ts';
import type { Report } from '../cli/output/output.ts';
import { flagsOf, readSettings } from '../cli/input/settings.ts';
import { untilStopped } from '../cli/serve/until-stopped.ts';

const { memory, policy } = nodeSettings;
const settings = { memory: { ...memory, kind: processMemory }, policy };

export default class Dev extends BaseCommand {
  static override summary = 'Run a local cluster for development and testing.';
  static override description =
    'Each meta peer and node is a separate process, so you can kill one and watch the ' +
    'failover. A terminal shows a live view, with keys to kill a primary, partition or freeze ' +
    'a node, add a node, and send sample traffic. Ctrl-C stops the cluster and deletes its ' +
    'data.';
  static override examples = [
    '<%= config.bin %> dev --proxy',
    '<%= config.bin %> dev --one-shard --policy noeviction',
    '<%= config.bin %> dev --nodes 5 --replicas 2 --base-port 9000',
  ];
  static override flags = {
    nodes: countFlag({ min: 1, max: LOCAL_NODES_MAX })({
      summary: 'Number of cache nodes.',
      default: 3,
    }),
    meta: countFlag({ min: 1, max: 7 })({ summary: 'Number of meta peers.', default: 3 }),
    replicas: countFlag({ min: 0, max: 8 })({
      summary: 'Replicas per shard.',
      default: 1,
    }),
    'base-port': countFlag({ min: 1, max: 55_000 })({
      summary:
        'First node port. Replica reads start at +50, node HTTP at +80, meta peers at +100, ' +
        'meta HTTP at +180, and replication at +10000.',
      default: 7400,
    }),
    proxy: Flags.boolean({
      summary:
        'Also start a proxy at +200: a single address for any Redis client. Its Sentinel port is +201.',
    }),
    'one-shard': Flags.boolean({
      summary:
        'Start a proxy that behaves like a single Redis: its clients are in the one-shard ' +
        'namespace default/app.',
    }),
    tls: Flags.boolean({
      summary: 'Create certificates and also accept TLS clients, starting at +250.',
    }),
    ...flagsOf(settings),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Dev);
    const values = readSettings(settings, { flags, environment: process.env });
    const { withProgress } = await import('../cli/output/progress.ts');
    const options = {
      basePort: flags['base-port'],
      metaPeers: flags.meta,
      nodes: flags.nodes,
      replicas: flags.replicas,
      hasProxy: flags.proxy || flags['one-shard'],
      isOneShard: flags['one-shard'],
      isSecure: flags.tls,
      metaFlags: values.policy === undefined ? [] : ['--policy', values.policy],
      nodeFlags: values.memory === undefined ? [] : ['--memory', String(values.memory)],
    };
    let session: DevSession | undefined;
    const cluster = new LocalCluster(options, {
      onMessage: ({ name }, message) => {
        const lines = message.trimEnd().replaceAll(/^/gm, `${name}: `);
        if (session === undefined) this.say(lines);
        else session.announce(lines);
      },
      onEnded: (part, how) => {
        if (session !== undefined) session.ended(part, how);
        else this.say(`${part.name} exited (${how}). Restart it with:\n  ${part.command}`);
      },
    });
    const stopped = untilStopped();
    try {
      const started = withProgress('starting the cluster', async () => cluster.start());
      const isUp = await Promise.race([started.then(() => true), stopped.then(() => false)]);
      if (isUp) {
        await this.print(endpointReport(cluster.endpoints));
        const live = isWatched();
        this.say(whatToTry(cluster.endpoints, cluster.metaAddresses, live));
        if (options.isOneShard) {
          const proxy = cluster.endpoints.find(({ plan }) => plan.role === 'proxy')?.plan.address;
          const command = `${invokedAs(process.env)} kv get greeting --address ${proxy ?? ''}`;
          this.say(`\nThe proxy's keys are in their own namespace, default/app:\n  ${command}`);
        }
        if (cluster.authority !== undefined) {
          const port = flags['base-port'] + 250;
          const command = `redis-cli --tls --cacert ${cluster.authority} -c -p ${port} get greeting`;
          this.say(`\nWith TLS:\n  ${command}`);
        }
        if (live) {
          const { DevSession: Session } = await import('../cli/dev/session.ts');
          session = new Session(cluster);
          await session.play(stopped);
          session = undefined;
        }
      }
      await stopped;
    } finally {
      await cluster.stop();
    }
    this.say('Stopped.');
    this.exit(0);
  }
}

/** Whether the terminal is interactive, and can show the live view. */
function isWatched(): boolean {
  const { stdin, stdout, stderr, env } = process;
  return stdin.isTTY && stdout.isTTY && stderr.isTTY && env['TERM'] !== 'dumb' && !env['CI'];
}

function endpointReport(parts: readonly LocalPart[]): Report {
  const endpoints = parts.map(({ plan: { name, role, address, http }, pid }) => ({
    name,
    role,
    address,
    http,
    pid,
  }));
  return {
    kind: 'EndpointList',
    data: endpoints,
    view: {
      columns: [
        { title: 'name' },
        { title: 'role' },
        { title: 'address' },
        { title: 'http' },
        { title: 'pid', align: 'right' },
      ],
      rows: endpoints.map(({ name, role, address, http, pid }) => [name, role, address, http, pid]),
    },
    names: endpoints.map(({ name }) => name),
  };
}

function whatToTry(parts: readonly LocalPart[], meta: string, live: boolean): string {
  const node = parts.find(({ plan }) => plan.role === 'node');
  const port = node?.plan.address.split(':')[1] ?? '';
  const http = parts.find(({ plan }) => plan.role === 'meta')?.plan.http ?? '';
  const isDefault = meta.startsWith('127.0.0.1:7500');
  const place = isDefault ? '' : `\n  export CACHECTL_META=${meta}`;
  const proxy = parts.find(({ plan }) => plan.role === 'proxy')?.plan.address;
  const proxyPort = proxy?.split(':')[1];
  const plain =
    proxy === undefined
      ? ''
      : `
Any Redis client works with ${proxy}:
  redis-cli -p ${proxyPort} set greeting hello
`;
  const program = invokedAs(process.env);
  const kill = `\n  kill -9 ${node?.pid ?? ''}    # kill a node, then check status`;
  return `${plain}
Watch it in a browser: http://${http}/

Try in another terminal:${place}
  ${program} status
  ${program} kv set greeting hello
  ${program} tenant create shop --max-memory 64mb --max-qps 5000
  redis-cli -c -p ${port} get greeting
  curl http://${node?.plan.http ?? ''}/metrics
  curl http://${http}/openapi.json${live ? '' : `${kill}\n\nCtrl-C stops it.`}`;
}
