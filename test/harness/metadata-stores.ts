/**
 * Real three-member clusters of etcd, ZooKeeper and Consul, for tests of external metadata stores.
 * If a server is missing, its tests are skipped with a notice.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from './redis-server.ts';
import { until } from './until.ts';
import { reportMissing } from './missing.ts';

export type StoreKind = 'etcd' | 'zookeeper' | 'consul';

const MEMBERS = [1, 2, 3];
const ZOOKEEPER_JAR = '/usr/share/java/zookeeper.jar';
const PACKAGES = {
  etcd: 'Debian: apt-get install etcd-server',
  zookeeper: 'Debian: apt-get install zookeeper default-jre-headless',
  consul: 'conda-forge: consul',
};

/** Returns true, and prints a notice, if the server is missing. */
export function storeIsMissing(kind: StoreKind): boolean {
  const runs = (program: string, flag: string) => spawnSync(program, [flag]).status === 0;
  const isThere =
    kind === 'zookeeper'
      ? existsSync(ZOOKEEPER_JAR) && runs('java', '-version')
      : runs(kind, '--version');
  if (isThere) return false;
  reportMissing(kind, PACKAGES[kind], { isOptional: true });
  return true;
}

/** etcd limits that are lower than in any real deployment. */
const SHORT = {
  'heartbeat-interval': 50,
  'election-timeout': 500,
  'max-txn-ops': 4,
  'max-request-bytes': 65_536,
  'auto-compaction-mode': 'revision',
  'auto-compaction-retention': 1,
  'quota-backend-bytes': 16 * 1024 * 1024,
};

interface Ports {
  readonly client: number;
  readonly peer: number;
  /** ZooKeeper's elections, and Consul's gossip. */
  readonly election: number;
}

interface Options {
  /** Use the store's default timeouts and limits instead of lower ones. */
  readonly isAsShipped?: boolean;
  /** The initial data, from `etcdctl snapshot save`. */
  readonly etcdSnapshot?: Buffer | undefined;
}

export class MetadataStoreServers implements AsyncDisposable {
  readonly #kind: StoreKind;
  readonly #directory = mkdtempSync(join(tmpdir(), 'cachectl-store-'));
  readonly #ports = new Map<number, Ports>();
  readonly #running = new Map<number, ChildProcess>();

  readonly #isAsShipped: boolean;

  private constructor(kind: StoreKind, isAsShipped: boolean) {
    this.#kind = kind;
    this.#isAsShipped = isAsShipped;
  }

  static async start(
    kind: StoreKind,
    { isAsShipped = false, etcdSnapshot }: Options = {},
  ): Promise<MetadataStoreServers> {
    const servers = new MetadataStoreServers(kind, isAsShipped);
    for (const member of MEMBERS) {
      const [client, peer, election] = [await freePort(), await freePort(), await freePort()];
      servers.#ports.set(member, { client, peer, election });
      if (etcdSnapshot !== undefined) servers.#restoreEtcd(member, etcdSnapshot);
    }
    await Promise.all(MEMBERS.map(async (member) => servers.startMember(member)));
    return servers;
  }

  /** The members' client ports. */
  get ports(): readonly number[] {
    return [...this.#ports.values()].map(({ client }) => client);
  }

  /** For `--store`. */
  get url(): string {
    return this.urlAt(this.ports);
  }

  /** @param ports ports that reach the members */
  urlAt(ports: readonly number[], user = ''): string {
    const members = ports.map((port) => `127.0.0.1:${port}`);
    return `${this.#kind}://${user}${members.join(',')}/cachectl/test`;
  }

  /** Restarts all members with their data swapped for a spare copy, which is initially empty. */
  async exchangeData(): Promise<void> {
    await Promise.all(MEMBERS.map(async (member) => this.killMember(member)));
    const [data, aside, between] = ['data', 'aside', 'between'].map((name) =>
      join(this.#directory, name),
    );
    mkdirSync(aside, { recursive: true });
    renameSync(data, between);
    renameSync(aside, data);
    renameSync(between, aside);
    await Promise.all(MEMBERS.map(async (member) => this.startMember(member)));
  }

  /** @param member 1 to 3 */
  async startMember(member: number): Promise<void> {
    const [program, args] = {
      etcd: () => this.#etcd(member),
      zookeeper: () => this.#zooKeeper(member),
      consul: () => this.#consul(member),
    }[this.#kind]();
    mkdirSync(join(this.#directory, 'data'), { recursive: true });
    const child = spawn(program, args, { stdio: 'ignore' });
    this.#running.set(member, child);
    await untilOpen(this.#portsOf(member).client);
  }

  async killMember(member: number): Promise<void> {
    const child = this.#running.get(member);
    this.#running.delete(member);
    if (child === undefined || child.exitCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  /** Freezes or resumes a member. While frozen, it keeps its connections but does not answer. */
  signalMember(member: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running.get(member)?.kill(signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(MEMBERS.map(async (member) => this.killMember(member)));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #portsOf(member: number): Ports {
    const ports = this.#ports.get(member);
    if (ports === undefined) throw new Error(`there is no member ${member}`);
    return ports;
  }

  /** Needs no `etcdctl`: drops the checksum, and resets the applied index for a new Raft log. */
  #restoreEtcd(member: number, snapshot: Buffer): void {
    const database = snapshot.toString('latin1', 0, snapshot.length - 32);
    const reset = database.replaceAll(/(?<=consistent_index).{8}/gs, '\0'.repeat(8));
    const directory = join(this.#directory, 'data', `e${member}`, 'member/snap');
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'db'), reset, 'latin1');
  }

  #etcd(member: number): readonly [string, readonly string[]] {
    const { client, peer } = this.#portsOf(member);
    const at = (port: number): string => `http://127.0.0.1:${port}`;
    const cluster = [...this.#ports].map(([one, ports]) => `e${one}=${at(ports.peer)}`).join();
    const options = {
      name: `e${member}`,
      'data-dir': join(this.#directory, 'data', `e${member}`),
      'listen-client-urls': at(client),
      'advertise-client-urls': at(client),
      'listen-peer-urls': at(peer),
      'initial-advertise-peer-urls': at(peer),
      'initial-cluster': cluster,
      ...(this.#isAsShipped ? {} : SHORT),
    };
    return ['etcd', Object.entries(options).map(([name, value]) => `--${name}=${value}`)];
  }

  #consul(member: number): readonly [string, readonly string[]] {
    const { client, peer, election } = this.#portsOf(member);
    const config = {
      ...{ server: true, bootstrap_expect: MEMBERS.length, node_name: `c${member}` },
      ...{ bind_addr: '127.0.0.1', client_addr: '127.0.0.1', disable_update_check: true },
      data_dir: join(this.#directory, 'data', `c${member}`),
      ports: { http: client, server: peer, serf_lan: election, serf_wan: -1, dns: -1 },
      retry_join: [...this.#ports.values()].map((ports) => `127.0.0.1:${ports.election}`),
      retry_interval: '1s',
      ...(this.#isAsShipped ? {} : { performance: { raft_multiplier: 1 } }),
    };
    const file = join(this.#directory, `c${member}.json`);
    writeFileSync(file, JSON.stringify(config));
    return ['consul', ['agent', '-config-file', file]];
  }

  #zooKeeper(member: number): readonly [string, readonly string[]] {
    const directory = join(this.#directory, 'data', `z${member}`);
    mkdirSync(directory, { recursive: true });
    const servers = [...this.#ports].map(
      ([one, { peer, election }]) => `server.${one}=127.0.0.1:${peer}:${election}`,
    );
    const lines = [
      ...(this.#isAsShipped
        ? ['tickTime=2000', 'initLimit=10', 'syncLimit=5']
        : ['tickTime=200', 'initLimit=50', 'syncLimit=10']),
      'admin.enableServer=false',
      ...[`dataDir=${directory}`, `clientPort=${this.#portsOf(member).client}`],
      ...['clientPortAddress=127.0.0.1', ...servers],
    ];
    const file = join(directory, 'zoo.cfg');
    writeFileSync(file, lines.join('\n'));
    writeFileSync(join(directory, 'myid'), `${member}`);
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    return ['java', ['-Xmx64m', '-XX:TieredStopAtLevel=1', '-cp', ZOOKEEPER_JAR, main, file]];
  }
}

async function untilOpen(port: number): Promise<void> {
  await until(`port ${port} is open`, async () => {
    const socket = connect({ host: '127.0.0.1', port });
    await once(socket, 'connect').finally(() => socket.destroy());
  });
}
