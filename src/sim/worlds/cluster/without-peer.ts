/** Shrinks a failing scenario by removing one process. */
import { isClient, isNode, type ClusterScenario } from './scenario.ts';

export function withoutPeer(scenario: ClusterScenario, name: string): ClusterScenario | undefined {
  const clients = scenario.peers.filter((peer) => isClient(peer.name));
  const nodes = scenario.peers.filter((peer) => isNode(peer.name));
  const isLastClient = clients.length > 1 && clients.at(-1)?.name === name;
  if (!isLastClient && !(isNode(name) && nodes.length > 1)) return undefined;
  const peers = scenario.peers.filter((peer) => peer.name !== name);
  if (isLastClient) return { ...scenario, peers };
  const lateNodes = scenario.options.lateNodes.filter((late) => late !== name);
  // Otherwise some tenants' writes would be refused forever.
  const replicas = Math.min(scenario.options.replicas, nodes.length - 2 - lateNodes.length);
  if (replicas < 0) return undefined;
  const operations = scenario.operations.filter(
    (operation) => !('node' in operation && operation.node === name),
  );
  return {
    ...scenario,
    peers,
    operations,
    options: { ...scenario.options, lateNodes, replicas },
  };
}
