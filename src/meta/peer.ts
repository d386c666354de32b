/**
 * A meta peer: a member of the group that replicates the metadata, and the controller's host while
 * it leads.
 *
 * It wires together the Raft peer, the store on top of it, the parsed state, one port for peers and
 * clients, and the controller (`leadership.ts`). Followers refuse leader-only calls with the leader's
 * address.
 */
import {
  CachectlError,
  certificateDatesOf,
  FEATURE_VERSION,
  formatAddress,
  type ReportedKey,
  type NodeId,
  type ObjectiveKind,
} from '../model/index.ts';
import type { PeerTransport, PeerStatus, Role } from '../raft/index.ts';
import { RpcClient, RpcServer, type RpcOutcome, type RpcSession } from '../rpc/index.ts';
import type {
  Address,
  Listener,
  ListenHandler,
  Runtime,
  SystemError,
} from '../base/runtime/index.ts';
import { ClusterState, type Fleet, unheardFleet } from './fleet/index.ts';
import { TokenHolders } from './token-holders.ts';
import { type Controller, NODE_METHODS, type NodeAccount } from './controller/index.ts';
import { DIRECTORY_METHOD, directoryOf } from './directory.ts';
import {
  Introductions,
  askIdentity,
  IDENTITY_METHOD,
  identityCallSchema,
  PeerGroup,
  type GroupMembership,
  type GroupPeer,
  type MetaPeerView,
} from './group/index.ts';
import { HeldCalls } from './held-calls.ts';
import type { AlertSink, ObjectiveStatus } from './objectives/index.ts';
import { Leadership } from './leadership.ts';
import { Migration } from './migration/index.ts';
import { type PortTakers, takeConnection } from './shared-port.ts';
import type { RaftCounts } from './raft-counts.ts';
import { RaftMetadataStore, type StoreMachine, type MetadataStore } from './store/index.ts';
import type { CallTable, MetaPeerOptions } from './peer-options.ts';

/** The methods that nodes call; see `src/model/wire.ts`. */
const NODE_CALLS: ReadonlySet<string> = new Set(NODE_METHODS);

/** Timeout for a new peer's identity, which allows for one that has just been started. */
const ADD_ANSWER_MS = 3000;
const FORWARD_CONNECT_MS = 1000;

export class MetaPeer {
  readonly runtime: Runtime;
  readonly store: MetadataStore;
  readonly state: ClusterState;
  readonly group: PeerGroup;
  readonly raftCounts: RaftCounts;
  readonly tokens: TokenHolders;
  readonly #options: MetaPeerOptions;
  readonly #raft: GroupPeer;
  readonly #server: RpcServer;
  readonly #takers: PortTakers;
  readonly #held: HeldCalls;
  readonly #introductions: Introductions;
  readonly #membership: GroupMembership;
  readonly #calls: CallTable;
  readonly #leadership: Leadership;
  readonly #migration: Migration;
  #listener: Listener | undefined;
  #forwarder: RpcClient | undefined;
  #isStopped = false;

  /** Use `openMetaPeer`. */
  constructor(
    runtime: Runtime,
    options: MetaPeerOptions,
    machine: StoreMachine,
    raft: GroupPeer,
    transport: PeerTransport,
    raftCounts: RaftCounts,
    /** @param clusterId returns the ID of the cluster whose metadata this peer has */
    membershipOf: (clusterId: () => string | undefined) => GroupMembership,
  ) {
    this.runtime = runtime;
    this.raftCounts = raftCounts;
    this.#options = options;
    this.#raft = raft;
    this.state = new ClusterState(runtime.log);
    this.store = new RaftMetadataStore(machine, raft, options.storeOptions);
    this.tokens = new TokenHolders(this, options);
    this.group = new PeerGroup(raft, {
      identity: () => this.#membership.identity(),
      ask: (address, answered) =>
        askIdentity(runtime, { address, token: options.token }, ADD_ANSWER_MS, answered),
      certificate: () => certificateDatesOf(runtime.network.tls),
      after: (delayMs, run) => void runtime.timers.after(delayMs, run),
    });
    this.#introductions = new Introductions(this.group);
    this.#leadership = this.#makeLeadership();
    this.#server = new RpcServer(
      runtime,
      {
        onCall: (session, method, body, answer) => this.#take(session, method, body, answer),
        onClose: (session) => this.#leadership.controller?.sessionClosed(session),
      },
      { token: options.token, tokens: this.tokens },
    );
    this.#takers = {
      peer: (connection, received) => transport.adopt(connection, received),
      client: (connection, received) => this.#server.accept(connection, received),
    };
    this.#held = new HeldCalls(runtime.timers);
    this.#calls = options.makeCalls?.(this) ?? new Map();
    this.#migration = this.#makeMigration();
    this.#follow();
    this.#membership = membershipOf(() => this.state.settings?.id);
    const { role, term } = raft.status();
    this.leadershipMayHaveChanged(role, term);
  }

  get name(): string {
    return this.#options.name;
  }

  /** The listening address, with the assigned port if port 0 was requested. */
  get address(): Address {
    return this.#listener?.address ?? this.#options.listen;
  }

  /** The external store that has the metadata; undefined if it is on the peers' disks. */
  get keptIn(): string | undefined {
    return this.#options.external?.store.place;
  }

  /** Whether this peer leads and has applied all earlier commits. */
  get isLeading(): boolean {
    return this.#leadership.controller !== undefined;
  }

  /** Why this peer is not part of a working group, and how to fix that. */
  get problem(): string | undefined {
    return this.#membership.problem;
  }

  /** Undefined while this peer knows no leader. */
  get leaderAddress(): Address | undefined {
    const { leader, configuration } = this.#raft.status();
    return leader === undefined ? undefined : configuration.addresses.get(leader);
  }

  raftStatus(): PeerStatus {
    return this.#raft.status();
  }

  peers(): readonly MetaPeerView[] {
    return this.group.peers();
  }

  /** A current snapshot of the nodes. On a follower it has no heartbeats. */
  get fleet(): Fleet {
    return this.#leadership.controller?.fleet ?? unheardFleet(this.state);
  }

  /** Undefined on a follower. */
  accountOf(node: NodeId): NodeAccount | undefined {
    return this.#leadership.controller?.accountOf(node);
  }

  /** Undefined if no alert sink is configured. */
  get alerts(): Omit<AlertSink, 'send'> | undefined {
    return this.#options.alerts;
  }

  /** The status of a tenant's objectives; undefined on a follower, or if not known yet. */
  objectivesOf(tenant: string): ReadonlyMap<ObjectiveKind, ObjectiveStatus> | undefined {
    return this.#leadership.controller?.objectives.statusesOf(this.state, tenant);
  }

  /** The node's last reported hot keys; empty on a follower. */
  hotKeysOf(node: NodeId): readonly ReportedKey[] {
    return this.#leadership.controller?.hotKeysOf(node) ?? [];
  }

  /** Undefined on a follower. */
  get history(): Controller['history'] | undefined {
    return this.#leadership.controller?.history;
  }

  /** Starts accepting peers and clients. `done` gets the error if listening fails. */
  listen(done: (error: SystemError | undefined) => void): void {
    let isListening = false;
    const handler: ListenHandler = {
      onListening: (listener) => {
        isListening = true;
        this.#listener = listener;
        done(undefined);
      },
      onConnection: (connection) => takeConnection(this.runtime, connection, this.#takers),
      onError: (error) => {
        if (isListening) this.runtime.log.write('error', `cannot accept: ${error.message}`);
        else done(error);
      },
    };
    this.runtime.network.listen(this.#options.listen, handler, 'everybody');
  }

  /**
   * Executes a call that did not arrive on the RPC port, forwarding it to the leader if necessary.
   */
  call(
    method: string,
    body: unknown,
    timeoutMs: number,
    done: (outcome: RpcOutcome) => void,
  ): void {
    const handler = this.#calls.get(method);
    if (this.isLeading && handler !== undefined) {
      handler(body, done, undefined);
      return;
    }
    const addresses = this.group.otherAddresses();
    if (addresses.length === 0) {
      // There is no other peer to forward to, so wait for this one to be elected.
      this.#held.hold(() => {
        if (this.isLeading && handler !== undefined) handler(body, done, undefined);
        else done({ ok: false, error: this.#notLeading() });
      });
      return;
    }
    this.#forwarder ??= new RpcClient(this.runtime, {
      addresses,
      token: this.#options.token,
      connectTimeoutMs: FORWARD_CONNECT_MS,
    });
    // The forwarder's addresses may be outdated if it has never connected.
    this.#forwarder.learn(addresses);
    this.#forwarder.call(method, body, timeoutMs, done);
  }

  /** Shuts down gracefully, transferring leadership if possible. */
  stop(done: () => void): void {
    this.#isStopped = true;
    this.#membership.stop();
    const end = (): void => {
      this.#leadership.end();
      this.#forwarder?.close();
      this.#server.close();
      const listener = this.#listener;
      this.#raft.stop(() => (listener === undefined ? done() : listener.close(done)));
    };
    this.#leadership.handOver(end);
  }

  /** Must be called after each step of the Raft peer, and when it fails. */
  leadershipMayHaveChanged(role: Role, term: number): void {
    if (!this.#held.isEmpty && this.#isLeaderKnown()) this.#held.release();
    const mayLead = !this.#isStopped && !this.#migration.isOver;
    this.#leadership.leadsIn(role === 'leader' && mayLead ? term : undefined);
  }

  /** To be called when the Raft peer's timer fires. */
  pulse(): void {
    this.#leadership.controller?.pulse();
  }

  #follow(): void {
    const { state, store } = this;
    state.load(store.view());
    this.#accessMayHaveChanged();
    this.#migration.tick();
    store.watch('', state.revision, {
      onEvents: (revision, events) => {
        state.apply(revision, events);
        this.#accessMayHaveChanged();
        this.#leadership.controller?.stateChanged();
        this.#migration.tick();
      },
      onCompacted: () => {
        this.#follow();
        this.#leadership.controller?.stateChanged();
      },
    });
  }

  /** On an external store, a revoked peer could still become the leader, which no member would reach. */
  #accessMayHaveChanged(): void {
    const hasChanged = this.tokens.stateChanged();
    if (!hasChanged || this.keptIn === undefined || this.runtime.network.tls?.isRevoked !== true)
      return;
    const message = 'its certificate has been revoked: its machine was removed from the cluster';
    this.#options.onFailure?.(new Error(message));
  }

  /** Called when the other peers have migrated the metadata to `store` without this one. */
  isElsewhere(store: string): void {
    this.#migration.isElsewhere(store);
  }

  /** Migrates the metadata of the running cluster: see `migration/`. */
  migrate(...request: Parameters<Migration['migrate']>): void {
    this.#migration.migrate(...request);
  }

  /**
   * Copies the committed metadata to the migration's destination. A `CachectlError` is permanent.
   */
  bring(done: (error: Error | undefined) => void): void {
    this.#migration.bring(done);
  }

  #makeMigration(): Migration {
    const { runtime, store } = this;
    const { name, cluster, directory, token, onMoved } = this.#options;
    return new Migration({
      runtime,
      storeNetwork: this.#options.storeNetwork ?? runtime.network,
      store,
      name,
      cluster,
      directory,
      token,
      keptIn: this.keptIn,
      self: this.#raft.status().id,
      members: () => this.#raft.status().configuration.addresses,
      seal: (done) => this.#membership.seal(done),
      onMoved: (to) => {
        this.#leadership.end();
        runtime.timers.defer(() => onMoved?.(to));
      },
    });
  }

  #makeLeadership(): Leadership {
    const { runtime, store, state } = this;
    return new Leadership(
      {
        runtime,
        store,
        state,
        raft: this.#raft,
        began: () => this.#held.release(),
        seeToMembers: () => {
          this.tokens.disconnectRevoked(this.#server.sessions);
          this.group.seeToMembers(this.#membership.moved);
        },
        hasSuccessor: () => !this.#migration.isOver && this.group.otherAddresses().length > 0,
        notLeading: () => this.#notLeading(),
      },
      this.#options,
    );
  }

  #tokensInUse() {
    const { controller } = this.#leadership;
    const members = controller?.fleet.leaseholders.map(({ record: { id, name } }) => {
      return { name, token: controller.tokenIdOf(id) };
    });
    return { own: this.tokens.ownId, members: members ?? [] };
  }

  #take(
    session: RpcSession,
    method: string,
    given: unknown,
    answer: (outcome: RpcOutcome) => void,
    mayHold = true,
  ): void {
    if (method === IDENTITY_METHOD) {
      const { version } = this.#options;
      const versioned = version === undefined ? {} : { version };
      const { reach, tokens } = identityCallSchema.safeParse(given).data ?? {};
      const body = {
        ...(tokens === true && session.holder === undefined && { tokens: this.#tokensInUse() }),
        ...this.#membership.identity(),
        ...versioned,
        ...this.#options.location,
        featureVersion: FEATURE_VERSION,
        certificate: certificateDatesOf(this.runtime.network.tls),
      };
      // Connecting to a store that the caller names is a step of a migration.
      const probe = session.holder && this.tokens.asHolder(session.holder, 'meta.migrate', {});
      if (reach === undefined) answer({ ok: true, body });
      else if (probe instanceof CachectlError) answer({ ok: false, error: probe });
      else {
        this.#migration.reach(reach, (reached) =>
          answer({ ok: true, body: { ...body, ...reached } }),
        );
      }
      return;
    }
    const { holder } = session;
    if (method === DIRECTORY_METHOD) {
      const refusal = holder && this.tokens.asHolder(holder, 'node.list', {});
      if (refusal instanceof CachectlError) answer({ ok: false, error: refusal });
      else answer({ ok: true, body: directoryOf(this.state) });
      return;
    }
    const asked = holder === undefined ? given : this.tokens.asHolder(holder, method, given);
    if (asked instanceof CachectlError) {
      answer({ ok: false, error: asked });
      return;
    }
    const body = asked;
    const handler = this.#calls.get(method);
    const { controller } = this.#leadership;
    if (!NODE_CALLS.has(method) && handler === undefined) {
      const message = `there is no operation '${method}'`;
      answer({ ok: false, error: new CachectlError('ERR_CACHECTL_NOT_FOUND', message) });
    } else if (controller === undefined) {
      if (!mayHold || this.#isLeaderKnown()) answer({ ok: false, error: this.#notLeading() });
      else this.#held.hold((isOver) => this.#take(session, method, given, answer, !isOver));
    } else {
      this.#introductions.introduce(session, this.state.settings?.id);
      if (handler === undefined) controller.nodeCall(method, session, body, answer);
      else handler(body, answer, session);
    }
  }

  /**
   * Whether calls need not wait for an election: another peer actively leads, or this one stopped.
   */
  #isLeaderKnown(): boolean {
    const { role, leader, isLeaderSilent, isStopped } = this.#raft.status();
    return (
      this.#isStopped || isStopped || (role !== 'leader' && leader !== undefined && !isLeaderSilent)
    );
  }

  #notLeading(): CachectlError {
    const { role, isLeaderSilent } = this.#raft.status();
    const address = role === 'leader' || isLeaderSilent ? undefined : this.leaderAddress;
    const leader = address === undefined ? null : formatAddress(address);
    const { problem } = this;
    const message =
      leader === null
        ? (problem ?? `peer ${this.name} is not the leader, and knows of no leader yet`)
        : `peer ${this.name} is not the leader: ${leader} is`;
    const details = { leader, ...(problem === undefined ? {} : { problem }) };
    return new CachectlError('ERR_CACHECTL_NOT_LEADER', message, { details });
  }
}
