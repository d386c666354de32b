/**
 * The nodes of the cluster as the peer that leads sees them at one moment: what the store says of each,
 * and what it has told this leader. Whoever decides anything about nodes asks here.
 *
 * A node may be dead to the store, to this leader, or to both, so it has one of four lives:
 *
 * | the store says | it may hold a lease | life         |
 * | -------------- | ------------------- | ------------ |
 * | up, draining   | yes                 | `live`       |
 * | up, draining   | no                  | `found-dead` |
 * | down           | yes                 | `expiring`   |
 * | down           | no                  | `dead`       |
 *
 * A dead node may still serve on the promises of witnesses. Its shards are reassigned only once it is
 * fenced as well: see `fences.ts`.
 */
import {
  asEpoch,
  GONE_AFTER_MS,
  isMoveOver,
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
  type ShardId,
  type ShardReport,
} from '../../cluster/index.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../rules.ts';
import type { Answers } from './answers.ts';
import { Baselines } from './baselines.ts';
import type { ClusterState } from './cluster-state.ts';
import { Fences, type Fenced, type FencesHost } from './fences.ts';
import type { Leases } from './leases.ts';
import { LinkTimes } from './link-times.ts';
import { unreachedNodes } from './unreached.ts';

export type Life = 'live' | 'found-dead' | 'expiring' | 'dead';

export interface Member {
  readonly record: NodeRecord;
  readonly life: Life;
  /** Its process has said that it ends. */
  readonly hasLeft: boolean;
  /** The last of the boot that is registered; undefined where none came to this leader. */
  readonly heartbeat: HeartbeatCall | undefined;
  /** How long ago that heartbeat came; undefined where none did. */
  readonly heardAgoMs: number | undefined;
  /** For how long it has been silent; where this leader never heard it, since about when there was none. */
  readonly silentMs: number;
  /**
   * Monotonic: until when it is waited for, since it may come back with its memory. Undefined where it
   * is not down. While all nodes are down the time does not count: then it is the leader that is cut
   * off, or they are about to come back.
   */
  readonly awaitedUntilUs: number | undefined;
  /** For how long none of the others has reached it; 0: one does. */
  readonly unreachedMs: number;
  /** Monotonic: when clients that lost it have found it again. Undefined where that is long ago. */
  readonly foundAgainAtUs: number | undefined;
}

/**
 * Clients try to reach a node that went away at intervals that grow with the time for which it is away,
 * up to some seconds. Some fail what is redirected to it before they have tried again.
 */
const FOUND_AGAIN_US_MAX = 3_000_000;

/** What this leader has heard of nodes. */
export type Heard = Pick<Leases, 'isAlive' | 'hasLeft' | 'heartbeatOf' | 'heardAgoMs'>;
type Answered = Pick<Answers, 'to'>;

interface FleetSources extends Pick<Fleet, 'fences' | 'baselines'> {
  readonly heard: Heard;
  readonly answers: Answered;
  readonly links: LinkTimes;
  readonly rules: Pick<ControllerRules, 'isStale' | 'faultsOf'>;
}

/** To be asked in the turn of the event loop in which it was made, and not later. */
export class Fleet {
  readonly state: ClusterState;
  /** Revision of the state by which it was made. */
  readonly revision: Revision;
  /** All nodes that the store has. */
  readonly members: ReadonlyMap<NodeId, Member>;
  readonly fences: Fenced;
  readonly baselines: Pick<Baselines, 'of'>;
  readonly rules: FleetSources['rules'];
  readonly #links: LinkTimes;
  readonly #heard: Heard;
  readonly #answers: Answered;
  readonly #nowUs: number;
  #leaseholders: readonly Member[] | undefined;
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

  /** Also known of a node that was removed: its last lease may still run. */
  lifeOf(node: NodeId): Life {
    return this.members.get(node)?.life ?? (this.#heard.isAlive(node) ? 'expiring' : 'dead');
  }

  isLive(node: NodeId): boolean {
    return this.lifeOf(node) === 'live';
  }

  /** Whether it has certainly stopped serving, so that its shards may be reassigned. */
  isStopped(node: NodeId): boolean {
    return this.lifeOf(node) === 'dead' && this.fences.isFenced(node);
  }

  /** Whether it is dead to the store: then it counts no more. */
  isDown(node: NodeId): boolean {
    const life = this.lifeOf(node);
    return life === 'expiring' || life === 'dead';
  }

  /** Whether it may act as primary, by a map of now or of before. */
  mayHoldLease(node: NodeId): boolean {
    return HOLDS_LEASE[this.lifeOf(node)];
  }

  /** How long ago its last heartbeat came; undefined where this leader has heard none. */
  heardAgoMs(node: NodeId): number | undefined {
    return this.members.get(node)?.heardAgoMs;
  }

  get leaseholders(): readonly Member[] {
    this.#leaseholders ??= [...this.members.values()].filter(({ life }) => HOLDS_LEASE[life]);
    return this.#leaseholders;
  }

  /** Whether it is waited for no more. */
  isGone(node: NodeId): boolean {
    const member = this.members.get(node);
    return member === undefined || this.#nowUs >= (member.awaitedUntilUs ?? Infinity);
  }

  /** Whether it is taken for dead, although its process may still run, with all its data. */
  mayHaveSurvived(node: NodeId): boolean {
    return !this.isLive(node) && this.members.get(node)?.hasLeft === false;
  }

  /** The same, and it was declared dead too recently to be given up. */
  mayComeBack(node: NodeId): boolean {
    return this.mayHaveSurvived(node) && !this.isGone(node);
  }

  /** Whether it came back so short a time ago that clients may not have found it yet. */
  isJustBack(node: NodeId): boolean {
    return this.#nowUs < (this.members.get(node)?.foundAgainAtUs ?? 0);
  }

  /** Nodes that can be given shards now. */
  get takers(): readonly Member[] {
    return [...this.members.values()].filter(
      ({ record, life }) => life === 'live' && takesShards(record),
    );
  }

  /** Nodes that none of the others reaches: nobody could follow them. */
  get unreached(): ReadonlySet<NodeId> {
    const members = [...this.members.values()].filter(({ unreachedMs }) => unreachedMs > 0);
    return new Set(members.map(({ record }) => record.id));
  }

  /** How long `from` has been unable to connect to `to` for replication, while both were up; 0: it can. */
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

  /** Moves that are not over, the oldest first. */
  get openMoves(): readonly Move[] {
    this.#openMoves ??= [...this.state.moves.values()]
      .filter((move) => !isMoveOver(move))
      .sort((one, other) => one.id - other.id);
    return this.#openMoves;
  }

  /**
   * What a node has said last of its copy of a shard.
   *
   * @param mapEpochMin the node is to have said it by this map, or by a newer one. A shard may leave a
   *   node and come back in the same epoch, with another copy: then its last words may still be about
   *   the copy that it had before.
   */
  copyOf(node: NodeId, shard: ShardId, mapEpochMin: Epoch = asEpoch(0)): ShardReport | undefined {
    const heartbeat = this.members.get(node)?.heartbeat;
    if (heartbeat === undefined || heartbeat.mapEpoch < mapEpochMin) return undefined;
    return copiesIn(heartbeat).get(shard);
  }

  /** What nodes have answered to the seals and freezes of this leader, by node. */
  answersTo(id: number): ReadonlyMap<NodeId, ReportCall> {
    return this.#answers.to(id);
  }

  /** Name for people to read. */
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
  promiseMs: () => CONTROLLER_RULES.outlivedMs(LEASE_TIMES),
};

/** Looks at the nodes again and again, and remembers since when a thing is so, by its own clock. */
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

  look(nowUs: number): Fleet {
    const heard = this.#heard;
    const { nodes } = this.#state;
    this.#sinceUs ??= nowUs;
    const ledMs = (nowUs - this.#sinceUs) / 1000;
    if (!isAnyUp(this.#state)) this.#downSinceUs.clear();
    const down = new Set<NodeId>();
    for (const { id, state } of nodes.values()) if (state === 'down') down.add(id);
    this.#awaitClients(down, nowUs);
    keepTime(this.#downSinceUs, down, nowUs);
    keepTime(this.#unreachedSinceUs, unreachedNodes(nodes.keys(), heard), nowUs);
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
    fences.look(nowUs);
    const links = this.#links;
    links.look(this.#state.map, nodes.keys(), heard, nowUs);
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

  /** Of those that are back, as long as they were away. */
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

/** What a peer that does not lead knows of the nodes: no more than the store has. */
export function unheardFleet(state: ClusterState): Fleet {
  const unheard: Heard = {
    isAlive: () => false,
    hasLeft: () => false,
    heartbeatOf: () => undefined,
    heardAgoMs: () => undefined,
  };
  return new FleetWatch(state, unheard, { to: () => new Map() }).look(0);
}

function lifeOf({ state }: NodeRecord, mayHoldLease: boolean): Life {
  if (state === 'down') return mayHoldLease ? 'expiring' : 'dead';
  return mayHoldLease ? 'live' : 'found-dead';
}

function isAnyUp({ nodes }: ClusterState): boolean {
  for (const { state } of nodes.values()) if (state !== 'down') return true;
  return false;
}

/** Has `since` know of those in `now`, and of no others. */
export function keepTime<Key>(since: Map<Key, number>, now: ReadonlySet<Key>, nowUs: number): void {
  for (const key of since.keys()) if (!now.has(key)) since.delete(key);
  for (const key of now) if (!since.has(key)) since.set(key, nowUs);
}

/** By shard; made once for each heartbeat, since there may be thousands of shards in it. */
const copies = new WeakMap<HeartbeatCall, ReadonlyMap<ShardId, ShardReport>>();

function copiesIn(heartbeat: HeartbeatCall): ReadonlyMap<ShardId, ShardReport> {
  let byShard = copies.get(heartbeat);
  if (byShard === undefined) {
    byShard = new Map(heartbeat.shards.map((report) => [report.shard, report]));
    copies.set(heartbeat, byShard);
  }
  return byShard;
}
