/**
 * A cluster of child processes, one for each peer and node, so that each can be killed separately.
 * They exit when this process does, however it ends.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { localTarget } from '../admin/cluster-target.ts';
import { pause } from '../output/pause.ts';
import { LocalPart, type PartListener, type PartPlan } from '../processes/local-part.ts';
import { makeOwnDirectory } from '../processes/own-directory.ts';

export interface LocalClusterOptions {
  readonly basePort: number;
  readonly metaPeers: number;
  readonly nodes: number;
  readonly replicas: number;
  /** Extra flags for each meta peer. */
  readonly metaFlags: readonly string[];
  /** Extra flags for each node. */
  readonly nodeFlags: readonly string[];
  /** Whether to run a proxy for non-cluster clients. */
  readonly hasProxy?: boolean;
  /** Whether the proxy's clients start in `ONE_SHARD`. */
  readonly isOneShard?: boolean;
  /** Whether nodes also accept TLS clients, and members use TLS between them. */
  readonly isSecure?: boolean;
}

/**
 * Port offsets from the base port. Replica and HTTP ports that would collide with the next range
 * continue above the meta peers' ports.
 */
const OFFSETS = {
  node: (index: number) => index,
  replica: (index: number) => (index < 30 ? 50 : 100) + index,
  nodeHttp: (index: number) => (index < 20 ? 80 : 130) + index,
  meta: (index: number) => 100 + index,
  metaHttp: (index: number) => 180 + index,
  proxy: 200,
  sentinel: 201,
  reader: 202,
  proxyHttp: 240,
  tls: (index: number) => 250 + index,
};
const HOST = '127.0.0.1';
const CERTIFICATE_DAYS = 30;
const CREATE_TIMEOUT_MS = 30_000;
const POLL_MS = 50;

/** Settings that describe another deployment: its store, certificates and addresses. */
const FOREIGN =
  /^CACHECTL_(STORE|TLS_|ANNOUNCE_|REPLICATION_PORT|PROCESSES|META_TOKEN|(ALT_)?(JOIN|PEER)_TOKEN|ADMIN_TOKEN_DIGESTS)/;

/** A namespace of the tenant `default`, so that it needs no password. */
const ONE_SHARD = Object.freeze({ tenant: 'default', name: 'app' });

/** The number of node ports below the replica ports. */
export const LOCAL_NODES_MAX = 50;

export class LocalCluster {
  readonly metas: readonly LocalPart[];
  /** The meta peers require the admin token of the environment, if there is one. */
  readonly token = localTarget().token;
  readonly #options: LocalClusterOptions;
  readonly #listener: PartListener;
  readonly #directory = makeOwnDirectory('dev');
  readonly #nodes: LocalPart[] = [];
  readonly #proxies: readonly LocalPart[];
  #isStopping = false;

  constructor(options: LocalClusterOptions, listener: PartListener) {
    this.#options = options;
    this.#listener = listener;
    this.metas = this.#metaPlans().map((plan) => this.#part(plan));
    for (let index = 0; index < options.nodes; index++) this.#defineNode();
    const proxy = this.#proxyPlan();
    this.#proxies = options.hasProxy === true ? [this.#part(proxy)] : [];
  }

  get nodes(): readonly LocalPart[] {
    return this.#nodes;
  }

  /** The running processes: the proxy, the meta peers, and then the nodes. */
  get endpoints(): readonly LocalPart[] {
    return [...this.#proxies, ...this.metas, ...this.#nodes].filter(({ pid }) => pid > 0);
  }

  get metaAddresses(): string {
    return this.metas.map(({ plan }) => plan.address).join(',');
  }

  /**
   * Resolves once all processes serve.
   *
   * @throws {CachectlError} `ERR_CACHECTL_FAILED`, with the message of the one that did not start
   */
  async start(): Promise<void> {
    if (this.#options.isSecure === true) {
      const { createCertificate } = await import('../tls/certificate-directory.ts');
      const order = { name: 'cluster', hosts: [HOST], days: CERTIFICATE_DAYS, isOfClient: false };
      await createCertificate({ ...order, directory: this.#directory });
    }
    await Promise.all(this.metas.map(async (part) => part.start()));
    // Before the nodes, so that they and the proxy know it from their start.
    if (this.#options.isOneShard === true && !this.#isStopping) await this.#createOneShard();
    const others = [...this.#nodes, ...this.#proxies];
    if (!this.#isStopping) await Promise.all(others.map(async (part) => part.start()));
  }

  async #createOneShard(): Promise<void> {
    const { AdminClient } = await import('../admin/admin-client.ts');
    const addresses = this.metas.map((_, index) => ({
      host: HOST,
      port: this.#options.basePort + OFFSETS.meta(index),
    }));
    const target = { addresses, token: this.token, tlsCa: this.authority };
    const client = new AdminClient(target, CREATE_TIMEOUT_MS);
    try {
      // The new leader has yet to create the tenant. If it does not, the next call reports that.
      for (let waitedMs = 0; waitedMs < CREATE_TIMEOUT_MS; waitedMs += POLL_MS) {
        if ((await client.ask('tenant.list', {})).tenants.length > 0) break;
        await pause(POLL_MS);
      }
      await client.ask('namespace.create', { ...ONE_SHARD, oneShard: true });
    } finally {
      client.close();
    }
  }

  /**
   * Starts one more node, which has no shards yet.
   *
   * @throws {CachectlError} `ERR_CACHECTL_FAILED`
   */
  async addNode(): Promise<LocalPart> {
    const part = this.#defineNode();
    await part.start();
    return part;
  }

  /** The CA file for clients; undefined without TLS. */
  get authority(): string | undefined {
    return this.#options.isSecure === true ? join(this.#directory, 'ca.crt') : undefined;
  }

  get #tlsFlags(): string[] {
    if (this.#options.isSecure !== true) return [];
    const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((name) =>
      join(this.#directory, name),
    );
    return ['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca];
  }

  /**
   * Stops the proxy, then the nodes, and last the meta peers, which the others must still reach.
   */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#proxies.map(async (part) => part.stop()));
    await Promise.all(this.#nodes.map(async (part) => part.stop()));
    await Promise.all(this.metas.map(async (part) => part.stop()));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #part(plan: PartPlan): LocalPart {
    const foreign = Object.keys(process.env).filter((name) => FOREIGN.test(name));
    const unset = Object.fromEntries(foreign.map((name) => [name, '']));
    const environment = { ...unset, CACHECTL_META_TOKEN: this.token ?? '' };
    return new LocalPart({ ...plan, environment, portFlag: '--base-port' }, this.#listener);
  }

  #metaAddress(index: number): string {
    return `${HOST}:${this.#options.basePort + OFFSETS.meta(index)}`;
  }

  #metaPlans(): PartPlan[] {
    const { basePort, metaPeers, nodes, replicas, metaFlags } = this.#options;
    const peers = Array.from(
      { length: metaPeers },
      (_, index) => `m${index + 1}=${this.#metaAddress(index)}`,
    ).join(',');
    return Array.from({ length: metaPeers }, (_, index): PartPlan => {
      const name = `m${index + 1}`;
      const address = this.#metaAddress(index);
      const http = `${HOST}:${basePort + OFFSETS.metaHttp(index)}`;
      const args = [
        ...['meta', 'start', '--name', name, '--listen', address, '--http', http],
        ...['--peers', peers, '--data-dir', join(this.#directory, name)],
        ...['--replicas', String(replicas), '--initial-nodes', String(nodes), ...metaFlags],
        ...this.#tlsFlags,
        ...['--log-level', 'error', '--log-format', 'text'],
      ];
      return { name, role: 'meta', address, http, args };
    });
  }

  #proxyPlan(): PartPlan {
    const { basePort, isOneShard = false } = this.#options;
    const name = 'proxy';
    const address = `${HOST}:${basePort + OFFSETS.proxy}`;
    const http = `${HOST}:${basePort + OFFSETS.proxyHttp}`;
    const args = [
      ...['proxy', 'start', '--name', name, '--listen', address, '--http', http],
      ...['--sentinel-port', String(basePort + OFFSETS.sentinel)],
      ...['--reader-port', String(basePort + OFFSETS.reader)],
      ...['--meta', this.metaAddresses, ...this.#tlsFlags],
      ...(isOneShard ? ['--namespace', `${ONE_SHARD.tenant}/${ONE_SHARD.name}`] : []),
      ...['--log-level', 'error', '--log-format', 'text'],
    ];
    return { name, role: 'proxy', address, http, args };
  }

  #defineNode(): LocalPart {
    const { basePort, nodeFlags, isSecure = false } = this.#options;
    const index = this.#nodes.length;
    const name = `n${index + 1}`;
    const address = `${HOST}:${basePort + OFFSETS.node(index)}`;
    const http = `${HOST}:${basePort + OFFSETS.nodeHttp(index)}`;
    const tls = `${HOST}:${basePort + OFFSETS.tls(index)}`;
    const args = [
      ...['node', 'start', '--name', name, '--listen', address, '--http', http],
      ...['--replica-port', String(basePort + OFFSETS.replica(index))],
      ...['--meta', this.metaAddresses, '--zone', `z${index + 1}`],
      ...(isSecure ? [...this.#tlsFlags, '--tls-listen', tls] : []),
      ...['--log-level', 'error', '--log-format', 'text', ...nodeFlags],
    ];
    const part = this.#part({ name, role: 'node', address, http, args });
    this.#nodes.push(part);
    return part;
  }
}
