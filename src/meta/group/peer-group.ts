/** Lists and changes the members of the meta peer group. */
import {
  CachectlError,
  FEATURE_VERSION,
  FIRST_FEATURE_VERSION,
  formatAddress,
  type CertificateDates,
} from '../../model/index.ts';
import {
  asPeerId,
  type AdministrationOutcome,
  type Configuration,
  type PeerId,
} from '../../raft/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import type { GroupPeer } from './group-peer.ts';
import { nameOf, type Identity, type IdentityAnswer } from './identity.ts';
import { PeerCertificates } from './peer-certificates.ts';
import type { Moved } from './moved-members.ts';

export interface MetaPeerView {
  readonly name: string;
  /** As `formatAddress` writes it. */
  readonly address: string;
  readonly role: 'leader' | 'follower' | 'learner';
  readonly isVoter: boolean;
  /** The leader has heard from it in the last second. */
  readonly isReachable: boolean;
  /** Null if this peer does not lead, or has not heard from it. */
  readonly heardAgoMs: number | null;
  /** Entries of the log that it is not known to have. */
  readonly behind: number;
}

type Settled = (error: CachectlError | undefined) => void;

interface Members {
  readonly voters: Map<PeerId, Address>;
  readonly learners: Map<PeerId, Address>;
}

const REACHABLE_MS = 1000;
/** Retry interval while another membership change is in progress. */
const CHANGE_MS = 50;
const CHANGE_ATTEMPTS = 40;

/** What `PeerGroup` needs from the local peer. */
interface GroupHost {
  identity(): Identity;
  certificate(): CertificateDates;
  /** Requests the identity of the server at `address`, with a timeout of a few seconds. */
  ask(address: Address, done: (answer: IdentityAnswer) => void): void;
  after(delayMs: number, run: () => void): void;
}

export class PeerGroup {
  readonly #raft: GroupPeer;
  #seen: Configuration | undefined;
  #voterAddresses: readonly Address[] = [];
  readonly #host: GroupHost;
  readonly #certificates: PeerCertificates;

  constructor(raft: GroupPeer, host: GroupHost) {
    this.#raft = raft;
    this.#host = host;
    this.#certificates = new PeerCertificates(host, () => raft.status());
  }

  peers(): readonly MetaPeerView[] {
    const { id, configuration, leader, lastIndex, followers } = this.#raft.status();
    const { addresses, voters, votersOutgoing } = configuration;
    return [...addresses].map(([peer, address]): MetaPeerView => {
      const isVoter = voters.includes(peer) || votersOutgoing.includes(peer);
      const follower = followers.find((known) => known.peer === peer);
      const isSelf = peer === id;
      const heardAgoMs = isSelf ? 0 : (follower?.heardAgoMs ?? null);
      return {
        name: nameOf(peer),
        address: formatAddress(address),
        role: peer === leader ? 'leader' : isVoter ? 'follower' : 'learner',
        isVoter,
        isReachable: heardAgoMs !== null && heardAgoMs <= REACHABLE_MS,
        heardAgoMs,
        behind: follower === undefined ? 0 : Math.max(0, lastIndex - follower.matchIndex),
      };
    });
  }

  /** Certificate dates by member name; undefined if not reported. Only the leader collects them. */
  certificates(): ReadonlyMap<string, CertificateDates | undefined> {
    return this.#certificates.all();
  }

  otherAddresses(): readonly Address[] {
    const { id, configuration } = this.#raft.status();
    return [...configuration.addresses].filter(([peer]) => peer !== id).map(([, at]) => at);
  }

  /** The voters' addresses. The array keeps its identity until the configuration changes. */
  get voterAddresses(): readonly Address[] {
    const { configuration } = this.#raft.status();
    if (configuration !== this.#seen) {
      const { addresses, voters, votersOutgoing } = configuration;
      const isVoter = (peer: PeerId): boolean =>
        voters.includes(peer) || votersOutgoing.includes(peer);
      this.#seen = configuration;
      this.#voterAddresses = [...addresses].filter(([peer]) => isVoter(peer)).map(([, at]) => at);
    }
    return this.#voterAddresses;
  }

  /** @param done gets the newest feature version of each member that has answered, by name */
  askFeatureVersions(done: (versions: ReadonlyMap<string, number>) => void): void {
    const { id, configuration } = this.#raft.status();
    const others = [...configuration.addresses].filter(([peer]) => peer !== id);
    const versions = new Map([[nameOf(id), FEATURE_VERSION]]);
    let waiting = others.length;
    if (waiting === 0) done(versions);
    for (const [peer, address] of others) {
      this.#host.ask(address, (answer) => {
        if (answer.kind === 'older') versions.set(nameOf(peer), FIRST_FEATURE_VERSION);
        else if (answer.kind === 'identity' && answer.identity.peer === peer) {
          versions.set(nameOf(peer), answer.identity.featureVersion ?? FIRST_FEATURE_VERSION);
        }
        if (--waiting === 0) done(versions);
      });
    }
  }

  /**
   * Adds a peer as a learner, which becomes a voter once it has caught up. Its identity is
   * requested first, because a name does not identify a disk.
   *
   * @param beforeChange called once all checks have passed
   */
  add(
    name: string,
    address: Address,
    done: Settled,
    beforeChange = (proceed: () => void): void => proceed(),
  ): void {
    if (this.#idOf(name) !== undefined) {
      const message = `a meta peer named '${name}' already exists`;
      done(new CachectlError('ERR_CACHECTL_EXISTS', message));
      return;
    }
    this.#host.ask(address, (answer) => {
      const fault = faultOf(answer, name, this.#host.identity());
      if (fault !== undefined) {
        const message = `cannot add '${name}': ${formatAddress(address)} ${fault}`;
        done(new CachectlError('ERR_CACHECTL_CONFLICT', message));
        return;
      }
      // A peer of an earlier release uses its name as its ID.
      const peer = asPeerId(answer.kind === 'identity' ? answer.identity.peer : name);
      beforeChange(() => this.#change(({ voters }) => void voters.set(peer, address), done));
    });
  }

  /**
   * Promotes learners that have caught up, and stores changed addresses. The leader must call this
   * periodically, because a pending promotion is kept only in memory and is lost with leadership.
   */
  seeToMembers(moved: ReadonlyMap<PeerId, Moved>): void {
    this.#certificates.tick();
    const { voters, learners } = this.#members();
    if (learners.size + moved.size === 0) return;
    const all = new Map([...voters, ...learners]);
    for (const [peer, { to }] of moved) all.set(peer, to);
    // If another change is in progress, the next call retries.
    this.#raft.change({ voters: all, learners: new Map() }, () => {});
  }

  remove(name: string, done: Settled): void {
    const edit = ({ voters, learners }: Members): CachectlError | undefined => {
      const peer = this.#idOf(name);
      if (peer === undefined) return unknownPeer(name);
      voters.delete(peer);
      learners.delete(peer);
      if (voters.size > 0) return undefined;
      const message = `'${name}' is the last meta peer and cannot be removed`;
      return new CachectlError('ERR_CACHECTL_VALUE', message);
    };
    this.#change(edit, done);
  }

  /**
   * Applies `edit` to the membership. Changes are serialized, so it retries while one is pending.
   */
  #change(
    edit: (members: Members) => CachectlError | undefined,
    done: Settled,
    attemptsLeft = CHANGE_ATTEMPTS,
  ): void {
    const members = this.#members();
    const problem = edit(members);
    if (problem !== undefined) {
      done(problem);
      return;
    }
    this.#raft.change(members, (outcome) => {
      const isEarly = !outcome.accepted && outcome.refused === 'changePending' && attemptsLeft > 0;
      if (isEarly) this.#host.after(CHANGE_MS, () => this.#change(edit, done, attemptsLeft - 1));
      else done(errorOf(outcome));
    });
  }

  /** @param to default: the most up-to-date voter */
  transferLeader(to: string | undefined, done: Settled): void {
    const peer = to === undefined ? undefined : this.#idOf(to);
    if (to !== undefined && (peer === undefined || !this.#members().voters.has(peer))) {
      done(unknownPeer(to));
      return;
    }
    this.#raft.transferLeadership(peer, (outcome) => done(errorOf(outcome)));
  }

  takeSnapshot(): void {
    this.#raft.takeSnapshot();
  }

  #idOf(name: string): PeerId | undefined {
    const { addresses } = this.#raft.status().configuration;
    return [...addresses.keys()].find((peer) => nameOf(peer) === name);
  }

  #members(): Members {
    const { addresses, voters, learners } = this.#raft.status().configuration;
    const pick = (peers: readonly PeerId[]): Map<PeerId, Address> =>
      new Map([...addresses].filter(([peer]) => peers.includes(peer)));
    return { voters: pick(voters), learners: pick(learners) };
  }
}

/** Why the peer that answered cannot be added as `name`; undefined if it can. */
function faultOf(answer: IdentityAnswer, name: string, own: Identity): string | undefined {
  if (answer.kind === 'older') return undefined;
  if (answer.kind === 'silent') return `must be a running meta peer (${answer.message})`;
  const { peer, cluster, holds, clusterId, members } = answer.identity;
  const called = nameOf(asPeerId(peer));
  if (cluster !== own.cluster) return `belongs to cluster ${cluster}, not ${own.cluster}`;
  if (called !== name) return `is called '${called}'`;
  // A restarted peer may not know the cluster ID until it hears from its group.
  const isOurs = members.some((one) => own.members.includes(one));
  const isOther = clusterId !== null && clusterId !== own.clusterId;
  if (holds === 'nothing' || (isOurs && !isOther)) return undefined;
  return 'has the data of another group: start it with an empty data directory';
}

function unknownPeer(name: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_NOT_FOUND', `there is no meta peer named '${name}'`);
}

function errorOf(outcome: AdministrationOutcome): CachectlError | undefined {
  if (outcome.accepted) return undefined;
  const message = `the membership is unchanged: ${outcome.message}`;
  // This error makes the caller retry at the next leader.
  const isForAnother = outcome.refused === 'notLeader' || outcome.refused === 'transferring';
  return isForAnother
    ? new CachectlError('ERR_CACHECTL_NOT_LEADER', message, { details: { leader: null } })
    : new CachectlError('ERR_CACHECTL_CONFLICT', message);
}
