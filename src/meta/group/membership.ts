/**
 * Monitors this peer's membership, and diagnoses why it has no working group.
 *
 * It checks periodically. A non-member queries the others in `--peers`, and bootstraps the group if
 * it may (`bootstrap.ts`). A member without a leader asks the members for their identities, in case
 * their disks were replaced or their addresses changed (`moved-members.ts`). A leader does so when a
 * silent member may have moved.
 */
import { formatAddress } from '../../model/index.ts';
import {
  HANDED_OVER_INDEX,
  SEED_INDEX,
  type PeerId,
  type PeerStatus,
  type PeerTransport,
  type RaftPeer,
} from '../../raft/index.ts';
import type { Address, Runtime, Timer } from '../../base/runtime/index.ts';
import {
  BOOTSTRAP_RULES,
  decideBootstrap,
  wayBack,
  WITHOUT_MAJORITY,
  type BootstrapRules,
  type Other,
} from './bootstrap.ts';
import { askIdentity, nameOf, type Identity } from './identity.ts';
import { findMoved, isSamePlace, type Moved } from './moved-members.ts';

export interface MembershipOptions {
  readonly name: string;
  readonly cluster: string;
  /** This peer's advertised address. */
  readonly address: Address;
  /** The peers in `--peers`; empty if it was not given. */
  readonly founders: ReadonlyMap<string, Address>;
  readonly token: string | undefined;
  readonly rules: Partial<BootstrapRules>;
  /** Called when the other members have migrated the metadata to this store. */
  readonly onMoved: (store: string) => void;
  /** The ID of the cluster whose metadata this peer has. */
  readonly clusterId: () => string | undefined;
  readonly transport: Pick<PeerTransport, 'announcedBy' | 'foundAt'>;
}

const ANSWER_MS = 1000;
const SOON_MS = 200;
const TICK_MS = 1000;
const STAND_MS = 50;
/** Longer than an election takes. */
const LEADERLESS_US = 3_000_000;

export class Membership {
  readonly #runtime: Runtime;
  readonly #raft: RaftPeer;
  readonly #options: MembershipOptions;
  readonly #rules: BootstrapRules;
  #problem: string | undefined;
  #moved: ReadonlyMap<PeerId, Moved> = new Map();
  #leaderSeenAtUs: number;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(runtime: Runtime, raft: RaftPeer, options: MembershipOptions) {
    this.#runtime = runtime;
    this.#raft = raft;
    this.#options = options;
    this.#rules = { ...BOOTSTRAP_RULES, ...options.rules };
    this.#leaderSeenAtUs = runtime.clock.monotonicUs();
    this.#warnOfOtherPeers(raft.status());
    this.#tick();
  }

  /** Why this peer is not part of a working group, and how to fix that. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Members found at a new address, for which the configuration still has the old one. */
  get moved(): ReadonlyMap<PeerId, Moved> {
    const { addresses } = this.#raft.status().configuration;
    this.#moved = new Map(
      [...this.#moved].filter(([peer, { from }]) => {
        const address = addresses.get(peer);
        return address !== undefined && isSamePlace(address, from);
      }),
    );
    return this.#moved;
  }

  identity(): Identity {
    const { cluster, founders, clusterId } = this.#options;
    const status = this.#raft.status();
    return {
      peer: status.id,
      cluster,
      holds: holdingOf(status),
      clusterId: clusterId() ?? null,
      members: [...status.configuration.addresses.keys()],
      founders: [...founders.keys()],
    };
  }

  /**
   * A no-op with Raft: an entry that a member has applied is known to the leader, or it was
   * deposed.
   */
  seal(done: (error: undefined) => void): void {
    this.#runtime.timers.defer(() => done(undefined));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tick(): void {
    const status = this.#raft.status();
    if (this.#isStopped || status.isStopped) return;
    const nowUs = this.#runtime.clock.monotonicUs();
    if (status.leader !== undefined) {
      this.#leaderSeenAtUs = nowUs;
      this.#report(undefined);
      if (this.#missesMoved(status)) this.#seekMembers(status);
      else this.#later(TICK_MS);
    } else if (!isMember(status)) {
      this.#seekGroup(status);
    } else if (nowUs - this.#leaderSeenAtUs >= LEADERLESS_US) {
      this.#seekMembers(status);
    } else if (isHandedOver(status)) {
      // Nodes are waiting for the first leader, so start an election at once.
      this.#raft.stand();
      this.#later(STAND_MS + (this.#runtime.random.uint32() % STAND_MS));
    } else {
      this.#later(TICK_MS);
    }
  }

  #seekGroup({ id }: PeerStatus): void {
    const { name, address, founders } = this.#options;
    if (!founders.has(name)) {
      this.#report(
        `${name} is waiting to be added: cachectl meta add ${name} ${formatAddress(address)}`,
      );
      this.#later(TICK_MS);
      return;
    }
    const others = [...founders].filter(([other]) => other !== name);
    this.#ask(others, (answers) => {
      const verdict = decideBootstrap(this.identity(), address, answers, this.#rules);
      if (verdict.kind === 'wait') {
        this.#report(verdict.problem);
      } else {
        this.#runtime.log.write('info', `peer ${name} is bootstrapping a group`, { peer: id });
        this.#raft.found(verdict.voters, () => {});
      }
      this.#later(SOON_MS);
    });
  }

  /** Whether this peer leads and a silent member may have changed its address. */
  #missesMoved({ id, leader, followers, configuration }: PeerStatus): boolean {
    if (leader !== id) return false;
    return followers.some(({ peer, heardAgoMs }) => {
      const address = configuration.addresses.get(peer);
      const isSilent = heardAgoMs * 1000 >= LEADERLESS_US && address !== undefined;
      return isSilent && this.#otherPlaces(peer, address).length > 0;
    });
  }

  /** The member's other possible addresses: the one in `--peers` and the one it announced. */
  #otherPlaces(peer: PeerId, address: Address): readonly Address[] {
    const { founders, transport } = this.#options;
    const places = [founders.get(nameOf(peer)), transport.announcedBy(peer)];
    return places.flatMap((place) =>
      place === undefined || isSamePlace(place, address) ? [] : [place],
    );
  }

  /** Asks the members for their identities, to find replaced disks and changed addresses. */
  #seekMembers({ id, leader, configuration }: PeerStatus): void {
    const members = configuration.addresses;
    const places = new Map(
      [...members].map(([peer, address]) => [peer, this.#otherPlaces(peer, address)]),
    );
    const whom = [...members].flatMap(([peer, address]) =>
      [address, ...(places.get(peer) ?? [])].map((at) => [nameOf(peer), at] as const),
    );
    this.#ask(whom, (answers) => {
      this.#moved = findMoved(this.identity(), members, places, answers);
      for (const [peer, { to }] of this.#moved) {
        if (peer !== id) this.#options.transport.foundAt(peer, to);
      }
      if (leader === undefined) {
        const known: ReadonlySet<string> = new Set(members.keys());
        const lost = answers.filter(
          ({ answer }) => answer.kind === 'identity' && !known.has(answer.identity.peer),
        );
        const own = this.identity();
        // A restarted peer does not know its commit index, and so may not know the cluster ID.
        const gone = lost.flatMap(({ answer }) =>
          answer.kind === 'identity' &&
          answer.identity.cluster === own.cluster &&
          answer.identity.clusterId === (own.clusterId ?? answer.identity.clusterId)
            ? (answer.identity.store ?? [])
            : [],
        );
        if (gone.length > 0) this.#options.onMoved(gone[0]);
        else this.#report(this.#problemWith(lost, configuration.voters.length));
      }
      this.#later(TICK_MS);
    });
  }

  #problemWith(lost: readonly Other[], voterCount: number): string | undefined {
    if (lost.length === 0) return undefined;
    const names = [...new Set(lost.map(({ name }) => name))].toSorted().join(', ');
    const what = `${names} of ${voterCount} meta peers restarted with a different disk`;
    const [{ name, address }] = lost;
    if (voterCount - lost.length > voterCount / 2) {
      return `${what}, and the others have no quorum yet. Once they do: ${wayBack(name, address)}`;
    }
    return `${what}. ${WITHOUT_MAJORITY}`;
  }

  #ask(
    whom: ReadonlyArray<readonly [string, Address]>,
    done: (answers: readonly Other[]) => void,
  ): void {
    const answers: Other[] = [];
    const { token } = this.#options;
    for (const [name, address] of whom) {
      askIdentity(this.#runtime, { address, token }, ANSWER_MS, (answer) => {
        answers.push({ name, address, answer });
        if (answers.length === whom.length && !this.#isStopped) done(answers);
      });
    }
    if (whom.length === 0) done(answers);
  }

  /** After bootstrap, `--peers` is used only for discovery and does not change the membership. */
  #warnOfOtherPeers(status: PeerStatus): void {
    const { founders } = this.#options;
    if (founders.size === 0 || !isMember(status)) return;
    const listed = (peers: Iterable<readonly [string, Address]>): string =>
      [...peers]
        .map(([name, address]) => `${name}=${formatAddress(address)}`)
        .toSorted()
        .join();
    const given = listed(founders);
    const members = [...status.configuration.addresses];
    const known = listed(members.map(([peer, address]) => [nameOf(peer), address] as const));
    if (given === known) return;
    const message = "--peers differs from the group's members: it is used only for discovery";
    const hint = 'cachectl meta add and meta remove change the group';
    this.#runtime.log.write('warn', message, { given, known, hint });
  }

  /** Logs each problem once, and its resolution. */
  #report(problem: string | undefined): void {
    if (problem === this.#problem) return;
    this.#problem = problem;
    if (problem !== undefined) this.#runtime.log.write('warn', problem);
    else this.#runtime.log.write('info', `peer ${this.#options.name} is a member of the group`);
  }

  #later(delayMs: number): void {
    this.#timer = this.#runtime.timers.after(delayMs, () => this.#tick());
  }
}

function isMember({ id, configuration }: PeerStatus): boolean {
  return configuration.addresses.has(id);
}

/** Whether the group got its state from a migration and has had no leader yet. */
function isHandedOver({ lastIndex, snapshotIndex }: PeerStatus): boolean {
  return lastIndex === HANDED_OVER_INDEX && snapshotIndex === HANDED_OVER_INDEX;
}

function holdingOf(status: PeerStatus): Identity['holds'] {
  if (status.lastIndex === 0) return 'nothing';
  const isSeed = status.lastIndex === SEED_INDEX && status.snapshotIndex === SEED_INDEX;
  return isSeed && !isMember(status) ? 'restored' : 'group';
}
