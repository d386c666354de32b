/**
 * The deployment shapes, started as real processes. Nothing here imports the test runner, so
 * scripts can start a shape too:
 *
 *     await using shape = await startProduction();
 *     const { username, password } = shape.account.login;
 *     new Redis({ port: shape.ports[0], username, password, tls: { ca: shape.ca } });
 */
import { readFileSync } from 'node:fs';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_TENANT, slotOfKey } from '../../src/model/index.ts';
import type { OperationInput } from '../../src/meta/admin/index.ts';
import { startCachectl, type Started } from '../harness/cachectl.ts';
import {
  ClusterProcesses,
  type ClusterShape as ProcessesShape,
  type Part,
} from '../harness/cluster-processes.ts';
import { freeStandalonePort } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import { initCluster } from './recipe.ts';
import { TAG } from './tag.ts';
import { until } from '../harness/until.ts';

const SECRET = 'conformance-secret';
const SHARDS = 8;
const SWITCH_INTERVAL_MS = 150;

export interface Login {
  readonly username: string;
  readonly password: string;
}

export interface Account {
  readonly tenant: string;
  /** The tenant's own login, which no ACL restricts. */
  readonly owner: Login;
  /** The login of applications: an ACL user in the production shape. */
  readonly login: Login;
}

export interface AccountOptions {
  readonly limits?: Omit<OperationInput<'tenant.create'>, 'name'>;
  /** Values by guardrail name, all enforced. */
  readonly guardrails?: Readonly<Record<string, string>>;
  /** ACL rules of `login`. Default: `login` is the owner. */
  readonly rules?: string;
  /** Puts both logins into a namespace with one shard. */
  readonly isOneShard?: boolean;
}

/** Every guard is active, with limits that ordinary traffic stays below. */
const PRODUCTION_ACCOUNT = {
  limits: {
    policy: 'noeviction',
    maxMemoryBytes: 512 * 1024 ** 2,
    maxQps: 1_000_000,
    maxConnections: 5000,
    maxBandwidthBytes: 8 * 1024 ** 3,
  },
  guardrails: {
    'max-key-size': '64kb',
    'max-value-size': '64mb',
    'max-scan': '10000000',
    'max-pipeline': '1000000',
    'denied-commands': 'debug',
  },
  rules: '+@all -@admin ~* &*',
} satisfies AccountOptions;

const enforced = (values: Readonly<Record<string, string>>) =>
  Object.fromEntries(
    Object.entries(values).map(([rule, value]) => [rule, { value, mode: 'enforce' } as const]),
  );

export abstract class Shape implements AsyncDisposable {
  /** The ports for non-cluster clients: of the standalone node, or of the proxies. */
  abstract readonly ports: readonly number[];
  /** The account of applications. */
  abstract readonly account: Account;
  /** The login of the tenant `default`, which may run admin commands. */
  abstract readonly operator: Login;
  /** The CA certificate; undefined without TLS. */
  abstract readonly ca: Buffer | undefined;

  /** One line for each process that has exited or logged an error. */
  abstract failures(): string[];
  abstract [Symbol.asyncDispose](): Promise<void>;

  /** Opens a connection, which is unauthenticated if there is no `login`. */
  async connect(port: number, login?: Login): Promise<WireClient> {
    const client = await (this.ca ? WireClient.overTls(port, this.ca) : WireClient.to(port));
    if (login === undefined) return client;
    const reply = String(await client.ask('AUTH', login.username, login.password));
    if (reply === '+OK\r\n') return client;
    await client[Symbol.asyncDispose]();
    throw new Error(`AUTH ${login.username} at port ${port}: ${reply}`);
  }
}

class StandaloneShape extends Shape {
  readonly ports: readonly number[];
  readonly operator = { username: DEFAULT_TENANT, password: SECRET };
  readonly account = { tenant: DEFAULT_TENANT, owner: this.operator, login: this.operator };
  readonly ca = undefined;
  readonly #node: Started;

  constructor(port: number, node: Started) {
    super();
    this.ports = [port];
    this.#node = node;
  }

  failures(): string[] {
    return failuresOf({ name: 'node', started: this.#node });
  }

  /** SIGTERM lets a node with several processes stop its children. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#node.process.kill('SIGTERM');
    await this.#node.ended();
  }
}

export class ClusterShape extends Shape {
  readonly cluster: ClusterProcesses;
  readonly proxies: Part[] = [];
  readonly ca: Buffer | undefined;
  operator: Login = { username: DEFAULT_TENANT, password: '' };
  account: Account = { tenant: DEFAULT_TENANT, owner: this.operator, login: this.operator };
  readonly #defaults: AccountOptions;
  #names = 0;

  /** @param defaults apply to every account that is created */
  constructor(cluster: ClusterProcesses, ca: Buffer | undefined, defaults: AccountOptions) {
    super();
    this.cluster = cluster;
    this.ca = ca;
    this.#defaults = defaults;
  }

  get ports(): number[] {
    return this.proxies.map(({ port }) => port);
  }

  /** Creates a tenant, and returns once every node and proxy knows all of its settings. */
  async createAccount(options: AccountOptions = {}, name?: string): Promise<Account> {
    const tenant = name ?? `tenant${++this.#names}`;
    const limits = { ...this.#defaults.limits, ...options.limits };
    const { secret } = await this.cluster.ask('tenant.create', { name: tenant, ...limits });
    const guardrails = enforced({ ...this.#defaults.guardrails, ...options.guardrails });
    if (Object.keys(guardrails).length > 0) {
      await this.cluster.ask('guardrail.set', { tenant, rules: guardrails });
    }
    if (options.isOneShard === true) {
      await this.cluster.ask('namespace.create', { tenant, name: 'jobs', oneShard: true });
    }
    const username = options.isOneShard === true ? `${tenant}/jobs` : tenant;
    const owner = { username, password: secret };
    const account = { tenant, owner, login: owner };
    const rules = options.rules ?? this.#defaults.rules;
    const [user] = await this.createUsers(account, [rules ?? 'on']);
    return rules === undefined ? account : { ...account, login: user };
  }

  /** Creates one user for each string of rules, and returns once they can log in everywhere. */
  async createUsers({ tenant, owner }: Account, rules: readonly string[]): Promise<Login[]> {
    const logins: Login[] = [];
    for (const each of rules) {
      const name = `user${++this.#names}`;
      const input = { tenant, name, rules: each, isExact: true };
      const { secret } = await this.cluster.ask('user.create', input);
      logins.push({ username: `${owner.username}:${name}`, password: secret ?? '' });
    }
    await this.settle();
    return logins;
  }

  /**
   * Returns once every node and proxy has all earlier changes to tenants, guardrails and users.
   * Changes arrive in order, so it waits for a marker user. Failed logins would be delayed.
   */
  async settle(): Promise<void> {
    const marker = { tenant: DEFAULT_TENANT, name: `marker${++this.#names}` };
    await this.cluster.ask('user.create', { ...marker, rules: 'on' });
    await Promise.all(
      [...this.cluster.nodes, ...this.proxies].map(async ({ name, port }) => {
        await using client = await this.connect(port);
        await until(`${name} has the current metadata`, async () => {
          const reply = await client.ask('ACL', 'USERS');
          const { username, password } = this.operator;
          if (reply.includes('NOAUTH')) await client.ask('AUTH', username, password);
          return reply.includes(`\n${marker.name}\r`);
        });
      }),
    );
    await this.cluster.ask('user.delete', marker);
  }

  /** The operation count of each tenant, from the metrics of all nodes and proxies. */
  async operationsByTenant(): Promise<Map<string, number>> {
    const { ca } = this;
    const token = this.cluster.tokensOf('node')?.['CACHECTL_METRICS_TOKEN'];
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const sums = new Map<string, number>();
    for (const port of this.cluster.metricsPorts) {
      const options = { host: '127.0.0.1', port, path: '/metrics', agent: false, headers };
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const request = ca ? getHttps({ ...options, ca }, resolve) : getHttp(options, resolve);
        request.on('error', reject);
      });
      const counts = /^cachectl_operations_total\{.*tenant="(\w+)".* (\d+)$/gm;
      for (const [, tenant, count] of (await text(response)).matchAll(counts)) {
        sums.set(tenant, (sums.get(tenant) ?? 0) + Number(count));
      }
    }
    return sums;
  }

  /** The shard of the keys that contain `TAG`. */
  async shard(): Promise<{ id: number; primary: Part; replica: Part }> {
    const slot = slotOfKey(Buffer.from(TAG), 0, TAG.length);
    return until('the shard has a primary and a replica', async () => {
      const { shards } = await this.cluster.ask('shard.list', {});
      const shard = shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
      const [primary, replica] = ['primary', 'replica'].map((wanted) =>
        shard?.copies.find(({ role }) => role === wanted),
      );
      if (shard?.health !== 'healthy' || !primary || !replica) return false;
      const [first, second] = [primary, replica].map(({ name }) => this.cluster.node(name));
      return { id: shard.id, primary: first, replica: second };
    });
  }

  /** Performs a planned failover of that shard; returns the former primary. */
  async switchShard(): Promise<Part> {
    const { id, primary, replica } = await this.shard();
    await until('the failover is accepted', async () =>
      this.cluster.ask('shard.failover', { shard: id, to: replica.name }),
    );
    await until('the replica is promoted', async () => (await this.shard()).primary === replica);
    return primary;
  }

  /** Switches that shard back and forth until the result is disposed. */
  keepSwitching(): AsyncDisposable & { readonly switches: number } {
    const state = { switches: 0, isOn: true };
    const loop = (async () => {
      for (; state.isOn; state.switches++) {
        const startMs = Date.now();
        await this.switchShard();
        // Keeps the shard available most of the time, even on a slow machine.
        await sleep(SWITCH_INTERVAL_MS + 2 * (Date.now() - startMs));
      }
    })();
    // Disposing reports the error.
    loop.catch(() => {});
    return Object.assign(state, {
      async [Symbol.asyncDispose]() {
        state.isOn = false;
        await loop;
      },
    });
  }

  failures(): string[] {
    return [...this.cluster.metas, ...this.cluster.nodes, ...this.proxies].flatMap(failuresOf);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}

function failuresOf({ name, started }: Pick<Part, 'name' | 'started'>): string[] {
  const { process: child, log = '' } = started ?? {};
  const exit = child?.exitCode ?? child?.signalCode ?? null;
  if (exit !== null) return [`${name} exited with ${exit}: ${log}`];
  return log.includes('"level":"error"') ? [`${name} logged an error: ${log}`] : [];
}

/** A standalone node with a secret. */
export async function startStandalone(processes = 1, ...flags: string[]): Promise<StandaloneShape> {
  const port = await freeStandalonePort(processes);
  const node = startCachectl(
    [
      ...['node', 'start', '--listen', `127.0.0.1:${port}`, '--processes', `${processes}`],
      ...['--policy', 'noeviction', '--log-level', 'error', ...flags],
    ],
    { CACHECTL_SECRET: SECRET },
  );
  const shape = new StandaloneShape(port, node);
  await node.line(/ serves /);
  return shape;
}

/** Three nodes and one proxy without TLS, and a tenant without limits. */
export async function startCluster(...nodeFlags: string[]): Promise<ClusterShape> {
  const defaults = { limits: { policy: 'noeviction' } } as const;
  return startClusterShape({ nodeFlags }, 1, defaults, async (shape) => {
    const { secret } = await shape.cluster.ask('tenant.rotate-secret', { name: DEFAULT_TENANT });
    shape.operator = { username: DEFAULT_TENANT, password: secret };
    shape.account = await shape.createAccount({}, 'shop');
  });
}

/**
 * Set up by `init` and `apply`: TLS only, join tokens, two proxies, and a tenant with quotas,
 * guardrails and an ACL user.
 */
export async function startProduction(...nodeFlags: string[]): Promise<ClusterShape> {
  const files = await initCluster();
  const { limits, guardrails, rules } = PRODUCTION_ACCOUNT;
  const secret = { file: 'secrets/app' };
  const manifest = files.writeManifest({
    default: { secret: { file: 'secrets/default' } },
    shop: {
      ...{ secret, policy: limits.policy, 'max-memory': limits.maxMemoryBytes },
      ...{ 'max-qps': limits.maxQps, 'max-connections': limits.maxConnections },
      'max-bandwidth': limits.maxBandwidthBytes,
      guardrails: enforced(guardrails),
      users: { app: { rules, exact: true, secret } },
    },
  });
  return startClusterShape({ ...files.shape, nodeFlags }, 2, PRODUCTION_ACCOUNT, async (shape) => {
    const { exit, output } = await shape.cluster.cachectl('apply', '-f', manifest);
    if (exit !== 0) throw new Error(`cachectl apply: ${output}`);
    shape.operator = { username: DEFAULT_TENANT, password: files.secret('default') };
    const owner = { username: 'shop', password: files.secret('app') };
    shape.account = { tenant: 'shop', owner, login: { ...owner, username: 'shop:app' } };
    await shape.settle();
  });
}

async function startClusterShape(
  options: Partial<ProcessesShape>,
  proxies: number,
  defaults: AccountOptions,
  createTenants: (shape: ClusterShape) => Promise<void>,
): Promise<ClusterShape> {
  const cluster = await ClusterProcesses.start({
    ...{ nodes: 3, replicas: 1, metaPeers: 1, hasMetrics: true },
    metaFlags: ['--shards', `${SHARDS}`, '--http', '127.0.0.1:0'],
    ...options,
  });
  const shape = new ClusterShape(cluster, options.tls && readFileSync(options.tls.ca), defaults);
  try {
    // As Redis does, they answer nothing before a login. `proxy-sentinel.test.ts` has the default.
    const started = Array.from({ length: proxies }, async () =>
      cluster.startProxy('--sentinel-auth=yes'),
    );
    shape.proxies.push(...(await Promise.all(started)));
    await createTenants(shape);
    return shape;
  } catch (error) {
    await shape[Symbol.asyncDispose]();
    throw error;
  }
}
