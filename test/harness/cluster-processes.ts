/**
 * A cluster of real processes. Each is started on its own port by the command that an operator
 * would use, and can be killed, frozen and restarted.
 */
import { fail } from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { formatAddress, nodeIdOfName } from '../../src/model/index.ts';
import type {
  NodeView,
  OperationInput,
  OperationName,
  OperationOutput,
  PeerView,
} from '../../src/meta/admin/index.ts';
import { askPeers } from './admin.ts';
import { cachectl, cachectlBin, startCachectl, type Ran, type Started } from './cachectl.ts';
import { FaultProxy, PROXY_HOST } from './fault-proxy.ts';
import { BUS_PORT_OFFSET, freePort } from './redis-server.ts';
import { until } from './until.ts';

/** For commands without `--timeout`. Generous, because the machine may be busy. */
const COMMAND_TIMEOUT = '60s';
/** Set in the processes phase of the tests. Timing tests and benchmarks use the default lease. */
export const LEASE_MS = process.env['CACHECTL_TEST_LEASE_MS'];

export interface ClusterShape {
  /** With 0, only the meta peers start, and the first node that is added gets the shards. */
  readonly nodes: number;
  readonly replicas: number;
  readonly metaPeers?: number;
  /** The zone of a node, by its index from 0. Default: one zone per node. */
  readonly zoneOf?: (node: number) => string;
  /** The name of the node, by its number. Default: n1 and so on. */
  readonly nameOf?: (node: number) => string;
  readonly nodeFlags?: readonly string[];
  readonly metaFlags?: readonly string[];
  /** The `--store` of each meta peer, which replaces its directory. */
  readonly storeOf?: (peer: string) => string | undefined;
  /** The local address on which all processes listen. Default: 127.0.0.1. */
  readonly host?: string;
  /** Routes all connections through a proxy that can partition a node. */
  readonly isProxied?: boolean;
  /** Path of the command. Default: this build's. */
  readonly program?: string;
  /** With these files, every port requires TLS, and `port` of a node or proxy is its TLS port. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string };
  /** The token that the meta peers require. */
  readonly adminToken?: string;
  /**
   * A machine's folder from `cachectl init`. Processes start in it, with its config files and only
   * its tokens; their flags override names and addresses.
   */
  readonly machineFolder?: string;
  /** Whether nodes and proxies serve metrics. */
  readonly hasMetrics?: boolean;
}

/** One process, which can be restarted under the same name and port. */
export interface Part {
  readonly name: string;
  readonly port: number;
  readonly args: readonly string[];
  /** Which build it runs: the path of its command. */
  program: string;
  /** The most recently started process. */
  started?: Started;
  child?: ChildProcess;
}

export class ClusterProcesses implements AsyncDisposable {
  readonly metas: Part[] = [];
  readonly nodes: Part[] = [];
  readonly network: FaultProxy | undefined;
  /** The HTTP ports of all nodes and proxies, with `hasMetrics`. */
  readonly metricsPorts: number[] = [];
  /** The URL of the most recently started meta peer with `--http`. */
  consoleUrl = '';
  /** Holds the data directory of each process, by its name. Removed with the cluster. */
  readonly directory = mkdtempSync(join(tmpdir(), 'cachectl-cluster-'));
  readonly #shape: ClusterShape;
  readonly #started = new Set<Part>();
  /** The number of meta peers created so far. */
  #metas = 0;

  private constructor(shape: ClusterShape) {
    this.#shape = shape;
    if (shape.isProxied === true) this.network = new FaultProxy();
  }

  /** Chooses the names and ports of all processes, and starts none. */
  static async define(shape: ClusterShape): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(shape);
    await cluster.#defineMetas();
    for (let index = 0; index < shape.nodes; index++) await cluster.#defineNode();
    return cluster;
  }

  static async start(shape: ClusterShape): Promise<ClusterProcesses> {
    const cluster = await ClusterProcesses.define(shape);
    try {
      await cluster.start(...cluster.metas);
      if (LEASE_MS !== undefined) {
        const lease = { leaseMs: Number(LEASE_MS) };
        await until('the lease is set', async () => cluster.ask('meta.set-lease', lease));
      }
      await cluster.start(...cluster.nodes);
      if (shape.nodes > 0) await cluster.untilHealthy();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** The host that the processes announce. */
  get host(): string {
    return this.network === undefined ? this.#listenHost : PROXY_HOST;
  }

  get #listenHost(): string {
    return this.#shape.host ?? '127.0.0.1';
  }

  /** The addresses of the meta peers, for `--meta`. */
  get meta(): string {
    return this.metas.map(({ port }) => this.#place(port)).join(',');
  }

  /** The names and addresses of the meta peers, for `--peers`. */
  get peers(): string {
    return this.metas.map(({ name, port }) => `${name}=${this.#place(port)}`).join(',');
  }

  #place(port: number, host = this.host): string {
    return formatAddress({ host, port });
  }

  #clientListener(port: number): string[] {
    const flag = this.#shape.tls === undefined ? '--listen' : '--tls-listen';
    return [flag, this.#place(port, this.#listenHost)];
  }

  async #metricsListener(): Promise<string[]> {
    if (this.#shape.hasMetrics !== true) return [];
    const port = await freePort();
    this.metricsPorts.push(port);
    return ['--http', this.#place(port, this.#listenHost)];
  }

  /** Undefined without TLS. */
  get caFile(): string | undefined {
    return this.#shape.tls?.ca;
  }

  /** Environment variables with the certificates and the token. */
  get credentials(): Record<string, string> {
    const { tls, adminToken } = this.#shape;
    return {
      ...(tls && { CACHECTL_TLS_CERT: tls.cert, CACHECTL_TLS_KEY: tls.key }),
      ...(tls && { CACHECTL_TLS_CA: tls.ca, CACHECTL_TLS_MODE: 'require' }),
      ...(adminToken && { CACHECTL_ADMIN_TOKEN: adminToken, CACHECTL_META_TOKEN: adminToken }),
    };
  }

  /** The environment that `cachectl init` wrote for a role; undefined without a `machineFolder`. */
  tokensOf(role: string): NodeJS.Dict<string> | undefined {
    const { machineFolder } = this.#shape;
    if (machineFolder === undefined) return undefined;
    return parseEnv(readFileSync(join(machineFolder, `${role}.env`), 'utf8'));
  }

  /** Partitions the node from the other processes, and from clients unless `mayClientsPass`. */
  cutOff({ name, port }: Part, { mayClientsPass }: { readonly mayClientsPass: boolean }): void {
    const ports = mayClientsPass ? [port + BUS_PORT_OFFSET] : [port, port + BUS_PORT_OFFSET];
    this.network?.cut({ node: nodeIdOfName(name), ports });
  }

  node(name: string): Part {
    const part = this.nodes.find((one) => one.name === name);
    if (part === undefined) throw new Error(`there is no node ${name}`);
    return part;
  }

  /**
   * Starts one more node, which has no shards yet.
   *
   * @param host the host that it announces to the other nodes
   */
  async addNode(host = this.host): Promise<Part> {
    const part = await this.#defineNode(host);
    await this.start(part);
    return part;
  }

  /** Starts a proxy. */
  async startProxy(...flags: readonly string[]): Promise<Part> {
    const port = await freePort();
    const name = `proxy-${port}`;
    // The ports in the config file are the same for all proxies.
    const named = this.#shape.machineFolder === undefined ? [] : ['sentinel', 'reader'];
    const ports = await Promise.all(
      named.map(async (it) => `--tls-${it}-port=${await freePort()}`),
    );
    const args = [
      ...['proxy', 'start', '--name', name, ...this.#clientListener(port)],
      ...['--meta', this.meta, '--log-level', 'error', ...ports, ...flags],
      ...(await this.#metricsListener()),
    ];
    const part = this.#part(name, port, args);
    await this.start(part);
    return part;
  }

  async start(...parts: readonly Part[]): Promise<void> {
    await Promise.all(parts.map(async (part) => this.#start(part)));
  }

  async #start(part: Part): Promise<void> {
    const { machineFolder: cwd, tls } = this.#shape;
    const [role] = part.args;
    const config = cwd === undefined ? [] : ['--config', `${role}.yaml`];
    const environment = { ...process.env, ...(this.tokensOf(role) ?? this.credentials) };
    const options = { cwd, program: part.program };
    part.started = startCachectl([...part.args, ...config], environment, options);
    part.child = part.started.process;
    this.#started.add(part);
    const { input: line } = await part.started.line(/ serves /);
    const http = /and HTTP at (\S+)/.exec(line)?.[1];
    if (role === 'meta' && http) this.consoleUrl = `http${tls ? 's' : ''}://${http}/`;
  }

  /** Sends SIGKILL, and waits for the exit. */
  async kill(...parts: readonly Part[]): Promise<void> {
    await Promise.all(parts.map(async ({ started }) => started?.[Symbol.asyncDispose]()));
  }

  /** Sends SIGTERM, and waits for the exit. */
  async stop({ started }: Part): Promise<void> {
    started?.process.kill('SIGTERM');
    await started?.ended();
  }

  freeze({ child }: Part): void {
    child?.kill('SIGSTOP');
  }

  resume({ child }: Part): void {
    child?.kill('SIGCONT');
  }

  /** Replaces a meta peer with a new one, as described in docs/operations.md. */
  async replaceMeta(old: Part): Promise<Part> {
    const name = `m${++this.#metas}`;
    const port = await freePort();
    const { metaFlags = [] } = this.#shape;
    const args = [
      ...['meta', 'start', '--name', name, '--listen', this.#place(port, this.#listenHost)],
      ...['--data-dir', join(this.directory, name), '--log-level', 'error', ...metaFlags],
    ];
    const part = this.#part(name, port, args);
    await this.network?.forward(port);
    await this.start(part);
    await this.ask('meta.add', { name, address: this.#place(port) });
    await until(`${name} votes`, async () =>
      (await this.#peers()).some((peer) => peer.name === name && peer.isVoter),
    );
    await this.ask('meta.remove', { name: old.name });
    await this.stop(old);
    this.metas.splice(this.metas.indexOf(old), 1, part);
    return part;
  }

  /** Waits for an election if there is no leader. */
  async leader(): Promise<Part> {
    return until('a meta peer leads', async () => {
      const peers = await this.#peers();
      const leader = peers.find(({ role }) => role === 'leader');
      return this.metas.find(({ name }) => name === leader?.name) ?? fail(JSON.stringify(peers));
    });
  }

  async #peers(): Promise<readonly PeerView[]> {
    return (await this.ask('meta.peers', {})).peers;
  }

  /** Calls the admin API as a command would, without starting a process. */
  async ask<Name extends OperationName>(
    operation: Name,
    input: OperationInput<Name>,
  ): Promise<OperationOutput<Name>> {
    const addresses = this.metas.map(({ port }) => ({ host: this.host, port }));
    const { adminToken: token, tls } = this.#shape;
    return askPeers({ addresses, token, tlsCa: tls?.ca }, operation, input);
  }

  /** Runs a command against this cluster. */
  async cachectl(...args: readonly string[]): Promise<Ran> {
    const target = { CACHECTL_META: this.meta, CACHECTL_TIMEOUT: COMMAND_TIMEOUT };
    return cachectl(args, { ...this.credentials, ...target });
  }

  /** The `data` of a command's JSON output. Fails if there is none. */
  async data(...args: readonly string[]): Promise<unknown> {
    const { out, output } = await this.cachectl(...args, '-o', 'json');
    const envelope: unknown = JSON.parse(out);
    const data = envelope instanceof Object && 'data' in envelope ? envelope.data : undefined;
    return data ?? fail(`cachectl ${args.join(' ')}: ${output}`);
  }

  /** Waits until shards exist, and each is fully replicated. */
  async untilHealthy(): Promise<void> {
    await until('the cluster is healthy', async () => {
      const { health, shards, problems } = await this.ask('cluster.status', {});
      return health === 'healthy' ? shards.total > 0 : fail(`${health}: ${problems.join('; ')}`);
    });
  }

  /** Waits until the leader's view of a node satisfies `isDone`. */
  async untilNode({ name }: Part, isDone: (view: NodeView) => boolean): Promise<void> {
    const view = async () => (await this.ask('node.show', { node: name })).node;
    await until(`node ${name} satisfies ${String(isDone)}`, view, { isDone });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill(...this.#started);
    await this.network?.[Symbol.asyncDispose]();
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #defineMetas(): Promise<void> {
    const { metaPeers = 3, nodes, replicas, metaFlags = [], storeOf } = this.#shape;
    const ports: number[] = [];
    while (ports.length < metaPeers) ports.push(await freePort());
    const peers = ports.map((port, index) => `m${index + 1}=${this.#place(port)}`).join(',');
    for (const port of ports) {
      const name = `m${++this.#metas}`;
      const store = storeOf?.(name);
      const embedded = ['--peers', peers, '--data-dir', join(this.directory, name)];
      const args = [
        ...['meta', 'start', '--name', name, '--listen', this.#place(port, this.#listenHost)],
        ...(store === undefined ? embedded : ['--store', store]),
        ...(nodes > 0 ? ['--initial-nodes', String(nodes)] : []),
        ...['--replicas', String(replicas), '--log-level', 'error', ...metaFlags],
      ];
      this.metas.push(this.#part(name, port, args));
      await this.network?.forward(port);
    }
  }

  #part(name: string, port: number, args: readonly string[]): Part {
    const { program = cachectlBin } = this.#shape;
    return { name, port, args, program };
  }

  async #defineNode(host = this.host): Promise<Part> {
    const index = this.nodes.length;
    const { zoneOf = (node) => `z${node + 1}`, nodeFlags = [] } = this.#shape;
    const { nameOf = (node) => `n${node + 1}` } = this.#shape;
    const name = nameOf(index);
    const port = await freePort();
    const args = [
      ...['node', 'start', '--name', name, ...this.#clientListener(port), '--meta', this.meta],
      ...['--zone', zoneOf(index), '--machine', name, '--log-level', 'error', ...nodeFlags],
      ...['--announce-host', host],
      ...(nodeFlags.includes('--warm-restart') ? ['--data-dir', join(this.directory, name)] : []),
      ...(await this.#metricsListener()),
    ];
    await this.network?.forward(port);
    await this.network?.forward(port + BUS_PORT_OFFSET);
    const part = this.#part(name, port, args);
    this.nodes.push(part);
    return part;
  }
}
