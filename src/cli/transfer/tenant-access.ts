/** The cachectl side of a transfer: a tenant, and connections to its namespaces. */
import { CachectlError } from '../../model/errors.ts';
import { formatSize } from '../../model/quantities.ts';
import { ReplyError, replyText } from '../../base/resp/index.ts';
import { Server, type Endpoint, type Selection } from '../../tools/transfer/index.ts';
import type { AdminClient } from '../admin/admin-client.ts';
import { targetOf, type ClusterTarget } from '../admin/cluster-target.ts';
import { readCallSettings } from '../data/data-client.ts';
import { toCachectlError } from '../failure.ts';
import { cacheEndpoint } from './endpoints.ts';

/** The settings needed to recreate a namespace. */
export interface NamespaceSettings {
  readonly name: string;
  readonly oneShard: boolean;
  readonly maxMemoryBytes?: number | undefined;
}

type Flags = Readonly<Record<string, unknown>>;

const DEFAULT = 'default';
/** `TENANT[/NAMESPACE][:USER]` */
const LOGIN = /^([^/:]*)(?:\/([^:]*))?(?::(.*))?$/;
const NAMESPACE = /^ns\d+:name=([^,]+),one_shard=(\d),maxmemory=(\d+),created=(\d+)/gm;

export class TenantAccess {
  readonly name: string;
  /** The namespace of the login. */
  readonly current: string;
  /** Whether `--tenant` names that namespace. */
  readonly isNamespaceNamed: boolean;
  /** Nodes report it only to the tenant `default`. */
  readonly otherTenants: number;
  /** Undefined if the nodes are too old to list them, and the meta peers did not either. */
  namespaces: readonly NamespaceSettings[] | undefined;
  readonly #endpoint: Endpoint;
  readonly #flags: Flags;
  readonly #user: string | undefined;
  /** Identifies the tenant across connections to nodes and to meta peers. */
  readonly #createdAtMs: number | undefined;
  readonly #isStandalone: boolean;
  readonly #runId: string | undefined;

  private constructor({ endpoint, info, isCluster }: Server, flags: Flags, section: string) {
    const field = (name: string) => new RegExp(`^${name}:(.+)$`, 'm').exec(section)?.[1];
    const login = LOGIN.exec(endpoint.username ?? DEFAULT);
    this.#endpoint = { ...endpoint, yields: true };
    this.#flags = flags;
    this.#runId = info.get('run_id');
    this.name = field('tenant') ?? login?.at(1) ?? DEFAULT;
    this.current = field('namespace') ?? login?.at(2) ?? DEFAULT;
    this.isNamespaceNamed = login?.at(2) !== undefined;
    this.otherTenants = Number(field('other_tenants') ?? 0);
    this.#user = field('user') ?? login?.at(3);
    // A proxy reports 0, and so does a standalone node except to a bare `INFO` in database 0.
    this.#isStandalone = !isCluster && info.get('cluster_enabled') === '1';
    const rows = [...section.matchAll(NAMESPACE)];
    this.#createdAtMs = rows.filter((row) => row[1] === DEFAULT).map((row) => Number(row[4]))[0];
    if (this.#isStandalone || info.get('server_name') !== 'cachectl') {
      this.namespaces = [{ name: this.current, oneShard: false }];
    } else if (rows.length > 0) {
      this.namespaces = rows.map(([, name, oneShard, bytes]) => ({
        name,
        oneShard: oneShard === '1',
        maxMemoryBytes: bytes === '0' ? undefined : Number(bytes),
      }));
    }
  }

  /** Logs in, and learns the tenant's namespaces. */
  static async open(role: Endpoint['role'], flags: Flags): Promise<TenantAccess> {
    // Without `yields`: a standalone node identifies itself only to a client with no library name.
    using server = await Server.connect(await cacheEndpoint(role, flags));
    // During an upgrade, only some nodes have the section.
    const replies = [...(await server.askAll('INFO', 'namespaces')).values()];
    const texts = replies.map((reply) => (reply instanceof ReplyError ? '' : replyText(reply)));
    const access = new TenantAccess(server, flags, texts.find((text) => text !== '') ?? '');
    access.namespaces ??= await access.#listByMetaPeers();
    return access;
  }

  /** @param selection for a target: its databases are translated */
  connect(namespace: string, selection?: Selection): Promise<Server> {
    const endpoint = { ...this.#endpoint, databases: selection?.databases };
    if (namespace === this.current) return Server.connect(endpoint);
    const username = `${this.name}/${namespace}${this.#user === undefined ? '' : `:${this.#user}`}`;
    return Server.connect({ ...endpoint, username, password: endpoint.password ?? '' });
  }

  /** The same through every node and proxy of a cluster. A standalone node's ends with its process. */
  identityOf(namespace: string): string {
    const owner = this.#isStandalone ? this.#runId : (this.#createdAtMs ?? this.#runId);
    return `${owner} ${this.name}/${namespace}`;
  }

  /** Whether the namespace exists; true if that is unknown. */
  has(namespace: string): boolean {
    return this.namespaces?.some(({ name }) => name === namespace) ?? true;
  }

  /** @throws {CachectlError} if it is known to lack one of them */
  require(namespaces: Iterable<string>): void {
    const missing = [...namespaces].find((name) => !this.has(name));
    if (missing === undefined) return;
    const hint = this.#isStandalone
      ? 'A standalone node has no namespaces. Map to a database number.'
      : `Create it with: cachectl namespace create ${this.name} ${missing}`;
    const message = `namespace '${this.name}/${missing}' not found`;
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', message, { hint });
  }

  /** Creates namespaces through the meta peers, and waits until the nodes accept logins to them. */
  async create(namespaces: readonly NamespaceSettings[]): Promise<void> {
    if (namespaces.length === 0) return;
    const lack = `the tenant '${this.name}' lacks the namespace ${namespaces.map(({ name }) => `'${name}'`).join(', ')}`;
    if (this.#isStandalone) {
      throw new CachectlError('ERR_CACHECTL_NOT_FOUND', lack, {
        hint: 'A standalone node has no namespaces. Extract the RDB files with `tar -xf`, and import one.',
      });
    }
    try {
      await this.#administer(targetOf(this.#flags), (client) => this.#create(client, namespaces));
    } catch (thrown) {
      const { code, message, cause } = toCachectlError(thrown);
      const commands = namespaces.map((it) => commandFor(this.name, it)).join('; ');
      throw new CachectlError(code, `${lack}, and cannot create it: ${message}`, {
        cause,
        hint: `Select the cluster with --meta or a context and set CACHECTL_ADMIN_TOKEN, or run: ${commands}`,
      });
    }
    for (const { name } of namespaces) await this.#untilOpen(name);
  }

  async #create(client: AdminClient, namespaces: readonly NamespaceSettings[]): Promise<void> {
    const tenant = this.name;
    const { namespace } = await client.ask('namespace.show', { tenant, name: DEFAULT });
    // With --address, the context can be that of another cluster.
    if (namespace.createdAtMs !== (this.#createdAtMs ?? namespace.createdAtMs)) {
      throw new CachectlError('ERR_CACHECTL_FAILED', 'the meta peers are those of another cluster');
    }
    for (const { name, oneShard, maxMemoryBytes } of namespaces) {
      const limit = maxMemoryBytes === undefined ? {} : { maxMemoryBytes };
      await client.ask('namespace.create', { tenant, name, oneShard, ...limit });
    }
  }

  /** Nodes learn of a namespace shortly after it is committed. */
  async #untilOpen(name: string): Promise<void> {
    using server = await Server.connect(this.#endpoint);
    const pending = new ReplyError(`TRYAGAIN a node does not know the namespace '${name}' yet`);
    for (const retry = server.retry(); ; await retry.after(pending)) {
      try {
        using own = await this.connect(name);
        await own.askAll('PING');
        return;
      } catch (error) {
        if (toCachectlError(error).code !== 'ERR_CACHECTL_AUTH') throw error;
      }
    }
  }

  /** Asks the meta peers, but only if the nodes were found through them. */
  async #listByMetaPeers(): Promise<NamespaceSettings[] | undefined> {
    const { cluster } = readCallSettings(this.#flags);
    if (cluster === undefined) return undefined;
    const listing = this.#administer(cluster, (client) =>
      client.ask('namespace.list', { tenant: this.name }),
    );
    const found = await listing.catch(() => undefined);
    return found?.namespaces.map(({ name, slot, maxMemoryBytes }) => ({
      name,
      oneShard: slot !== undefined,
      maxMemoryBytes,
    }));
  }

  async #administer<T>(
    cluster: ClusterTarget,
    use: (client: AdminClient) => Promise<T>,
  ): Promise<T> {
    const admin = await import('../admin/admin-client.ts');
    const client = new admin.AdminClient(cluster, this.#endpoint.timeoutMs);
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }
}

function commandFor(tenant: string, { name, oneShard, maxMemoryBytes }: NamespaceSettings): string {
  const limit = maxMemoryBytes === undefined ? '' : ` --max-memory ${formatSize(maxMemoryBytes)}`;
  return `cachectl namespace create ${tenant} ${name}${oneShard ? ' --one-shard' : ''}${limit}`;
}
