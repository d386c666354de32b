/**
 * Known bugs of systems like this one. Each mutant replaces a rule in the otherwise unchanged
 * program, and the oracles must catch it.
 */
import { asEpoch } from '../../../model/index.ts';
import type { HeldShard } from '../../../node/replication/index.ts';
import type { Clock } from '../../../base/runtime/index.ts';
import type { ClusterBugs } from './parts.ts';

interface ClusterMutant<Name extends string = string> {
  readonly name: Name;
  /** Describes the injected bug. */
  readonly mistake: string;
  /** Where this bug has occurred, or its common name. */
  readonly seenIn: string;
  readonly mistakes: ClusterBugs;
}

const MUTANTS = [
  {
    name: 'no-fencing',
    mistake: 'a primary does not check whether its lease has expired',
    seenIn: 'Redis Cluster and Sentinel: writes to the old master of a partition',
    mistakes: { leaseRules: { isHeld: (untilUs: number) => untilUs > 0 } },
  },
  {
    name: 'lease-from-receipt',
    mistake: 'a lease is counted from the response instead of the request',
    seenIn: 'leases over a slow network, since Gray and Cheriton (1989)',
    mistakes: { leaseRules: { countsFromUs: ({ receivedAtUs }) => receivedAtUs } },
  },
  {
    name: 'sleeps-through-its-lease',
    mistake: 'a lease is measured with a clock that stops while the machine sleeps',
    seenIn: 'programs that go by CLOCK_MONOTONIC; golang/go#24595',
    mistakes: {
      clockOf: (clock: Clock) => {
        const monotonicUs = (): number => clock.monotonicUs();
        return { monotonicUs, wallUs: monotonicUs };
      },
    },
  },
  {
    name: 'answers-after-its-lease',
    mistake: 'a primary acknowledges a command that outlasted its lease',
    seenIn: 'leases that are looked at once, before the work; Kleppmann on Redlock (2016)',
    mistakes: { leaseRules: { rechecksLease: () => false } },
  },
  {
    name: 'takes-any-epoch',
    mistake: 'a follower takes frames of a primary that was replaced',
    seenIn: 'replication without fencing tokens',
    mistakes: { replicationRules: { takesEpoch: () => true } },
  },
  {
    name: 'learner-joins-early',
    mistake: 'a learner becomes a replica, and may be promoted, before its full sync is complete',
    seenIn: 'Redis: a replica promoted in the middle of its full sync',
    mistakes: { rules: { mayJoin: () => true, isWhole: () => true, hasAll: () => true } },
  },
  {
    name: 'promotes-whoever-answers',
    mistake: 'the first replica that answers is promoted, not the most up to date',
    seenIn: 'failover by rank or by chance; Redis with replicas that look alike',
    mistakes: { rules: { isBetter: () => false, missingAllowed: () => Infinity } },
  },
  {
    name: 'gives-up-on-the-dead',
    mistake: 'a stale replica is promoted at once, because the complete copies were declared dead',
    seenIn: 'cachectl: a partition of four seconds lost writes that a quorum had acknowledged',
    mistakes: { rules: { failoverWaitMs: () => 0 } },
  },
  {
    name: 'empties-on-its-own-word',
    mistake: 'a shard restarts empty because the leader alone cannot hear the node that has it',
    seenIn: 'cachectl: a meta leader that was short of CPU emptied the shards of running nodes',
    mistakes: { rules: { isConfirmedGone: () => true } },
  },
  {
    name: 'forgets-a-lost-replica',
    mistake: 'the replica count falls before the others have what a lost replica acknowledged',
    seenIn: 'membership changes that shrink a quorum before the remaining members have caught up',
    mistakes: { rules: { mayForgetReplica: () => true } },
  },
  {
    name: 'estimate-as-bound',
    mistake: 'a receipt gives its estimate as the bound, and 0 if the leader has no report',
    seenIn: 'cachectl: receipts said that no write was at risk when the meta leader failed too',
    mistakes: {
      rules: {
        lossBound: ({ writesAtRisk, bytesAtRisk }) => ({
          writes: writesAtRisk,
          bytes: bytesAtRisk,
        }),
      },
    },
  },
  {
    name: 'health-from-heartbeats',
    mistake: 'whatever sends heartbeats is healthy, also a replica that has not heard its primary',
    seenIn: 'cachectl: status said healthy while half of a tenant’s keys took no write',
    mistakes: { rules: { isStale: () => false, faultsOf: () => undefined } },
  },
  {
    name: 'resumes-anywhere',
    mistake: 'a follower resumes a stream that has diverged from its data',
    seenIn: 'redis#2694: partial resynchronization after a failover',
    mistakes: {
      replicationRules: {
        mayResume: ({ backlog }: HeldShard, epoch: number, offset: number) =>
          epoch > asEpoch(0) && backlog.holds(offset),
      },
    },
  },
  {
    name: 'copy-without-deletions',
    mistake: 'keys deleted during a full sync stay on the replica',
    seenIn: 'copies by scanning',
    mistakes: {
      replicationRules: {
        streamsRemoval: ({ followers }: HeldShard) =>
          [...followers.values()].every(({ isCaughtUp }) => isCaughtUp),
      },
    },
  },
  {
    name: 'fresh-when-heard',
    mistake: 'a replica says how far it is behind by when it heard of the stream’s end',
    seenIn: 'MySQL’s Seconds_Behind_Master, which is 0 while the network is the one that is behind',
    mistakes: { replicationRules: { freshAtUs: (_reportedUs: number, nowUs: number) => nowUs } },
  },
  {
    name: 'serves-while-frozen',
    mistake: 'the old primary keeps accepting writes during a handover',
    seenIn: 'manual failovers that do not stop writes',
    mistakes: { routingRules: { holdsBack: () => false } },
  },
  {
    name: 'leaves-readers-untold',
    mistake: 'clients that track keys are not told that their shard has gone to another node',
    seenIn: 'client-side caches of Redis Cluster while slots migrate',
    mistakes: { routingRules: { warnsReaders: () => false } },
  },
  {
    name: 'skips-the-witnesses',
    mistake: 'the leader reassigns the shards of a dead node without fencing any witness',
    seenIn: 'a second source of leases that the failover does not know of',
    mistakes: { rules: { fencesNeeded: () => 0 } },
  },
  {
    name: 'majority-of-witnesses',
    mistake: 'a node serves on the promises of a majority, although a minority can fence it',
    seenIn: 'read and write quorums that do not overlap',
    mistakes: { witnessRules: { promisesNeeded: (witnesses) => Math.floor(witnesses / 2) + 1 } },
  },
  {
    name: 'promises-when-fenced',
    mistake: 'a witness keeps giving promises to a node that it has fenced',
    seenIn: 'fences that are acknowledged but not enforced',
    mistakes: { witnessRules: { mayPromise: () => true } },
  },
  {
    name: 'forgets-its-promises',
    mistake: 'a witness confirms a fence before its last promise has expired',
    seenIn: 'leases that are revoked without waiting for their holder',
    mistakes: { witnessRules: { keptMs: () => 0 } },
  },
  {
    name: 'asks-when-dead',
    mistake: 'a node asks for promises although its map says that it was declared dead',
    seenIn: 'fencing by epoch, where the fenced process can learn the new epoch',
    mistakes: { witnessRules: { mayAsk: () => true } },
  },
  {
    name: 'fences-new-witnesses-only',
    mistake: 'the leader fences the current witnesses, while a node relies on the previous ones',
    seenIn: 'membership changes without joint quorums',
    mistakes: { rules: { fencedSets: ({ current }) => [current] } },
  },
  {
    name: 'promises-die-with-the-witness',
    mistake: 'a restarted witness counts as fenced before the promises of its old process expire',
    seenIn: 'lease servers that restart without a grace period',
    mistakes: { rules: { promiseLifetimeMs: () => 0 } },
  },
  {
    name: 'no-spare-quota-for-proxies',
    mistake: 'spare quota is divided by shards, so a proxy gets only what it has already used',
    seenIn: 'cachectl: a tenant at 2% of its quota was refused at a proxy',
    mistakes: { rules: { proxyWeight: () => 0, quotaHeadroom: () => 0 } },
  },
  {
    name: 'syncs-in-place',
    mistake: 'a replica replaces a large collection with the first piece of its full sync',
    seenIn: 'cachectl: a failover during a full sync lost a whole list',
    mistakes: { replicationRules: { buffersSync: () => false } },
  },
  {
    name: 'checks-memory-per-command',
    mistake: 'each command of a transaction or script is refused on its own when memory is full',
    seenIn: 'cachectl: jobs were removed from one list and not added to the next',
    mistakes: { nodeRules: { checksMemoryOnce: () => false } },
  },
  {
    name: 'keeps-revoked-listeners',
    mistake: 'new ACL rules apply to new commands, but not to subscribed or blocked clients',
    seenIn: 'cachectl: a subscriber kept receiving messages after `user update`',
    mistakes: { nodeRules: { reviewsRights: () => false } },
  },
  {
    name: 'splits-within-the-epoch',
    mistake: 'the parts of a split shard keep its epoch, so a replica takes one part for the whole',
    seenIn: 'range splits without a version for the range',
    mistakes: { rules: { splitEpoch: (whole) => whole } },
  },
  {
    name: 'replays-the-other-part',
    mistake: "a replica that was behind at a split applies the older writes in each part's stream",
    seenIn: 'logs that are inherited by both halves of a split',
    mistakes: { replicationRules: { skipsOtherSlots: () => false } },
  },
  {
    name: 'awaits-one-part',
    mistake: 'a write from before a split is acknowledged when replicas have one of the parts',
    seenIn: 'acknowledgements by offset, in a log that has forked',
    mistakes: { replicationRules: { awaitedParts: (parts) => parts.slice(-1) } },
  },
] as const satisfies readonly ClusterMutant[];

export type ClusterMutantName = (typeof MUTANTS)[number]['name'];
export const CLUSTER_MUTANTS: ReadonlyArray<ClusterMutant<ClusterMutantName>> = MUTANTS;
