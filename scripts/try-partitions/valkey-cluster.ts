/**
 * A Valkey cluster on three machines, with a node timeout as long as cachectl's lease. Each machine runs
 * a primary, and the replica of the next machine's primary.
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { LEASE_TIMES, shardSlots } from '../../src/model/index.ts';
import { replyText } from '../../src/base/resp/index.ts';
import type { Address } from '../../src/base/runtime/index.ts';
import { Connection } from './connection.ts';
import type { Deployment, Site } from './deployment.ts';
import type { SlotRange } from './history.ts';
import { Machine } from './machine.ts';
import { waitFor } from './tools.ts';
import type { Target } from './workload.ts';

const MACHINES = 3;
const PORTS = { node: 7400, replica: 7401 };
const ACCESS = { tls: undefined, greeting: ['PING'] };
const SETTINGS = {
  'protected-mode': 'no',
  'cluster-enabled': 'yes',
  'cluster-node-timeout': String(LEASE_TIMES.leaseMs),
  'cluster-require-full-coverage': 'no',
  'repl-diskless-sync-delay': '0',
  save: '',
};
const CALL_MS = 2000;

export class ValkeyCluster implements Deployment {
  readonly machines: readonly Machine[];
  readonly targets: readonly Target[];
  readonly #primaries: readonly Connection[];
  readonly #replicas: readonly Connection[];

  static async start(site: Site, server: string): Promise<ValkeyCluster> {
    const cluster = new ValkeyCluster(site, server, await site.network.addHosts(MACHINES));
    for (const machine of cluster.machines) machine.start();
    await cluster.#form();
    await cluster.settle();
    return cluster;
  }

  private constructor({ network, directory }: Site, server: string, hosts: readonly string[]) {
    this.machines = hosts.map((host) => {
      const commands = Object.entries(PORTS).map(
        ([role, port]) => [role, { args: commandOf(server, { host, port }) }] as const,
      );
      return new Machine(network, host, mkdtempSync(join(directory, 'valkey-')), new Map(commands));
    });
    this.#primaries = hosts.map((host) => new Connection({ host, port: PORTS.node }, ACCESS));
    this.#replicas = hosts.map((host) => new Connection({ host, port: PORTS.replica }, ACCESS));
    const addresses = this.#all.map(({ address }) => address);
    this.targets = [
      { name: 'valkey', addresses, access: ACCESS, isDurable: false, isProxy: false },
    ];
  }

  get #all(): Connection[] {
    return [...this.#primaries, ...this.#replicas];
  }

  async version(): Promise<string> {
    const info = await ask(this.#primaries[0], 'INFO server');
    const valkey = /valkey_version:(\S+)/.exec(info)?.[1];
    return valkey === undefined
      ? `Redis ${/redis_version:(\S+)/.exec(info)?.[1]}`
      : `Valkey ${valkey}`;
  }

  async settle(): Promise<void> {
    await this.#untilInSync();
    for (const primary of this.#primaries) {
      const isPrimary = async () =>
        (await ask(primary, 'INFO replication')).includes('role:master');
      if (!(await isPrimary())) await ask(primary, 'CLUSTER FAILOVER');
      await waitFor('a failback', isPrimary);
    }
    await this.#untilInSync();
  }

  slotsOf(machine: number): Promise<readonly SlotRange[]> {
    return Promise.resolve([shardSlots(MACHINES)[machine]]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#all) connection.close();
    await Promise.all(this.machines.map((machine) => machine.kill()));
  }

  async #form(): Promise<void> {
    await waitFor('Valkey to start', () => this.#all.every(({ isReady }) => isReady));
    const { host, port } = this.#primaries[0].address;
    for (const [index, { slotFirst, slotLast }] of shardSlots(MACHINES).entries()) {
      await ask(this.#primaries[index], `CLUSTER ADDSLOTSRANGE ${slotFirst} ${slotLast}`);
    }
    for (const connection of this.#all) await ask(connection, `CLUSTER MEET ${host} ${port}`);
    for (const [index, replica] of this.#replicas.entries()) {
      const id = await ask(this.#primaries[(index + 1) % MACHINES], 'CLUSTER MYID');
      await waitFor(
        'a replica to join',
        async () => (await ask(replica, `CLUSTER REPLICATE ${id}`)) === 'OK',
      );
    }
  }

  #untilInSync(): Promise<void> {
    const isInSync = async (connection: Connection): Promise<boolean> => {
      const replication = await ask(connection, 'INFO replication');
      const nodes = await ask(connection, 'CLUSTER NODES');
      return (
        /master_link_status:up|state=online/.test(replication) &&
        nodes.match(/slave/g)?.length === MACHINES &&
        !/fail\??[ ,]/.test(nodes) &&
        (await ask(connection, 'CLUSTER INFO')).includes('cluster_state:ok')
      );
    };
    return waitFor('Valkey to be in sync', async () =>
      (await Promise.all(this.#all.map(isInSync))).every(Boolean),
    );
  }
}

function commandOf(server: string, { host, port }: Address): string[] {
  const own = {
    bind: host,
    port: String(port),
    'cluster-config-file': `${port}.conf`,
    dbfilename: `${port}.rdb`,
  };
  return [
    server,
    ...Object.entries({ ...SETTINGS, ...own }).flatMap(([name, value]) => [`--${name}`, value]),
  ];
}

/** Returns an empty string for an error. */
async function ask(connection: Connection, command: string): Promise<string> {
  return replyText(await connection.call(command.split(' '), CALL_MS)) ?? '';
}
