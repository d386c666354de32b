/**
 * A peer's terms as the leader. The controller exists from when the peer leads and has applied all
 * earlier commits, until it loses leadership.
 */
import { LEASE_TIMES, type CachectlError } from '../model/index.ts';
import type { Runtime } from '../base/runtime/index.ts';
import { Controller } from './controller/index.ts';
import type { ClusterState } from './fleet/index.ts';
import type { GroupPeer } from './group/index.ts';
import { movedTo } from './migration/index.ts';
import type { MetaPeerOptions } from './peer-options.ts';
import { CONTROLLER_RULES, type ControllerRules } from './rules.ts';
import type { MetadataStore } from './store/index.ts';

const BARRIER_RETRY_MS = 50;
/** How often the leader maintains the group's membership. */
const MEMBERS_MS = 1000;
const HAND_OVER_MS = 1000;
const HAND_OVER_CHECK_MS = 10;

interface LeadershipHost {
  readonly runtime: Runtime;
  readonly store: MetadataStore;
  readonly state: ClusterState;
  readonly raft: GroupPeer;
  /** Called once the controller exists. */
  began(): void;
  /** Called periodically from then on. */
  seeToMembers(): void;
  /** Whether another peer could take over. */
  hasSuccessor(): boolean;
  notLeading(): CachectlError;
}

export class Leadership {
  /** Undefined unless this peer leads and has applied all earlier commits. */
  controller: Controller | undefined;
  readonly #host: LeadershipHost;
  readonly #options: MetaPeerOptions;
  readonly #rules: ControllerRules;
  /** The term in which this peer was last seen to lead; undefined if it does not lead. */
  #term: number | undefined;

  constructor(host: LeadershipHost, options: MetaPeerOptions) {
    this.#host = host;
    this.#options = options;
    this.#rules = { ...CONTROLLER_RULES, ...options.rules };
  }

  /** @param term undefined if this peer does not lead, or must not */
  leadsIn(term: number | undefined): void {
    if (term === this.#term) return;
    this.end();
    this.#term = term;
    if (term !== undefined) this.#begin(term, this.#host.runtime.clock.monotonicUs());
  }

  /** Transfers leadership if possible, and waits a limited time for that. */
  handOver(done: () => void): void {
    this.#transfer(this.#host.runtime.clock.monotonicUs() + HAND_OVER_MS * 1000, done);
  }

  /** Creates the controller once all earlier commits have been applied. */
  #begin(term: number, electedAtUs: number): void {
    const { timers, log } = this.#host.runtime;
    this.#host.store.read({ prefix: '', limit: 1 }, (outcome) => {
      if (this.#term !== term) return;
      if (outcome.kind === 'refused') {
        timers.after(BARRIER_RETRY_MS, () => {
          if (this.#term === term) this.#begin(term, electedAtUs);
        });
        return;
      }
      this.#whenFollowed(outcome.revision, term, () => {
        // If the external store is full, a peer can become leader twice in one term.
        if (this.controller !== undefined) return;
        log.write('info', `peer ${this.#options.name} leads`, { term, revision: outcome.revision });
        this.controller = this.#makeController(electedAtUs);
        this.#host.began();
        this.#maintain(term);
      });
    });
  }

  #maintain(term: number): void {
    if (this.#term !== term) return;
    this.#host.seeToMembers();
    this.#host.runtime.timers.after(MEMBERS_MS, () => this.#maintain(term));
  }

  #whenFollowed(revision: number, term: number, run: () => void): void {
    if (this.#term !== term) return;
    if (this.#host.state.revision >= revision) run();
    else this.#host.runtime.timers.defer(() => this.#whenFollowed(revision, term, run));
  }

  #makeController(electedAtUs: number): Controller {
    const { cluster, shardCount, replicas, policy, initialNodes, isGuarded } = this.#options;
    const { times = LEASE_TIMES, alerts, initialNodesMs, featureVersion } = this.#options;
    const id = `${cluster}-${Buffer.from(this.#host.runtime.random.bytes(4)).toString('hex')}`;
    const { runtime, store, state } = this.#host;
    return new Controller(
      {
        runtime,
        store,
        state,
        confirmLeadership: (done) => this.#confirm(done),
        handOver: () => this.#giveWay(),
        notLeading: () => this.#host.notLeading(),
      },
      {
        times,
        rules: this.#rules,
        electedAtUs,
        leaderlessSinceUs: this.#host.raft.status().leaderlessSinceUs,
        initialNodes,
        initialNodesMs,
        alerts,
        newCluster: { id, shardCount, replicas, policy, isGuarded, featureVersion },
      },
    );
  }

  end(): void {
    if (this.#term === undefined) return;
    this.#term = undefined;
    this.controller?.stop();
    this.controller = undefined;
    this.#host.runtime.log.write('info', `peer ${this.#options.name} is no longer the leader`);
  }

  #confirm(done: (leads: boolean) => void): void {
    const term = this.#term;
    this.#host.raft.read((outcome) => {
      const { role, term: termNow } = this.#host.raft.status();
      // After a migration, a leader on the new store may have taken over.
      const isHere = movedTo(this.#host.store.view()) === undefined;
      done(outcome.kind === 'ready' && role === 'leader' && termNow === term && isHere);
    });
  }

  /** Transfers leadership, so that the other peers need not wait for an election timeout. */
  #transfer(untilUs: number, done: () => void): void {
    const isLeader = (): boolean => this.#host.raft.status().role === 'leader';
    if (!isLeader() || !this.#host.hasSuccessor()) {
      done();
      return;
    }
    const wait = (): void => {
      const isOver = !isLeader() || this.#host.runtime.clock.monotonicUs() >= untilUs;
      if (isOver) done();
      else this.#host.runtime.timers.after(HAND_OVER_CHECK_MS, wait);
    };
    this.#host.raft.transferLeadership(undefined, (outcome) =>
      outcome.accepted ? wait() : done(),
    );
  }

  #giveWay(): void {
    const message = `peer ${this.#options.name} gets too little CPU to tell whether silent nodes are dead`;
    this.#host.runtime.log.write('warn', message);
    this.#transfer(0, () => {});
  }
}
