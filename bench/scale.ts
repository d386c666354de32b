/**
 * Load on the meta leader, the nodes and the network in a large simulated cluster.
 *
 * See `support/scale-world.ts` and docs/scale.md.
 *
 *     npm run bench -- scale [--nodes 1000] [--shards 10000] [--replicas 1] [--rounds 3]
 *
 * Each round has a new cluster. Durations are in simulated time; a round takes a few real minutes.
 */
import { parseArgs } from 'node:util';
import { describeMachine } from './support/redis-servers.ts';
import { ROUND_SECONDS, spreadText } from './support/rounds.ts';
import { ScaleWorld, type Span } from './support/scale-world.ts';

const { values: flags } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1000' },
    shards: { type: 'string', default: '10000' },
    replicas: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
  },
});
const options = {
  nodes: Number(flags.nodes),
  shards: Number(flags.shards),
  replicas: Number(flags.replicas),
};
const rounds = Number(flags.rounds);
if (!(rounds >= 1 && options.nodes >= 10 && options.shards >= 1 && options.replicas >= 1)) {
  console.error(
    'usage: npm run bench -- scale [--nodes N] [--shards N] [--replicas N] [--rounds N]',
  );
  process.exit(2);
}

const REST_MS = ROUND_SECONDS * 1000;
/** The fraction of the nodes that fail, all in one zone. */
const DYING = 0.1;

/** Each column's title, value and decimal places. */
const COLUMNS: ReadonlyArray<readonly [string, (span: Span) => number, number]> = [
  ['Time, s', (span) => span.seconds, 2],
  ['Leader’s CPU, ms', (span) => span.cpuMs, 0],
  ['Longest turn, ms', (span) => span.longestTurnMs, 0],
  ['A node’s CPU, ms', (span) => span.nodeMs, 0],
  ['Longest turn, ms', (span) => span.nodeLongestTurnMs, 0],
  ['MB to nodes', (span) => span.toNodesBytes / 1e6, 1],
  ['MB from nodes', (span) => span.fromNodesBytes / 1e6, 1],
];

/** Returns the title and the cost of each phase. */
function play(): Array<readonly [string, Span]> {
  const world = new ScaleWorld(options);
  const areLed = (): boolean =>
    world.nodes.reduce((sum, node) => sum + node.primaries, 0) === options.shards;
  const haveOneMap = (): boolean => new Set(world.nodes.map(({ mapEpoch }) => mapEpoch)).size === 1;
  const haveLeases = (): boolean => world.nodes.every(({ hasLease }) => hasLease);
  const phases: Array<readonly [string, Span]> = [];
  const until = (title: string, isOver: () => boolean): void => {
    phases.push([title, world.until(title, isOver)]);
  };
  until('A new cluster starts to serve', () => areLed() && haveOneMap() && haveLeases());
  world.pass(REST_MS);
  phases.push(['At rest', world.pass(REST_MS)]);
  for (const command of ['CLUSTER SLOTS', 'CLUSTER SLOTS', 'CLUSTER SHARDS']) {
    const span = world.ask(command);
    phases.push([`${command}, a reply of ${(span.replyBytes / 1e6).toFixed(1)} MB`, span]);
  }
  world.killNodes(Math.floor(options.nodes * DYING));
  until('A tenth of the nodes die, and their shards fail over', areLed);
  until('All nodes get the new map', haveOneMap);
  world.until('one peer leads', () => world.leading !== undefined);
  world.killLeader();
  until('The meta leader dies, and another is elected', () => world.leading !== undefined);
  phases.push(['After the election', world.pass(REST_MS)]);
  const leased = world.nodes.filter(({ hasLease }) => hasLease).length;
  console.log(`${leased} of ${world.nodes.length} nodes hold their leases.`);
  if (leased < world.nodes.length) process.exitCode = 1;
  return phases;
}

console.log(`${describeMachine()}; ${rounds} rounds\n${JSON.stringify(options)}\n`);
const played = Array.from({ length: rounds }, play);
console.log(`\n| Phase | ${COLUMNS.map(([title]) => title).join(' | ')} |`);
console.log(`| --- |${' --: |'.repeat(COLUMNS.length)}`);
for (const [at, [title]] of played[0].entries()) {
  const spans = played.map((phases) => phases[at][1]);
  const cells = COLUMNS.map(([, valueOf, digits]) => spreadText(spans.map(valueOf), digits));
  console.log(`| ${title} | ${cells.join(' | ')} |`);
}
