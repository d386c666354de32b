/** The addresses of the simulated cluster and of the instances, as instances get them. */
import {
  invariant,
  type Address,
  type ConnectAttempt,
  type Connection,
} from '../../../base/runtime/index.ts';
import { Endpoint } from '../../kernel/connection.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { nodeAddress } from '../../worlds/cluster/parts.ts';
import { isNode, isProxy } from '../../worlds/cluster/scenario.ts';
import type { Calls } from './calls.ts';
import { InstanceConnection, RecordedConnection } from './connections.ts';
import type {
  Host,
  HostConnectHandler,
  HostListenHandler,
  Hosts,
  Sandbox,
} from './sandbox/sandbox.ts';

/** The process of `always` and `atEnd`. */
export const CHECKER = 'check';
/** The process of `drive`. */
export const DRIVER = 'drive';

const isServer = (name: string): boolean => isNode(name) || isProxy(name);

/**
 * Instances get IP addresses, because a client may resolve a name with a `dns.lookup` that it has
 * saved before the run. These ranges are reserved for documentation (RFC 5737).
 */
function ipOf(name: string): string {
  if (name === CHECKER || name === DRIVER) return `203.0.113.${name === CHECKER ? 201 : 200}`;
  return `${isNode(name) ? '192.0.2' : isProxy(name) ? '198.51.100' : '203.0.113'}.${name.slice(1)}`;
}

export const addressOf = (name: string): string => `${ipOf(name)}:${nodeAddress(name).port}`;

export class ClusterHosts implements Hosts {
  readonly hint: string;
  /** The first port that each instance has listened on, as a URL. */
  readonly urls = new Map<string, string>();
  readonly #calls: Calls;
  readonly #known = new Map<string, Host>();

  /** @param sandboxed the names of the processes that run the user's code */
  constructor(
    { processes, network }: Simulation,
    sandboxed: readonly string[],
    calls: Calls,
    isProgram: boolean,
  ) {
    this.#calls = calls;
    for (const process of processes) {
      if (!isServer(process.name) && !sandboxed.includes(process.name)) continue;
      const host = { process, ip: ipOf(process.name) };
      this.#known.set(process.name, host).set(host.ip, host);
      for (const other of sandboxed.includes(process.name) ? processes : []) {
        network.link(process, other).backsOff = true;
        network.link(other, process).backsOff = true;
      }
    }
    this.hint = hintOf(isProgram, this.#known.has('x1'));
  }

  find(host: string): Host | undefined {
    return this.#known.get(host);
  }

  connect(from: Sandbox, address: Address, handler: HostConnectHandler): ConnectAttempt {
    const calls = isServer(address.host) ? this.#calls : undefined;
    return from.runtime.network.connect(address, {
      onConnect: (connection) => {
        if (calls === undefined) {
          handler.onConnect(new InstanceConnection(endpointOf(connection)));
          return;
        }
        const recorded = new RecordedConnection(endpointOf(connection), from, calls);
        calls.connected(recorded);
        handler.onConnect(recorded);
      },
      onError: (error) => {
        calls?.cannotConnect(from, address.host, error.code);
        handler.onError(error);
      },
    });
  }

  listen({ name, runtime }: Sandbox, port: number, handler: HostListenHandler): void {
    if (!this.urls.has(name)) this.urls.set(name, `http://${ipOf(name)}:${port}`);
    runtime.network.listen(
      { host: name, port },
      {
        ...handler,
        onConnection: (connection) =>
          handler.onConnection(new InstanceConnection(endpointOf(connection))),
      },
    );
  }

  timerFired(of: Sandbox, setAtUs: number): void {
    for (const connection of this.#calls.connections) {
      if (connection.sandbox === of) connection.timerFired(setAtUs);
    }
  }

  isAnsweredSince(of: Sandbox, sinceUs: number): boolean {
    const own = this.#calls.connectionsOf(of);
    return (
      own.some(({ answeredUs }) => answeredUs >= sinceUs) &&
      own.every(({ unanswered }) => (unanswered.at(-1)?.sentUs ?? -Infinity) < sinceUs)
    );
  }
}

function endpointOf(connection: Connection): Endpoint {
  invariant(connection instanceof Endpoint, 'the connection is not simulated');
  return connection;
}

function hintOf(isProgram: boolean, hasProxies: boolean): string {
  if (isProgram) {
    const { host, port } = nodeAddress(hasProxies ? 'x1' : 'n1');
    return `Only the cluster and the instances are simulated. The cache is at REDIS_URL, which is host ${host}, port ${port}: pass it in \`env\` under the names that the program reads`;
  }
  return hasProxies
    ? 'Only the addresses in `seeds` and `proxies` are simulated'
    : 'Only the addresses in `seeds` are simulated; `proxies` is empty unless the scenario sets `cluster.proxies`';
}
