/** The invariants and the coverage points of the control plane worlds. */
import type { Oracle } from '../../runner/world.ts';
import type { Keeper } from './scenario.ts';

export const ORACLES = [
  {
    name: 'one-leased-primary',
    promise:
      'two nodes never act as primary of one shard at the same real time (holding a lease, and not frozen)',
  },
  { name: 'linearizability', promise: 'the results that clients see are linearizable' },
  {
    name: 'revisions',
    promise: 'a value has one revision, and later commits have higher revisions',
  },
  { name: 'equal-states', promise: 'peers at the same revision have the same data' },
  {
    name: 'watch',
    promise:
      'a watch receives each change once, in order and complete, or is told that the history was compacted',
  },
] as const satisfies readonly Oracle[];

const POINTS = [
  'control: a second leader takes over',
  'control: a leader changes while nodes hold leases',
  'control: a node is declared dead',
  'control: a shard fails over',
  'control: a primary holds back for a move',
  'control: a node that was dead comes back with its memory',
  'control: a primary’s lease runs out',
  'control: a commit conflicts',
  'control: nobody knows whether a commit was applied',
  'control: a tenant was changed since it was seen',
  'control: nobody knows whether a tenant was changed',
  'control: a watch goes on at another peer',
  'control: a watch has fallen out of the history',
  'control: a peer that runs takes a snapshot in place of its state',
  'control: a peer stops because of its disk',
  'control: a peer that lost its disk votes again',
] as const;

/** Points that cannot be reached with an external store. */
const OF_DISKS: ReadonlySet<string> = new Set<(typeof POINTS)[number]>([
  'control: a peer that runs takes a snapshot in place of its state',
  'control: a peer stops because of its disk',
  'control: a peer that lost its disk votes again',
]);

export const SUMMARIES: Readonly<Record<Keeper, string>> = {
  peers: 'three meta peers with store and controller, nodes with leases, clients and watchers',
  store: 'as control-plane, with the metadata in an etcd or a ZooKeeper of three members',
};

export const pointsOf = (keeper: Keeper): readonly string[] =>
  keeper === 'peers' ? POINTS : POINTS.filter((point) => !OF_DISKS.has(point));
