/**
 * Load on the meta leader, the nodes and the network in a large simulated cluster.
 *
 * See `support/scale-world.ts` and docs/scale.md.
 *
 *     npm run bench -- scale [--nodes 1000] [--shards 10000] [--replicas 1]
 *
 * Durations are in simulated time. The simulation itself takes a few minutes.
 */
import { parseArgs } from 'node:util';
import { describeMachine } from './support/redis-servers.ts';
import { ScaleWorld, type Span } from './support/scale-world.ts';

const { values: flags } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1000' },
    shards: { type: 'string', default: '10000' },
    replicas: { type: 'string', default: '1' },
  },
});
const options = {
  nodes: Number(flags.nodes),
  shards: Number(flags.shards),
  replicas: Number(flags.replicas),
};
if (!(options.nodes >= 10 && options.shards >= 1 && options.replicas >= 1)) {
  console.error('usage: npm run bench -- scale [--nodes N] [--shards N] [--replicas N]');
  process.exit(2);
}

const REST_MS = 2000;
/** The fraction of the nodes that fail, all in one zone. */
const DYING = 0.1;

const world = new ScaleWorld(options);
const areLed = (): boolean =>
  world.nodes.reduce((sum, node) => sum + node.primaries, 0) === options.shards;
const haveOneMap = (): boolean => new Set(world.nodes.map(({ mapEpoch }) => mapEpoch)).size === 1;
const haveLeases = (): boolean => world.nodes.every(({ hasLease }) => hasLease);

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1);

function report(message: string, span: Span): void {
  const { seconds, cpuMs, longestTurnMs, nodeMs, nodeLongestTurnMs } = span;
  const cells = [
    message,
    `${seconds.toFixed(2)} s`,
    `${Math.round(cpuMs)} ms`,
    `${Math.round(longestTurnMs)} ms`,
    `${Math.round(nodeMs)} ms`,
    `${Math.round(nodeLongestTurnMs)} ms`,
    megabytes(span.toNodesBytes),
    megabytes(span.fromNodesBytes),
  ];
  console.log(`| ${cells.join(' | ')} |`);
}

console.log(`${describeMachine()}\n${JSON.stringify(options)}\n`);
console.log(
  '| until | time | leader’s CPU | longest turn | a node’s CPU | longest turn | MB to nodes | MB from nodes |',
);
console.log('| --- | --: | --: | --: | --: | --: | --: | --: |');
report(
  'a new cluster serves',
  world.until('all shards are led', () => areLed() && haveOneMap() && haveLeases()),
);
world.pass(REST_MS);
report('two seconds at rest are over', world.pass(REST_MS));
for (const command of ['CLUSTER SLOTS', 'CLUSTER SLOTS', 'CLUSTER SHARDS']) {
  const span = world.ask(command);
  report(`a client has its ${megabytes(span.replyBytes)} MB of ${command}`, span);
}
world.killNodes(Math.floor(options.nodes * DYING));
report(
  'a tenth of the nodes has died, and their shards are led by others',
  world.until('the shards are led again', areLed),
);
report('all nodes know the new map', world.until('all know the map', haveOneMap));
world.killLeader();
report(
  'the meta leader has died, and another leads',
  world.until('another peer leads', () => world.leading !== undefined),
);
report('two seconds later', world.pass(REST_MS));
const leased = world.nodes.filter(({ hasLease }) => hasLease).length;
console.log(`\n${leased} of ${world.nodes.length} nodes hold their leases.`);
process.exitCode = leased === world.nodes.length ? 0 : 1;
