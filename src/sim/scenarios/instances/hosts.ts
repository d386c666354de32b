/** The addresses of the simulated cluster, as instances get them. */
import type { Address, ConnectAttempt, ConnectHandler } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { nodeAddress } from '../../worlds/cluster/parts.ts';
import { isNode, isProxy } from '../../worlds/cluster/scenario.ts';
import { RecordedConnection, type History } from './history.ts';
import type { Hosts, Sandbox } from './sandbox/sandbox.ts';

/**
 * Instances get IP addresses, because a client may resolve a name with a `dns.lookup` that it has
 * saved before the run. These ranges are reserved for documentation (RFC 5737).
 */
const ipOf = (name: string): string =>
  `${isNode(name) ? '192.0.2' : '198.51.100'}.${name.slice(1)}`;

export const addressOf = (name: string): string => `${ipOf(name)}:${nodeAddress(name).port}`;

export class ClusterHosts implements Hosts {
  readonly hint: string;
  readonly #history: History;
  readonly #known = new Map<string, { readonly process: SimProcess; readonly ip: string }>();

  constructor({ processes }: Simulation, history: History) {
    this.#history = history;
    for (const process of processes.filter(({ name }) => isNode(name) || isProxy(name))) {
      const ip = ipOf(process.name);
      this.#known.set(process.name, { process, ip }).set(ip, { process, ip });
    }
    this.hint = processes.some(({ name }) => isProxy(name))
      ? 'Only the addresses in `seeds` and `proxies` are simulated'
      : 'Only the addresses in `seeds` are simulated; `proxies` is empty unless the scenario sets `cluster.proxies`';
  }

  find(host: string): ReturnType<Hosts['find']> {
    return this.#known.get(host);
  }

  connect(from: Sandbox, address: Address, handler: ConnectHandler): ConnectAttempt {
    return from.runtime.network.connect(address, {
      onConnect: (connection) =>
        handler.onConnect(new RecordedConnection(connection, this.#history, from.name)),
      onError: (error) => handler.onError(error),
    });
  }
}
