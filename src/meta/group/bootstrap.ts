/**
 * Decides whether a peer that is not in a group may bootstrap one. Pure.
 *
 * An empty disk may be new or may replace a lost one. So every peer in `--peers` must answer that
 * it has no data either: a silent one may hold acknowledged writes. The first of them by name then
 * writes the initial configuration, and the others wait for it. So only one group is created,
 * wherever a peer is interrupted.
 */
import { formatAddress } from '../../model/index.ts';
import { asPeerId, type PeerId } from '../../raft/index.ts';
import type { Address, Random } from '../../base/runtime/index.ts';
import { nameOf, newPeerId, type Identity, type IdentityAnswer } from './identity.ts';

/** Another peer from `--peers`. */
export interface Other {
  readonly name: string;
  readonly address: Address;
  readonly answer: IdentityAnswer;
}

type Verdict =
  | { readonly kind: 'found'; readonly voters: ReadonlyMap<PeerId, Address> }
  /** `problem` is undefined if another peer bootstraps the group and will contact this one. */
  | { readonly kind: 'wait'; readonly problem: string | undefined };

/** For tests, which replace single rules with mutants. */
export interface BootstrapRules {
  /** An empty disk is a new member, even under an existing name. */
  newPeerId(name: string, random: Random): PeerId;
  /** Whether the other peer has a group already, so that no second one may be created. */
  isTaken(other: Identity): boolean;
  /** Whether to wait for this peer: one that does not answer may have data. */
  mustHear(other: Other): boolean;
}

export const BOOTSTRAP_RULES: BootstrapRules = Object.freeze({
  newPeerId,
  isTaken: ({ holds }: Identity) => holds === 'group',
  mustHear: ({ answer }: Other) => answer.kind === 'silent',
});

/** @param address this peer's advertised address */
export function decideBootstrap(
  own: Identity,
  address: Address,
  others: readonly Other[],
  rules: BootstrapRules,
): Verdict {
  const known = others.flatMap(({ answer }) =>
    answer.kind === 'identity' ? [answer.identity] : [],
  );
  if (known.some(({ members }) => members.includes(own.peer))) return wait(undefined);
  const obstacle = obstacleOf(own, address, others, rules);
  if (obstacle !== undefined) return wait(obstacle);
  const all = [own, ...known];
  // A peer with a restored snapshot must bootstrap, so that the empty ones receive its state.
  const holders = all.filter(({ holds }) => holds === 'restored');
  const [first] = (holders.length > 0 ? holders : all).map(({ peer }) => peer).toSorted();
  if (first !== own.peer) return wait(undefined);
  const voters = new Map([[asPeerId(own.peer), address]]);
  for (const { answer, address: at } of others) {
    if (answer.kind === 'identity') voters.set(asPeerId(answer.identity.peer), at);
  }
  return { kind: 'found', voters };
}

function wait(problem: string | undefined): Verdict {
  return { kind: 'wait', problem };
}

/** What prevents bootstrapping a group, and how to fix it. */
function obstacleOf(
  own: Identity,
  address: Address,
  others: readonly Other[],
  rules: BootstrapRules,
): string | undefined {
  const name = nameOf(asPeerId(own.peer));
  const wayIn = wayBack(name, address);
  for (const other of others) {
    const { answer } = other;
    if (answer.kind !== 'identity' || !rules.isTaken(answer.identity)) continue;
    const what =
      own.holds === 'nothing'
        ? `the data directory of ${name} is empty, and ${placeOf(other)} has the data of a group`
        : `${name} is not a member of the group whose data ${placeOf(other)} has`;
    const { members } = answer.identity;
    const mayCount = others.filter(
      (one) => one.answer.kind !== 'identity' || members.includes(one.answer.identity.peer),
    );
    const isLost = mayCount.length <= members.length / 2;
    return isLost
      ? `${what}, whose other members have lost theirs. ${WITHOUT_MAJORITY}`
      : `${what}: it stays inactive until it is added again. ${wayIn}`;
  }
  const older = others.find(({ answer }) => answer.kind === 'older');
  if (older !== undefined) {
    return `${placeOf(older)} runs an earlier release, which does not report whether it has data: update it. ${wayIn}`;
  }
  const silent = others.filter((other) => rules.mustHear(other));
  if (silent.length > 0) {
    const whom = silent.map(
      (other) => `${placeOf(other)}: ${other.answer.kind === 'silent' ? other.answer.message : ''}`,
    );
    if (own.holds === 'restored') {
      return `${name} has the restored data, and waits for ${whom.join('; ')}. The group starts once all of --peers run, not just a majority. If a peer was removed or replaced, take it out of --peers on every peer, and restart them`;
    }
    return `${name} waits for ${whom.join('; ')}. A new group is bootstrapped once all of --peers have reported that they have no data. To bootstrap without some, remove them from --peers on every peer`;
  }
  for (const other of others) {
    const { answer } = other;
    const difference =
      answer.kind === 'identity' ? differenceOf(own, other.name, answer.identity) : undefined;
    if (difference !== undefined)
      return `cannot bootstrap a group: ${placeOf(other)} ${difference}`;
  }
  return undefined;
}

/** Advice for a group that has lost its quorum, and so cannot add or remove peers. */
export const WITHOUT_MAJORITY =
  'A majority of the meta peers has lost its data. To recover from the remaining data: stop all meta peers, run cachectl meta snapshot save FILE --data-dir DIRECTORY for each, and restore the file with the highest revision: cachectl meta snapshot restore';

/** Advice for re-adding a peer whose disk was replaced. */
export function wayBack(name: string, address: Address): string {
  const add = `cachectl meta add ${name} ${formatAddress(address)}`;
  return `If its disk was lost: cachectl meta remove ${name}, then ${add}`;
}

function placeOf({ name, address }: Pick<Other, 'name' | 'address'>): string {
  return `${name} (${formatAddress(address)})`;
}

function differenceOf(own: Identity, name: string, other: Identity): string | undefined {
  const listed = (names: readonly string[]): string => names.toSorted().join(', ');
  const called = nameOf(asPeerId(other.peer));
  if (other.cluster !== own.cluster) {
    return `belongs to cluster ${other.cluster}, not ${own.cluster}: correct the cluster name or the address`;
  }
  if (called !== name) return `is called ${called}: correct --peers`;
  if (listed(other.founders) !== listed(own.founders)) {
    const theirs =
      other.founders.length === 0 ? 'without --peers' : `for ${listed(other.founders)}`;
    return `was started ${theirs}, and this peer for ${listed(own.founders)}: give all the same --peers`;
  }
  const areRestored = other.holds === 'restored' && own.holds === 'restored';
  return areRestored && other.clusterId !== own.clusterId
    ? 'was restored from another snapshot: restore all from the same file'
    : undefined;
}
