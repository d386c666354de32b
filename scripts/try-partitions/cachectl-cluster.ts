/** A cluster made from the files of `cachectl init`: TLS, three meta peers, and a proxy on its own machine. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { parseEnv } from 'node:util';
import { z } from 'zod';
import { AdminClient } from '../../src/cli/admin/admin-client.ts';
import { PORTS } from '../../src/cli/setup/machine-files.ts';
import type { Deployment, Site } from './deployment.ts';
import { receiptSchema, type HealthSample, type Receipt, type SlotRange } from './history.ts';
import { Machine } from './machine.ts';
import { nowMs, run, waitFor } from './tools.ts';
import type { Target } from './workload.ts';

const META_PEERS = 3;
/** Short, so that a lost peer does not hide the health for long. */
const HEALTH_MS = 1000;
const ADMIN_MS = 30_000;
/** More than the receipts of one episode. */
const RECEIPTS_MAX = 1000;
const BALANCED_SHARE = 0.6;

const createdSchema = z.object({ data: z.object({ secret: z.string() }) });

export class CachectlCluster implements Deployment {
  readonly machines: readonly Machine[];
  readonly proxy: Machine;
  readonly targets: Target[] = [];
  readonly #site: Site;
  readonly #caFile: string;
  readonly #admin: AdminClient;
  readonly #monitor: AdminClient;

  static async start(site: Site, machines: number, replicas: number): Promise<CachectlCluster> {
    const own = { ...site, directory: mkdtempSync(join(site.directory, 'cachectl-')) };
    const [proxyHost, ...hosts] = await site.network.addHosts(machines + 1);
    await cli(
      own,
      'init',
      'prod',
      '--hosts',
      hosts.join(),
      '--proxy-hosts',
      proxyHost,
      '--memory',
      '256mb',
    );
    const cluster = new CachectlCluster(own, hosts, proxyHost);
    for (const machine of [...cluster.machines, cluster.proxy]) machine.start();
    await cluster.#untilHealthy();
    await cluster.#createTenants(replicas);
    await cluster.settle();
    return cluster;
  }

  private constructor(site: Site, hosts: readonly string[], proxyHost: string) {
    this.#site = site;
    this.machines = hosts.map((host, index) =>
      this.#machine(host, index < META_PEERS ? ['meta', 'node'] : ['node']),
    );
    this.proxy = this.#machine(proxyHost, ['proxy']);
    this.#caFile = join(site.directory, 'prod/certs/ca.crt');
    const target = {
      addresses: hosts.slice(0, META_PEERS).map((host) => ({ host, port: PORTS.meta.main })),
      token: readFileSync(join(site.directory, 'prod/secrets/admin-token'), 'utf8').trim(),
      tlsCa: this.#caFile,
    };
    this.#admin = new AdminClient(target, ADMIN_MS);
    this.#monitor = new AdminClient(target, HEALTH_MS);
  }

  /** The index of the meta leader's machine. */
  async leader(): Promise<number> {
    const { peers } = await this.#admin.ask('meta.peers', {});
    const leader = peers.find(({ role }) => role === 'leader');
    const index = this.machines.findIndex(
      ({ host }) => leader?.address.startsWith(`${host}:`) === true,
    );
    if (index < 0) throw new Error('no meta peer leads');
    return index;
  }

  /** What `cachectl status` says now. */
  async health(): Promise<HealthSample> {
    const startMs = nowMs();
    const { health, problems } = await this.#monitor
      .ask('cluster.status', {})
      .catch((error: unknown) => ({ health: 'unknown', problems: [String(error)] }));
    return { startMs, endMs: nowMs(), health, problems };
  }

  shardMap() {
    return this.#admin.ask('shard.list', {});
  }

  async slotsOf(machine: number): Promise<readonly SlotRange[]> {
    const { nodes } = await this.#admin.ask('node.list', {});
    const node = nodes.find(({ host }) => host === this.machines[machine].host);
    return (await this.shardMap()).shards.filter(({ primary }) => primary === node?.id);
  }

  async receiptsAfter(epoch: number): Promise<Receipt[]> {
    const { receipts } = await this.#admin.ask('receipt.list', { limit: RECEIPTS_MAX });
    return receipts.filter((it) => it.epoch > epoch).map((it) => receiptSchema.parse(it));
  }

  async settle(): Promise<void> {
    await waitFor('a rebalance', async () => {
      await this.#untilHealthy();
      if (await this.#isBalanced()) return true;
      // It is refused while the cluster moves shards by itself.
      await cli(this.#site, 'rebalance', '--yes', '--wait').catch(() => undefined);
      return false;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#admin.close();
    this.#monitor.close();
    await Promise.all([...this.machines, this.proxy].map((machine) => machine.kill()));
  }

  /** Whether no move is in progress, and each node is the primary of about its share of the shards. */
  async #isBalanced(): Promise<boolean> {
    const { nodes, shards, moves } = await this.#admin.ask('cluster.status', {});
    const least = (BALANCED_SHARE * shards.total) / this.machines.length;
    return moves.active === 0 && nodes.every(({ primaries }) => primaries >= least);
  }

  #untilHealthy(): Promise<void> {
    return waitFor('a healthy cluster', async () => (await this.health()).health === 'healthy');
  }

  #machine(host: string, roles: readonly string[]): Machine {
    const { network, program } = this.#site;
    const directory = join(this.#site.directory, 'prod/machines', host);
    const commands = roles.map((role) => {
      const data = role === 'meta' ? ['--data-dir', 'data'] : [];
      const args = [process.execPath, program, role, 'start', '--config', `${role}.yaml`, ...data];
      const tokens = parseEnv(readFileSync(join(directory, `${role}.env`), 'utf8'));
      return [role, { args, env: { ...environmentIn(directory), ...tokens } }] as const;
    });
    return new Machine(network, host, directory, new Map(commands));
  }

  async #createTenants(replicas: number): Promise<void> {
    const tls = createSecureContext({ ca: readFileSync(this.#caFile) });
    const addresses = this.machines.map(({ host }) => ({ host, port: PORTS.node.main }));
    for (const ack of ['primary', 'replica', 'quorum']) {
      const flags = [
        '--ack',
        ack,
        '--replicas',
        String(replicas),
        '--policy',
        'noeviction',
        '--json',
      ];
      const { secret } = createdSchema.parse(
        JSON.parse(await cli(this.#site, 'tenant', 'create', ack, ...flags)),
      ).data;
      const common = {
        isDurable: ack !== 'primary',
        access: { tls, greeting: ['AUTH', ack, secret] },
      };
      this.targets.push({ ...common, name: `ack-${ack}`, addresses, isProxy: false });
      if (ack !== 'quorum') continue;
      const proxy = { host: this.proxy.host, port: PORTS.proxy.main };
      this.targets.push({ ...common, name: 'proxy-quorum', addresses: [proxy], isProxy: true });
    }
  }
}

/** Without the user's own contexts and `CACHECTL_*` settings. */
const environmentIn = (home: string): NodeJS.ProcessEnv => ({
  PATH: process.env['PATH'],
  HOME: home,
});

function cli({ program, directory }: Site, ...args: readonly string[]): Promise<string> {
  return run([process.execPath, program, ...args], {
    cwd: directory,
    env: environmentIn(directory),
  });
}
