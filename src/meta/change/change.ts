/**
 * A conditional transaction being built by a controller loop or an admin call: its writes, the keys
 * that it depends on, and its audit events. It commits only if none of those keys has changed. Key
 * ranges are not compared, so a decision that depends on a list must depend on a key that changes
 * with it, such as the epoch.
 *
 * Shards, new moves and events are written through the methods here.
 */
import {
  asEpoch,
  asRevision,
  changeShards,
  holders,
  ledSince,
  METADATA_KEYS,
  replicaSet,
  type AuditEvent,
  type Counters,
  type Epoch,
  type Move,
  type NodeId,
  type PlannedMove,
  type Revision,
  type Shard,
  type ShardChange,
  type ShardId,
  type ShardMap,
} from '../../model/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import type { Transaction } from '../store/index.ts';

/** The state that a decision is based on: `ClusterState` for loops, the store for admin calls. */
export interface Basis {
  readonly counters: Counters;
  /** Revision of the key's last change; 0 if the key does not exist. */
  revisionOf(key: string): Revision;
}

/**
 * Placeholder for the revision of the pending commit, which no guard can match. Not 0, because a
 * guard of 0 requires that the record does not exist.
 */
export const THIS_COMMIT = asRevision(Number.MAX_SAFE_INTEGER);

/** An audit event without its number, time and actor, which `Change` adds. */
export interface NewEvent extends Pick<AuditEvent, 'operation' | 'subject'> {
  /** Stored as the event's `words`. */
  readonly message: string;
}

interface MoveTerms {
  /** The map epoch of the plan that the moves belong to, if any. */
  readonly plan?: Epoch | undefined;
  readonly throttleBytes?: number | undefined;
}

const SUBJECT_MAX = 255;
const MESSAGE_LENGTH_MAX = 1000;

export class Change implements Basis {
  /** The audit events that it writes. */
  readonly events: AuditEvent[] = [];
  /** The JSON written to each key; undefined for a deletion. */
  protected readonly written = new Map<string, string | undefined>();
  readonly #basis: Basis;
  readonly #atMs: number;
  readonly #who: string;
  readonly #dependsOn = new Map<string, Revision>();
  #counters: Counters | undefined;
  #length = 0;

  /** @param atMs wall-clock time of the decision */
  constructor(basis: Basis, atMs: number, who = 'controller') {
    this.#basis = basis;
    this.#atMs = atMs;
    this.#who = who;
  }

  get isEmpty(): boolean {
    return this.written.size === 0;
  }

  /** Total characters of JSON written. */
  get length(): number {
    return this.#length;
  }

  /** The counters with this change applied. */
  get counters(): Counters {
    return this.#counters ?? this.#basis.counters;
  }

  revisionOf(key: string): Revision {
    return this.written.has(key) ? THIS_COMMIT : this.#basis.revisionOf(key);
  }

  /** Makes the commit conditional on these keys being unchanged. */
  dependsOn(...keys: readonly string[]): void {
    for (const key of keys) {
      if (!this.#dependsOn.has(key)) this.#dependsOn.set(key, this.#basis.revisionOf(key));
    }
  }

  put(key: string, record: unknown): void {
    const text = JSON.stringify(record);
    this.#length += text.length;
    this.written.set(key, text);
  }

  delete(key: string): void {
    this.written.set(key, undefined);
  }

  /** Allocates the next number from a counter. */
  takeNumber(kind: keyof Counters): number {
    this.dependsOn(METADATA_KEYS.counters);
    const { counters } = this;
    this.#counters = { ...counters, [kind]: counters[kind] + 1 };
    this.put(METADATA_KEYS.counters, this.#counters);
    return counters[kind];
  }

  /** Appends an audit event. */
  event({ operation, subject, message }: NewEvent): void {
    const number = this.takeNumber('event');
    const event: AuditEvent = {
      number,
      atMs: this.#atMs,
      who: this.#who,
      operation,
      subject: subject.slice(0, SUBJECT_MAX),
      words: message.slice(0, MESSAGE_LENGTH_MAX),
    };
    this.events.push(event);
    this.put(METADATA_KEYS.event(number), event);
  }

  /**
   * Changes shards in the next map epoch. Every map change increments the epoch, so depending on
   * the epoch covers all shards.
   *
   * @param renewed shards that start a new epoch with the same primary, as after its restart
   * @returns the new map
   */
  shards(
    map: ShardMap,
    changes: readonly ShardChange[],
    renewed: ReadonlySet<ShardId> = new Set(),
  ): ShardMap {
    const changed = changeShards(map, changes);
    const { epoch } = changed;
    const shards = changed.shards.map((shard) =>
      renewed.has(shard.id) ? { ...shard, epoch } : shard,
    );
    for (const change of changes) checkChange(change, map.shards[change.id], shards[change.id]);
    this.map({ epoch, shards }, map.shards);
    return { epoch, shards };
  }

  /** Writes the epoch and the shards that differ from `before`. */
  map({ epoch, shards }: ShardMap, before: readonly Shard[] = []): void {
    invariant(epoch > Number(this.written.get(METADATA_KEYS.epoch) ?? -1), 'an epoch is reused');
    this.dependsOn(METADATA_KEYS.epoch);
    this.put(METADATA_KEYS.epoch, epoch);
    for (const [index, shard] of shards.entries()) {
      const earlier = before.at(index);
      if (shard === earlier) continue;
      invariant(shard.epoch <= epoch, 'a shard is ahead of its map');
      invariant(shard.epoch >= (earlier?.epoch ?? 0), "a shard's epoch has decreased");
      const isSamePrimary = earlier === undefined || shard.primary === earlier.primary;
      invariant(isSamePrimary || shard.epoch > earlier.epoch, 'a new primary has no new epoch');
      this.put(METADATA_KEYS.shard(shard.id), shard);
    }
  }

  /** Creates pending moves, for the controller to execute. The shards must have no open move. */
  begin(
    { shards }: ShardMap,
    planned: readonly PlannedMove[],
    { plan = asEpoch(0), throttleBytes }: MoveTerms = {},
  ): Move[] {
    // Any change of a shard changes the epoch too.
    this.dependsOn(METADATA_KEYS.epoch);
    return planned.map((one): Move => {
      const oldPrimary = oldPrimaryOf(one, shards[one.shard]);
      const move: Move = {
        id: this.takeNumber('move'),
        ...one,
        ...(oldPrimary === null ? {} : { oldPrimary }),
        phase: 'pending',
        isPaused: false,
        plan,
        ...(throttleBytes === undefined ? {} : { throttleBytes }),
        createdAtMs: this.#atMs,
        updatedAtMs: this.#atMs,
      };
      this.put(METADATA_KEYS.move(move.id), move);
      return move;
    });
  }

  /** A tentative change on top of this one. It has no effect unless it is merged. */
  fork(who = this.#who): Change {
    return new Change(this, this.#atMs, who);
  }

  merge(fork: Change): void {
    for (const [key, revision] of fork.#dependsOn) {
      // A key that this change wrote is already covered by this change's conditions.
      if (revision !== THIS_COMMIT && !this.#dependsOn.has(key)) this.#dependsOn.set(key, revision);
    }
    for (const [key, value] of fork.written) this.written.set(key, value);
    this.events.push(...fork.events);
    this.#counters = fork.#counters ?? this.#counters;
    this.#length += fork.#length;
  }

  /**
   * Whether either change writes a key that the other depends on. If so, a fork that was decided
   * without seeing this change's writes must not be merged into it.
   */
  isEntangledWith(fork: Change): boolean {
    const isShared = (key: string): boolean => key === METADATA_KEYS.counters;
    return (
      [...fork.#dependsOn.keys()].some((key) => this.written.has(key) && !isShared(key)) ||
      [...fork.written.keys()].some((key) => this.#dependsOn.has(key) && !isShared(key))
    );
  }

  transaction(): Transaction {
    for (const key of [METADATA_KEYS.epoch, METADATA_KEYS.counters]) {
      invariant(
        !this.written.has(key) || this.#dependsOn.has(key),
        `${key} is written without a compare`,
      );
    }
    return {
      compares: Array.from(this.#dependsOn, ([key, modRevision]) => ({ key, modRevision })),
      changes: Array.from(this.written, ([key, value]) =>
        value === undefined ? { kind: 'delete', key } : { kind: 'put', key, value },
      ),
    };
  }
}

/** What every change of a shard must preserve, whichever loop or admin call decides it. */
function checkChange(
  { emptyAt, handedOver, resumed }: ShardChange,
  before: Shard,
  after: Shard,
): void {
  if (emptyAt === undefined) {
    const hadCopy = (node: NodeId): boolean => holders(before).includes(node);
    invariant(
      replicaSet(after).every(hadCopy),
      'a node without a copy becomes a primary or replica',
    );
  } else {
    invariant(emptyAt === after.epoch, 'a shard abandons its data without a new epoch');
    invariant(holders(after).length === 1, 'a shard keeps copies of the data that it abandons');
  }
  invariant((handedOver ?? before.epoch) === before.epoch, 'an outdated epoch is handed over');
  const since = ledSince(before);
  invariant((resumed?.from ?? since) === since, 'a shard resumes from stale data');
}

/** The primary that is demoted by a move without a source; null for other moves. */
export function oldPrimaryOf({ from, toPrimary }: PlannedMove, shard: Shard): NodeId | null {
  return from === null && toPrimary ? shard.primary : null;
}
