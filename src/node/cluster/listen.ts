/** Opens a member's ports besides those for clients, and works out what it registers as. */
import type { NodeFacts, SecurePort } from '../../model/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import type { ClientPorts, Started } from '../connection/client-ports.ts';
import type { ProxyHook } from '../proxy-hook.ts';
import type { Replication } from '../replication/index.ts';
import { announced, nodeFacts, securePortOf, type ClusterOptions } from './cluster-options.ts';
import type { ReplicaEndpoint } from './replica-endpoint.ts';
import type { Routing } from '../routing/routing.ts';

interface Parts {
  readonly node: {
    readonly runtime: Pick<Runtime, 'random'>;
    readonly options: { readonly listen: Address };
    readonly settings: { readonly memoryBytes: number };
    /** Undefined unless it is a proxy. */
    readonly proxyHook: Pick<ProxyHook, 'ports'> | undefined;
  };
  readonly options: ClusterOptions;
  readonly replication: Replication;
  readonly routing: Routing;
  readonly readers: ReplicaEndpoint;
}

/** @param join called before `done`, unless a port cannot be opened */
export function listenAndJoin(
  { node, options, replication, routing, readers }: Parts,
  ports: ClientPorts,
  join: (facts: NodeFacts, secure: SecurePort | undefined) => void,
  done: Started,
): void {
  const { host } = node.options.listen;
  const { memoryBytes } = node.settings;
  const { port } = ports.address;
  const facts = nodeFacts(options, { port, memoryBytes }, node.runtime.random);
  const address = { host, port: facts.replicationPort };
  if (node.proxyHook !== undefined) {
    const own = { ...facts, port: ports.exclusive.address.port };
    const secure = securePortOf(options, facts.id, ports.exclusive, undefined);
    node.proxyHook.ports.open((error, failed = address) => {
      if (error === undefined) join(announced(options, own, port), secure);
      done(error, failed);
    });
    return;
  }
  readers.listen(host, options, (problem, readAddress) => {
    if (problem !== undefined) {
      done(problem, readAddress);
      return;
    }
    replication.sources.listen(address, (error) => {
      const { port: httpPort, tlsPort: replicaPort } = readers;
      const known = announced(options, { ...facts, httpPort }, replication.sources.port);
      const secure = securePortOf(options, known.id, ports, replicaPort);
      if (secure !== undefined) routing.endpoints.takeOwn(secure);
      if (error === undefined) join(known, secure);
      done(error, address);
    });
  });
}
