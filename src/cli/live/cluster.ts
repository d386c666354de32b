/** The processes of a live cluster, as a scenario describes them, and the faults that they take. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '../../base/runtime/index.ts';
import { CachectlError } from '../../model/errors.ts';
import type { ServiceFile } from '../../sim/scenarios/service/schema.ts';
import { members, type Member } from '../../sim/scenarios/service/topology.ts';
import { LocalPart, type PartPlan } from '../processes/local-part.ts';
import { IMPAIRED_VARIABLE } from '../processes/partition.ts';
import type { Guardian } from './guardian.ts';
import { rulesOf, type LinkFault } from './link-faults.ts';
import { HOST, reservePorts, type Ports } from './ports.ts';

type Role = PartPlan['role'];

/** A node listens for clients, for replication and for replica reads. */
const PORT_COUNTS: Readonly<Record<Role, number>> = { meta: 1, node: 3, proxy: 1 };

const roleOf = (name: string): Role =>
  name.startsWith('m') ? 'meta' : name.startsWith('n') ? 'node' : 'proxy';

export interface LiveClusterOptions {
  readonly service: ServiceFile;
  readonly guardian: Guardian;
  /** The path of `bin/cachectl.js`. */
  readonly program: string;
  /** Reports a process that exits without being asked to. */
  readonly warn: (message: string) => void;
}

export class LiveCluster {
  readonly #options: LiveClusterOptions;
  readonly #members = new Map<string, Member & { readonly ports: readonly number[] }>();
  /** The members that have been started and not stopped since. */
  readonly #running = new Map<string, { part: LocalPart; started: Promise<void> }>();
  /** Every process that may still exist. */
  readonly #parts = new Set<LocalPart>();
  readonly #linkFaults = new Set<LinkFault>();
  #ports: Ports | undefined;
  #isClosed = false;

  constructor(options: LiveClusterOptions) {
    this.#options = options;
  }

  /** The client addresses of the members that the cluster starts with. */
  addresses(role: Role): Address[] {
    return this.#initial(role).map((name) => ({ host: HOST, port: this.#portsOf(name)[0] }));
  }

  /** Resolves once all initial members listen. */
  async start(): Promise<void> {
    const { service, guardian } = this.#options;
    const all = members(service);
    const count = all.reduce((sum, { name }) => sum + PORT_COUNTS[roleOf(name)], 0);
    this.#ports = await reservePorts(count);
    if (this.#isClosed) return this.#ports.release();
    mkdirSync(guardian.directory, { mode: 0o700 });
    const free = [...this.#ports.free];
    const delayMs = service.cluster.zoneLatency;
    for (const member of all) {
      const ports = free.splice(0, PORT_COUNTS[roleOf(member.name)]);
      this.#members.set(member.name, { ...member, ports });
      for (const other of all.filter(({ zone }) => delayMs > 0 && zone !== member.zone)) {
        this.#linkFaults.add({ from: member.name, to: other.name, delayMs });
      }
    }
    for (const names of [
      this.#initial('meta'),
      [...this.#initial('node'), ...this.#initial('proxy')],
    ]) {
      await Promise.all(names.map(async (name) => this.startMember(name)));
    }
  }

  /** Resolves once it listens. */
  async startMember(name: string): Promise<void> {
    const { guardian, warn } = this.#options;
    if (this.#isClosed) throw new CachectlError('ERR_CACHECTL_CLOSED', 'the run has ended');
    let log = '';
    const part = new LocalPart(this.#planOf(name), {
      onMessage: (_part, output) => (log = output.trim()),
      onEnded: (_part, how) => {
        guardian.forget(pid);
        if (this.#running.get(name)?.part !== part) return;
        this.#running.delete(name);
        warn(`${name} exited (${how}), which is not in the timeline${log && `: ${log}`}`);
      },
    });
    const started = part.start();
    const { pid } = part;
    guardian.watch(pid);
    this.#parts.add(part);
    this.#running.set(name, { part, started });
    this.#sendRules(name, part);
    await started;
  }

  /** Sends `SIGKILL` or `SIGTERM`, and waits for the exit. */
  async stopMember(name: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const part = await this.#partOf(name);
    this.#running.delete(name);
    await this.#end(part, signal);
  }

  async signal(name: string, signal: 'SIGSTOP' | 'SIGCONT'): Promise<void> {
    (await this.#partOf(name)).signal(signal);
  }

  /** @returns a function that removes the faults */
  impair(faults: readonly LinkFault[]): () => void {
    const publish = (): void =>
      this.#running.forEach(({ part }, name) => this.#sendRules(name, part));
    for (const fault of faults) this.#linkFaults.add(fault);
    publish();
    return () => {
      for (const fault of faults) this.#linkFaults.delete(fault);
      publish();
    };
  }

  /** Kills all processes. Their data is discarded, so none needs a graceful shutdown. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#running.clear();
    await Promise.all([...this.#parts].map(async (part) => this.#end(part, 'SIGKILL')));
    this.#ports?.release();
  }

  async #end(part: LocalPart, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const { pid } = part;
    if (signal === 'SIGKILL') part.kill();
    await part.stop();
    this.#options.guardian.forget(pid);
    this.#parts.delete(part);
  }

  /** Waits for a member that is still starting, since a real start takes time. */
  async #partOf(name: string): Promise<LocalPart> {
    const running = this.#running.get(name);
    if (running === undefined)
      throw new CachectlError('ERR_CACHECTL_FAILED', `${name} is not running`);
    await running.started;
    return running.part;
  }

  #initial(role: Role): string[] {
    const { nodes } = this.#options.service.cluster;
    const names = [...this.#members.keys()].filter((name) => roleOf(name) === role);
    return role === 'node' ? names.slice(0, nodes) : names;
  }

  #portsOf(name: string): readonly number[] {
    return this.#members.get(name)?.ports ?? [];
  }

  #sendRules(name: string, part: LocalPart): void {
    part.send({ linkRules: rulesOf(name, this.#linkFaults, (other) => this.#portsOf(other)) });
  }

  #planOf(name: string): PartPlan {
    const { service, guardian, program } = this.#options;
    const { cluster } = service;
    const { zone, machine = name, ports = [] } = this.#members.get(name) ?? {};
    const role = roleOf(name);
    const address = `${HOST}:${ports[0]}`;
    const peers = this.#initial('meta').map((peer) => [peer, `${HOST}:${this.#portsOf(peer)[0]}`]);
    const meta = peers.map(([, at]) => at).join(',');
    const ofRole = {
      meta: {
        peers: peers.map((peer) => peer.join('=')).join(','),
        'data-dir': join(guardian.directory, name),
        shards: cluster.shards,
        replicas: cluster.replicas,
        'initial-nodes': cluster.nodes,
      },
      node: {
        meta,
        memory: cluster.memory,
        'replication-backlog': cluster.backlog,
        'replication-port': ports[1],
        'replica-port': ports[2],
      },
      proxy: { meta },
    };
    const flags = {
      ...{ name, listen: address, machine, 'log-level': 'error', 'log-format': 'text' },
      ...(cluster.tellsZones && { zone }),
      ...ofRole[role],
    };
    const args = [
      role,
      'start',
      ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    ];
    // The scenario alone configures the cluster. An empty variable counts as unset.
    const inherited = Object.keys(process.env).filter((key) => key.startsWith('CACHECTL_'));
    const environment = {
      ...Object.fromEntries(inherited.map((key) => [key, ''])),
      ...guardian.marker,
      [IMPAIRED_VARIABLE]: '1',
      XDG_STATE_HOME: guardian.directory,
    };
    return { name, role, address, http: '', args, environment, program };
  }
}
