/**
 * A snapshot of the nodes as the leader sees them: each node's stored record, combined with its
 * reports to this leader. All decisions about nodes are based on it.
 *
 * A node can be dead in the store, to this leader, or both, which gives four states:
 *
 * | stored state | may hold a lease | life         |
 * | ------------ | ---------------- | ------------ |
 * | up, draining | yes              | `live`       |
 * | up, draining | no               | `found-dead` |
 * | down         | yes              | `expiring`   |
 * | down         | no               | `dead`       |
 *
 * A dead node may still serve on the promises of witnesses. Its shards are reassigned only once it
 * is fenced as well: see `fences.ts`.
 */
import {
  asEpoch,
  GONE_AFTER_MS,
  isMoveOver,
  isProxy,
  LEASE_TIMES,
  takesShards,
  TIMING,
  type Epoch,
  type HeartbeatCall,
  type Move,
  type NodeId,
  type NodeRecord,
  type ReportCall,
  type Revision,
  type Shard,
  type ShardId,
  type ShardReport,
} from '../../model/index.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../rules.ts';
import type { Answers } from './answers.ts';
import { Baselines } from './baselines.ts';
import type { ClusterState } from './cluster-state.ts';
import { Fences, type Fenced, type FencesHost } from './fences.ts';
import type { Leases } from './leases.ts';
import { LinkTimes } from './link-times.ts';
import type { CompletedHeartbeat } from './reported-tenants.ts';
import { unreachedNodes } from './unreached.ts';

export type Life = 'live' | 'found-dead' | 'expiring' | 'dead';

export interface Member {
  readonly record: NodeRecord;
  readonly life: Life;
  /** Its process has announced its exit. */
  readonly hasLeft: boolean;
  /** The registered process's last heartbeat; undefined if this leader has received none. */
  readonly heartbeat: CompletedHeartbeat | undefined;
  /** Age of that heartbeat. */
  readonly heardAgoMs: number | undefined;
  /** Time since its last heartbeat or, without one, roughly since the previous leader was lost. */
  readonly silentMs: number;
  /**
   * Monotonic; until when a down node is awaited, because it may return with its data. Undefined if
   * it is not down. The wait restarts while all nodes are down: then the leader is probably the one
   * cut off, or they are about to return.
   */
  readonly awaitedUntilUs: number | undefined;
  /** How long no other node has been able to reach it; 0 if any can. */
  readonly unreachedMs: number;
  /** Monotonic; when clients should have reconnected after its return. Undefined once past. */
  readonly foundAgainAtUs: number | undefined;
}

/**
 * Clients reconnect to an absent node with a backoff that grows up to a few seconds. Until they
 * retry, some of them fail the requests that are redirected to it.
 */
const FOUND_AGAIN_US_MAX = 3_000_000;

/** What this leader knows from heartbeats. */
export type Heard = Pick<
  Leases,
  'isAlive' | 'shutdownOf' | 'hasLeft' | 'heartbeatOf' | 'heardAgoMs'
>;
type Answered = Pick<Answers, 'to'>;

interface FleetSources extends Pick<Fleet, 'fences' | 'baselines'> {
  readonly heard: Heard;
  readonly answers: Answered;
  readonly links: LinkTimes;
  readonly rules: Pick<ControllerRules, 'isStale' | 'faultsOf' | 'splitEpoch'>;
}

/** Valid only during the event loop turn in which it was created. */
export class Fleet {
  readonly state: ClusterState;
  /** The state's revision when this snapshot was taken. */
  readonly revision: Revision;
  /** All nodes in the store. */
  readonly members: ReadonlyMap<NodeId, Member>;
  readonly fences: Fenced;
  readonly baselines: Pick<Baselines, 'of'>;
  readonly rules: FleetSources['rules'];
  readonly #links: LinkTimes;
  readonly #heard: Heard;
  readonly #answers: Answered;
  readonly #nowUs: number;
  #leaseholders: readonly Member[] | undefined;
  #shuttingDown: ReadonlySet<NodeId> | undefined;
  #openMoves: readonly Move[] | undefined;

  constructor(
    state: ClusterState,
    members: ReadonlyMap<NodeId, Member>,
    { heard, answers, fences, baselines, links, rules }: FleetSources,
    nowUs: number,
  ) {
    this.baselines = baselines;
    this.fences = fences;
    this.rules = rules;
    this.#links = links;
    this.state = state;
    this.revision = state.revision;
    this.members = members;
    this.#heard = heard;
    this.#answers = answers;
    this.#nowUs = nowUs;
  }

  /** Also valid for a removed node, whose last lease may not have expired. */
  lifeOf(node: NodeId): Life {
    return this.members.get(node)?.life ?? (this.#heard.isAlive(node) ? 'expiring' : 'dead');
  }

  isLive(node: NodeId): boolean {
    return this.lifeOf(node) === 'live';
  }

  /** Whether it is live, and has not announced its shutdown. */
  remains(node: NodeId): boolean {
    return this.isLive(node) && this.#heard.shutdownOf(node) === undefined;
  }

  /** The live nodes that have announced their shutdown to this leader. */
  get shuttingDown(): ReadonlySet<NodeId> {
    this.#shuttingDown ??= new Set(
      [...this.members.keys()].filter((id) => this.isLive(id) && !this.remains(id)),
    );
    return this.#shuttingDown;
  }

  /** The time since it announced its shutdown to this leader; 0 if it has not. */
  shuttingDownMs(node: NodeId): number {
    return (this.#nowUs - (this.#heard.shutdownOf(node)?.atUs ?? this.#nowUs)) / 1000;
  }

  /**
   * Whether the shard is left to its primary's warm restart, because its replicas shut down at the
   * same time. A copy would make full nodes evict keys, and a failover would invalidate the save.
   */
  isLeftToSave({ primary, replicas }: Shard): boolean {
    if (primary === null || this.#heard.shutdownOf(primary)?.savesData !== true) return false;
    if (this.state.isDeparting(primary)) return false;
    if (!this.isLive(primary) && !this.#heard.hasLeft(primary)) return false;
    const overlaps = (node: NodeId): boolean =>
      this.shuttingDown.has(node) ||
      (this.#heard.hasLeft(node) &&
        (this.heardAgoMs(node) ?? Infinity) <= this.shuttingDownMs(primary));
    return replicas.some(overlaps) && !replicas.some((node) => this.remains(node));
  }

  /** Whether it has certainly stopped serving, so that its shards may be reassigned. */
  isStopped(node: NodeId): boolean {
    return this.lifeOf(node) === 'dead' && this.fences.isFenced(node);
  }

  /** Whether the store has it as down, or not at all. */
  isDown(node: NodeId): boolean {
    const life = this.lifeOf(node);
    return life === 'expiring' || life === 'dead';
  }

  /** Whether it may hold a lease from a leader, and so serve under the current or an older map. */
  mayHoldLease(node: NodeId): boolean {
    return HOLDS_LEASE[this.lifeOf(node)];
  }

  /** Age of its last heartbeat; undefined if this leader has received none. */
  heardAgoMs(node: NodeId): number | undefined {
    return this.members.get(node)?.heardAgoMs;
  }

  get leaseholders(): readonly Member[] {
    this.#leaseholders ??= [...this.members.values()].filter(({ life }) => HOLDS_LEASE[life]);
    return this.#leaseholders;
  }

  /** Whether it was removed, or has been down for too long to be awaited. */
  isGone(node: NodeId): boolean {
    const member = this.members.get(node);
    return member === undefined || this.#nowUs >= (member.awaitedUntilUs ?? Infinity);
  }

  /** When this leader saw it declared dead. Now, if that has not been committed yet. */
  downSinceUs(node: NodeId): number {
    const untilUs = this.members.get(node)?.awaitedUntilUs;
    return untilUs === undefined ? this.#nowUs : untilUs - GONE_AFTER_MS * 1000;
  }

  /** Whether it is considered dead, although its process may still run with all its data. */
  mayHaveSurvived(node: NodeId): boolean {
    return !this.isLive(node) && this.members.get(node)?.hasLeft === false;
  }

  /** Whether it may have survived and is still awaited. */
  mayComeBack(node: NodeId): boolean {
    return this.mayHaveSurvived(node) && !this.isGone(node);
  }

  /** For each live node, whether its last heartbeat says that it cannot reach this dead one. */
  absenceReports(node: NodeId): boolean[] {
    const bootId = this.members.get(node)?.record.bootId ?? '';
    return [...this.members.values()]
      .filter(({ record, life }) => life === 'live' && !isProxy(record))
      .map(({ heartbeat }) => heartbeat?.absent?.includes(bootId) === true);
  }

  /** Whether it returned so recently that clients may not have reconnected yet. */
  isJustBack(node: NodeId): boolean {
    return this.#nowUs < (this.members.get(node)?.foundAgainAtUs ?? 0);
  }

  /** Nodes that can be given shards now. */
  get takers(): readonly Member[] {
    return [...this.members.values()].filter(
      ({ record }) => this.remains(record.id) && takesShards(record),
    );
  }

  /** Nodes that no other node can reach, and so none could replicate from. */
  get unreached(): ReadonlySet<NodeId> {
    const members = [...this.members.values()].filter(({ unreachedMs }) => unreachedMs > 0);
    return new Set(members.map(({ record }) => record.id));
  }

  /** How long the replication link from `from` to `to` has failed while both were up; else 0. */
  cutMs(from: NodeId, to: NodeId): number {
    return this.#links.cutMs(from, to, this.#nowUs);
  }

  /** Infinity unless this leader has seen the shard's primary take over in a planned switch. */
  sinceSwitchMs(shard: ShardId): number {
    return this.#links.sinceSwitchMs(shard, this.#nowUs);
  }

  /** False where all nodes are down. */
  get isAnyUp(): boolean {
    return isAnyUp(this.state);
  }

  /** Unfinished moves, oldest first. */
  get openMoves(): readonly Move[] {
    this.#openMoves ??= [...this.state.moves.values()]
      .filter((move) => !isMoveOver(move))
      .sort((one, other) => one.id - other.id);
    return this.#openMoves;
  }

  /**
   * A node's last report on its copy of a shard.
   *
   * @param mapEpochMin ignores reports made under an older map. A shard can leave a node and return
   * within one shard epoch, so an older report may describe the previous copy.
   */
  copyOf(node: NodeId, shard: ShardId, mapEpochMin: Epoch = asEpoch(0)): ShardReport | undefined {
    const heartbeat = this.members.get(node)?.heartbeat;
    if (heartbeat === undefined || heartbeat.mapEpoch < mapEpochMin) return undefined;
    return copiesIn(heartbeat).get(shard);
  }

  /** Of these nodes, the one with the most up-to-date copy of the shard. */
  mostRecent(shard: ShardId, nodes: readonly NodeId[]): NodeId | undefined {
    const reach = (node: NodeId): number => {
      const report = this.copyOf(node, shard);
      return report?.isCaughtUp === true ? report.offset : -1;
    };
    return nodes.toSorted((one, other) => reach(other) - reach(one)).at(0);
  }

  /** The answers to this leader's seal or freeze with this id, by node. */
  answersTo(id: number): ReadonlyMap<NodeId, ReportCall> {
    return this.#answers.to(id);
  }

  /** The node's display name. */
  nameOf(node: NodeId | null): string {
    return node === null ? 'nobody' : (this.members.get(node)?.record.name ?? node);
  }
}

const HOLDS_LEASE: Readonly<Record<Life, boolean>> = {
  live: true,
  'found-dead': false,
  expiring: true,
  dead: false,
};

const DEFAULT_TERMS = {
  rules: CONTROLLER_RULES,
  promiseMs: () => CONTROLLER_RULES.promiseLifetimeMs(LEASE_TIMES),
};

/**
 * Produces `Fleet` snapshots, and tracks how long conditions have lasted by this leader's clock.
 */
export class FleetWatch {
  readonly fences: Fences;
  readonly #state: ClusterState;
  readonly #heard: Heard;
  readonly #answers: Answered;
  readonly #baselines = new Baselines();
  readonly #downSinceUs = new Map<NodeId, number>();
  readonly #unreachedSinceUs = new Map<NodeId, number>();
  readonly #foundAgainAtUs = new Map<NodeId, number>();
  readonly #links = new LinkTimes();
  readonly #rules: FleetSources['rules'];
  #sinceUs: number | undefined;

  constructor(
    state: ClusterState,
    heard: Heard,
    answers: Answered,
    terms: Pick<FencesHost, 'promiseMs'> & { readonly rules: ControllerRules } = DEFAULT_TERMS,
  ) {
    this.fences = new Fences({ state, leases: heard, ...terms });
    this.#state = state;
    this.#rules = terms.rules;
    this.#heard = heard;
    this.#answers = answers;
  }

  tick(nowUs: number): Fleet {
    const heard = this.#heard;
    const { nodes } = this.#state;
    this.#sinceUs ??= nowUs;
    const ledMs = (nowUs - this.#sinceUs) / 1000;
    if (!isAnyUp(this.#state)) this.#downSinceUs.clear();
    const down = new Set<NodeId>();
    for (const { id, state } of nodes.values()) if (state === 'down') down.add(id);
    this.#awaitClients(down, nowUs);
    trackFirstSeen(this.#downSinceUs, down, nowUs);
    trackFirstSeen(this.#unreachedSinceUs, unreachedNodes(nodes.keys(), heard), nowUs);
    const members = new Map<NodeId, Member>();
    for (const record of nodes.values()) {
      const { id } = record;
      const downSinceUs = this.#downSinceUs.get(id);
      const heardAgoMs = heard.heardAgoMs(id, nowUs);
      const unreachedSinceUs = this.#unreachedSinceUs.get(id);
      members.set(id, {
        record,
        life: lifeOf(record, heard.isAlive(id)),
        hasLeft: heard.hasLeft(id),
        heartbeat: heard.heartbeatOf(id),
        heardAgoMs,
        silentMs: heardAgoMs ?? TIMING.leaderlessMs + ledMs,
        awaitedUntilUs: downSinceUs === undefined ? undefined : downSinceUs + GONE_AFTER_MS * 1000,
        unreachedMs:
          unreachedSinceUs === undefined ? 0 : Math.max(1, (nowUs - unreachedSinceUs) / 1000),
        foundAgainAtUs: this.#foundAgainAtUs.get(id),
      });
    }
    const { fences } = this;
    fences.tick(nowUs);
    const links = this.#links;
    links.tick(this.#state.map, nodes.keys(), heard, nowUs);
    const sources = {
      heard,
      answers: this.#answers,
      fences,
      baselines: this.#baselines,
      links,
      rules: this.#rules,
    };
    const fleet = new Fleet(this.#state, members, sources, nowUs);
    this.#baselines.update(this.#state, (...copy) => fleet.copyOf(...copy));
    return fleet;
  }

  /** Gives clients as long to reconnect to a returned node as it was away, up to a limit. */
  #awaitClients(down: ReadonlySet<NodeId>, nowUs: number): void {
    for (const [node, atUs] of this.#foundAgainAtUs) {
      if (nowUs >= atUs) this.#foundAgainAtUs.delete(node);
    }
    for (const [node, sinceUs] of this.#downSinceUs) {
      if (down.has(node)) continue;
      this.#foundAgainAtUs.set(node, nowUs + Math.min(nowUs - sinceUs, FOUND_AGAIN_US_MAX));
    }
  }
}

/** A follower's view of the nodes: the stored records only. */
export function unheardFleet(state: ClusterState): Fleet {
  const unheard: Heard = {
    isAlive: () => false,
    shutdownOf: () => undefined,
    hasLeft: () => false,
    heartbeatOf: () => undefined,
    heardAgoMs: () => undefined,
  };
  return new FleetWatch(state, unheard, { to: () => new Map() }).tick(0);
}

function lifeOf({ state }: NodeRecord, mayHoldLease: boolean): Life {
  if (state === 'down') return mayHoldLease ? 'expiring' : 'dead';
  return mayHoldLease ? 'live' : 'found-dead';
}

function isAnyUp({ nodes }: ClusterState): boolean {
  for (const { state } of nodes.values()) if (state !== 'down') return true;
  return false;
}

/** Makes `since` hold exactly the keys in `now`, each with the time when it first appeared. */
export function trackFirstSeen<Key>(
  since: Map<Key, number>,
  now: ReadonlySet<Key>,
  nowUs: number,
): void {
  for (const key of since.keys()) if (!now.has(key)) since.delete(key);
  for (const key of now) if (!since.has(key)) since.set(key, nowUs);
}

/** Each heartbeat's reports by shard. Cached, because a heartbeat can list thousands of shards. */
const copies = new WeakMap<HeartbeatCall['shards'], ReadonlyMap<ShardId, ShardReport>>();

function copiesIn({ shards }: HeartbeatCall): ReadonlyMap<ShardId, ShardReport> {
  let byShard = copies.get(shards);
  if (byShard === undefined) {
    byShard = new Map(shards.map((report) => [report.shard, report]));
    copies.set(shards, byShard);
  }
  return byShard;
}
