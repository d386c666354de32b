/**
 * A cluster of real processes: meta peers and nodes, each started by the command that a person
 * would use, on ports of their own, to be killed, frozen and started again one by one.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import { formatAddress, nodeIdOfName } from '../../src/model/index.ts';
import type {
  OperationInput,
  OperationName,
  OperationOutput,
  PeerView,
} from '../../src/meta/admin/index.ts';
import { askPeers } from './admin.ts';
import { cachectlBin } from './cachectl.ts';
import { FaultProxy, PROXY_HOST } from './fault-proxy.ts';
import { BUS_PORT_OFFSET, freePort } from './redis-server.ts';

/** The timeout of commands that name none: a busy machine takes long. */
const PATIENCE = '60s';
const HEALTHY_ATTEMPTS = 600;
const HEALTHY_GAP_MS = 100;

export interface ClusterShape {
  readonly nodes: number;
  readonly replicas: number;
  readonly metaPeers?: number;
  /** By the number of the node, from 0. Default: one for each. */
  readonly zoneOf?: (node: number) => string;
  /** The name of the node, by its number. Default: n1 and so on. */
  readonly nameOf?: (node: number) => string;
  readonly nodeFlags?: readonly string[];
  readonly metaFlags?: readonly string[];
  /** Has the metadata, in the place of the directories of the peers; as `--store` takes it. */
  readonly store?: string | undefined;
  /** The address of this machine at which all listen. Default: 127.0.0.1. */
  readonly host?: string;
  /** All connections go through a proxy that can cut a node off. */
  readonly isProxied?: boolean;
  /** Path of the command. Default: this build's. */
  readonly program?: string;
  /** With these files, every port requires TLS, and `port` of a node or proxy is its TLS port. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string };
  /** The token that the meta peers require. */
  readonly adminToken?: string;
  /**
   * A machine's folder from `cachectl init`. Processes start in it, with its config files and only its
   * tokens; their flags override names and addresses.
   */
  readonly machineFolder?: string;
  /** Whether nodes and proxies serve metrics. */
  readonly hasMetrics?: boolean;
}

/** One process, which may be started again under the same name and port. */
export interface Part {
  readonly name: string;
  readonly port: number;
  readonly args: readonly string[];
  /** Which build it runs: the path of its command. */
  program: string;
  child: ChildProcess | undefined;
  /** The end of its standard error. */
  log?: string;
}

/** What came of a command. */
export interface Ran {
  readonly code: number | null;
  /** What it wrote to its output alone, and with what it said beside it. */
  readonly data: string;
  readonly output: string;
}

export interface ClusterStatus {
  readonly isHealthy: boolean;
  readonly shards: {
    readonly total: number;
    readonly healthy: number;
    readonly degraded: number;
    readonly down: number;
  };
}

export class ClusterProcesses implements AsyncDisposable {
  readonly metas: Part[] = [];
  readonly nodes: Part[] = [];
  readonly network: FaultProxy | undefined;
  /** The HTTP ports of all nodes and proxies, with `hasMetrics`. */
  readonly metricsPorts: number[] = [];
  /** Of the meta peer with `--http` that was started last. */
  consoleUrl = '';
  readonly #shape: ClusterShape;
  readonly #started = new Set<Part>();
  /** How many there have been. */
  #metas = 0;
  readonly #directory = mkdtempSync(join(tmpdir(), 'cachectl-cluster-'));

  private constructor(shape: ClusterShape) {
    this.#shape = shape;
    if (shape.isProxied === true) this.network = new FaultProxy();
  }

  static async start(shape: ClusterShape): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(shape);
    try {
      await cluster.#startMetas();
      for (let index = 0; index < shape.nodes; index++) await cluster.#define();
      await Promise.all(cluster.nodes.map(async (part) => cluster.start(part)));
      await cluster.untilHealthy();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** By which its processes are known. */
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

  /** Nothing passes between the node and the others; clients reach it all the same, if they may. */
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
   * @param host by which the others are to find it
   */
  async addNode(host = this.host): Promise<Part> {
    const part = await this.#define(host);
    await this.start(part);
    return part;
  }

  /** Starts a proxy. */
  async startProxy(...flags: readonly string[]): Promise<Part> {
    const port = await freePort();
    const name = `proxy-${port}`;
    const args = [
      ...['proxy', 'start', '--name', name, ...this.#clientListener(port)],
      ...['--meta', this.meta, '--log-level', 'error', ...flags],
      ...(await this.#metricsListener()),
    ];
    const part = this.#part(name, port, args);
    await this.start(part);
    return part;
  }

  async start(part: Part): Promise<void> {
    const { machineFolder: cwd } = this.#shape;
    const [role] = part.args;
    const config = cwd === undefined ? [] : ['--config', `${role}.yaml`];
    const child = spawn(process.execPath, [part.program, ...part.args, ...config], {
      cwd,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...(this.tokensOf(role) ?? this.credentials) },
    });
    part.child = child;
    this.#started.add(part);
    part.log = '';
    child.stderr.on('data', (chunk) => (part.log = `${part.log}${String(chunk)}`.slice(-4000)));
    for await (const line of createInterface(child.stdout)) {
      if (!line.includes(' serves ')) continue;
      const http = /and HTTP at (\S+)/.exec(line)?.[1];
      if (role === 'meta' && http) this.consoleUrl = `http${this.#shape.tls ? 's' : ''}://${http}/`;
      child.stdout.resume();
      return;
    }
    throw new Error(`${part.name} did not start: ${part.log}`);
  }

  /** Ends it as `kill -9` does; returns once it is gone. */
  async kill(part: Part): Promise<void> {
    const { child } = part;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'close');
    child.kill('SIGKILL');
    await ended;
  }

  /** Has it end in order; returns once it is gone. */
  async stop({ child }: Part): Promise<void> {
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'close');
    child.kill('SIGTERM');
    await ended;
  }

  freeze({ child }: Part): void {
    child?.kill('SIGSTOP');
  }

  resume({ child }: Part): void {
    child?.kill('SIGCONT');
  }

  /** Puts a new peer in the place of one that is there, as docs/operations.md has it. */
  async replaceMeta(old: Part): Promise<Part> {
    const name = `m${++this.#metas}`;
    const port = await freePort();
    const { metaFlags = [] } = this.#shape;
    const args = [
      ...['meta', 'start', '--name', name, '--listen', this.#place(port, this.#listenHost)],
      ...['--data-dir', join(this.#directory, name), '--log-level', 'error', ...metaFlags],
    ];
    const part = this.#part(name, port, args);
    await this.network?.forward(port);
    await this.start(part);
    await this.ask('meta.add', { name, address: this.#place(port) });
    await this.#until(`${name} votes`, async () =>
      (await this.#peers()).some((peer) => peer.name === name && peer.isVoter),
    );
    await this.ask('meta.remove', { name: old.name });
    await this.stop(old);
    this.metas.splice(this.metas.indexOf(old), 1, part);
    return part;
  }

  async leader(): Promise<Part> {
    const leader = (await this.#peers()).find(({ role }) => role === 'leader');
    const part = this.metas.find(({ name }) => name === leader?.name);
    if (part === undefined) throw new Error('nobody leads');
    return part;
  }

  async #peers(): Promise<readonly PeerView[]> {
    return (await this.ask('meta.peers', {})).peers;
  }

  /** Has an operation carried out as a command would, and starts no process for it. */
  async ask<Name extends OperationName>(
    operation: Name,
    input: OperationInput<Name>,
  ): Promise<OperationOutput<Name>> {
    const addresses = this.metas.map(({ port }) => ({ host: this.host, port }));
    const { adminToken: token, tls } = this.#shape;
    return askPeers({ addresses, token, tlsCa: tls?.ca }, operation, input);
  }

  /** @param isSo may fail meanwhile */
  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    let cause: unknown;
    for (let attempt = 0; attempt < HEALTHY_ATTEMPTS; attempt++) {
      try {
        if (await isSo()) return;
      } catch (error) {
        cause = error;
      }
      await sleep(HEALTHY_GAP_MS);
    }
    throw new Error(`it does not come about that ${what}`, { cause });
  }

  /** Runs a command of the admin client. */
  async cachectl(...args: readonly string[]): Promise<Ran> {
    const child = spawn(process.execPath, [cachectlBin, ...args, '--meta', this.meta], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...this.credentials, CACHECTL_TIMEOUT: PATIENCE },
    });
    let data = '';
    let output = '';
    child.stdout.on('data', (chunk) => {
      data += String(chunk);
      output += String(chunk);
    });
    child.stderr.on('data', (chunk) => (output += String(chunk)));
    const [code] = await once(child, 'close');
    return { code: typeof code === 'number' ? code : null, data, output };
  }

  /** What a command with `-o json` answers, without its envelope. */
  async data(...args: readonly string[]): Promise<unknown> {
    const ran = await this.cachectl(...args, '-o', 'json');
    const envelope: unknown = JSON.parse(ran.data);
    return envelope instanceof Object && 'data' in envelope ? envelope.data : undefined;
  }

  /** Waits until there are shards, and every one has all of its copies. */
  async untilHealthy(): Promise<void> {
    await this.#until('the cluster is healthy', async () => {
      const { health, shards, problems } = await this.ask('cluster.status', {});
      if (health !== 'healthy') throw new Error(problems.join('; '));
      return shards.total > 0;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const parts = [...this.#started];
    for (const part of parts) this.resume(part);
    await Promise.all(parts.map(async (part) => this.kill(part)));
    await this.network?.[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #startMetas(): Promise<void> {
    const { metaPeers = 3, nodes, replicas, metaFlags = [], store } = this.#shape;
    const ports: number[] = [];
    while (ports.length < metaPeers) ports.push(await freePort());
    const peers = ports.map((port, index) => `m${index + 1}=${this.#place(port)}`).join(',');
    for (const [index, port] of ports.entries()) {
      const name = `m${index + 1}`;
      this.#metas++;
      const args = [
        ...['meta', 'start', '--name', name, '--listen', this.#place(port, this.#listenHost)],
        ...(store === undefined ? ['--peers', peers] : ['--store', store]),
        ...['--data-dir', join(this.#directory, name), '--replicas', String(replicas)],
        ...['--initial-nodes', String(nodes), '--log-level', 'error', ...metaFlags],
      ];
      this.metas.push(this.#part(name, port, args));
      await this.network?.forward(port);
    }
    await Promise.all(this.metas.map(async (part) => this.start(part)));
  }

  #part(name: string, port: number, args: readonly string[]): Part {
    const { program = cachectlBin } = this.#shape;
    return { name, port, args, program, child: undefined };
  }

  async #define(host = this.host): Promise<Part> {
    const index = this.nodes.length;
    const { zoneOf = (node) => `z${node + 1}`, nodeFlags = [] } = this.#shape;
    const { nameOf = (node) => `n${node + 1}` } = this.#shape;
    const name = nameOf(index);
    const port = await freePort();
    const args = [
      ...['node', 'start', '--name', name, ...this.#clientListener(port), '--meta', this.meta],
      ...['--zone', zoneOf(index), '--machine', name, '--log-level', 'error', ...nodeFlags],
      ...['--announce-host', host],
      ...(nodeFlags.includes('--warm-restart') ? ['--data-dir', join(this.#directory, name)] : []),
      ...(await this.#metricsListener()),
    ];
    await this.network?.forward(port);
    await this.network?.forward(port + BUS_PORT_OFFSET);
    const part = this.#part(name, port, args);
    this.nodes.push(part);
    return part;
  }
}
