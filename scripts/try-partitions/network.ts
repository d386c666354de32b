/**
 * Hosts on one bridge, each in a network namespace, with packets dropped by nftables. The trial itself
 * is on the bridge, so its clients reach every host that has power.
 */
import { mkdirSync } from 'node:fs';
import { run } from './tools.ts';

const SUBNET = '10.98.0';
const CLIENT_HOST = `${SUBNET}.1`;
const BRIDGE = 'hosts';

/** Packets from the first host to the second are dropped. */
export type Cut = readonly [from: string, to: string];

export class Network {
  readonly #hosts: string[] = [];
  readonly #cuts = new Set<readonly Cut[]>();
  readonly #unplugged = new Set<string>();
  #applying: Promise<unknown> = Promise.resolve();

  /** Only inside the sandbox: it hides the machine's named namespaces. */
  static async create(): Promise<Network> {
    await run(['mount', '-t', 'tmpfs', 'none', '/run']);
    mkdirSync('/run/netns');
    await ip('link set lo up');
    await ip(`link add ${BRIDGE} type bridge`);
    await ip(`address add ${CLIENT_HOST}/24 dev ${BRIDGE}`);
    await ip(`link set ${BRIDGE} up`);
    return new Network();
  }

  /** Returns their addresses, which also name their namespaces. */
  async addHosts(count: number): Promise<string[]> {
    for (let added = 0; added < count; added++) {
      const number = this.#hosts.length + 2;
      const host = `${SUBNET}.${number}`;
      this.#hosts.push(host);
      await ip(`netns add ${host}`);
      await ip(`link add host${number} type veth peer name eth0 netns ${host}`);
      await ip(`link set host${number} master ${BRIDGE} up`);
      await ip(`-n ${host} address add ${host}/24 dev eth0`);
      await ip(`-n ${host} link set lo up`);
      await ip(`-n ${host} link set eth0 up`);
    }
    return this.#hosts.slice(-count);
  }

  /** Returns a function that heals these cuts, and leaves the others in place. */
  async cut(cuts: readonly Cut[]): Promise<() => Promise<void>> {
    const receivers = cuts.map(([, to]) => to);
    this.#cuts.add(cuts);
    await this.#apply(receivers);
    return () => {
      this.#cuts.delete(cuts);
      return this.#apply(receivers);
    };
  }

  /** An unplugged host sends and receives nothing, not even a TCP reset. */
  setUnplugged(host: string, isUnplugged: boolean): Promise<void> {
    if (isUnplugged) this.#unplugged.add(host);
    else this.#unplugged.delete(host);
    return this.#apply([host]);
  }

  /** In sequence, so that older rules never replace newer ones. */
  async #apply(hosts: readonly string[]): Promise<void> {
    const load = (host: string) => run(onHost(host, ['nft', this.#rulesOf(host)]));
    this.#applying = this.#applying.then(() => Promise.all([...new Set(hosts)].map(load)));
    await this.#applying;
  }

  #rulesOf(host: string): string {
    const policy = this.#unplugged.has(host) ? 'drop' : 'accept';
    const chains = ['input', 'output'].map(
      (hook) =>
        `add chain ip faults ${hook} { type filter hook ${hook} priority 0; policy ${policy}; }`,
    );
    const drops = [...this.#cuts]
      .flat()
      .filter(([, to]) => to === host)
      .map(([from]) => `add rule ip faults input ip saddr ${from} drop`);
    return ['flush ruleset', 'add table ip faults', ...chains, ...drops].join('; ');
  }
}

export const onHost = (host: string, command: readonly string[]): string[] => [
  'ip',
  'netns',
  'exec',
  host,
  ...command,
];

const ip = (args: string): Promise<string> => run(['ip', ...args.split(' ')]);
