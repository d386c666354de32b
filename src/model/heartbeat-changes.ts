/**
 * The short form of a heartbeat, `node.heartbeat-changes`: only the figures that differ from the
 * previous heartbeat on the same connection. From feature version 4. Pure.
 *
 * It carries load and progress, and nothing else. Any other difference, such as a role, an epoch or
 * a fault, is sent as a full heartbeat. Heartbeats are numbered, and a leader that does not have the
 * previous one refuses the changes, so it never takes a missing report for an unchanged one.
 */
import { isObject } from '../base/runtime/json.ts';
import { readKnown } from './newer.ts';
import { heartbeatCallSchema, shardReportSchema, type HeartbeatCall } from './wire.ts';

const loadSchema = heartbeatCallSchema
  .pick({ tenants: true, quotaShares: true, usedBytes: true, evictableBytes: true, measures: true })
  .partial();

const SHARD_COUNTS: ReadonlySet<string> = new Set([
  ...['offset', 'lagBytes', 'lagMs', 'bytes', 'items', 'opsPerSecond', 'writesPerSecond'],
  ...['copiedBytes', 'copyTotalBytes', 'bytesAWrite'],
]);
const SHARD_FIELDS = Object.keys(shardReportSchema.shape);
const FIELDS = Object.keys(heartbeatCallSchema.shape).filter(
  (field) => field !== 'shards' && field !== 'number',
);

/**
 * With more nodes, a node does not wait for the leader to accept a full heartbeat. Otherwise a leader
 * that is late gets only full ones, which keep it from catching up.
 */
const CAUTIOUS_NODES_MAX = 32;

type Fields = Readonly<Record<string, unknown>>;

interface HeartbeatChanges {
  /** One more than that of the previous heartbeat. */
  readonly number: number;
  /** The fields of `loadSchema` that have changed. */
  load?: Fields;
  /** Each of `SHARD_COUNTS` that has changed in any shard, with its value for every shard. */
  shards?: Record<string, readonly unknown[]>;
}

/** The node's side: numbers its heartbeats, and shortens those that it can. */
export class HeartbeatSeries {
  #number = 0;
  #isAccepted = false;
  #isEager = false;
  #shards: readonly Fields[] = [];
  /** The other fields of the previous heartbeat. Objects are kept as JSON, since they may mutate. */
  #values: readonly unknown[] = [];

  /** The leader on this connection has said that it takes changes. */
  accepted(): void {
    this.#isAccepted = true;
  }

  /** The leader may lack the previous heartbeat, so they are sent in full until it accepts one. */
  restart(): void {
    this.#isAccepted = false;
  }

  /** A heartbeat has failed. One that has timed out has usually still arrived. */
  failed({ code }: { readonly code: string }): void {
    if (!this.#isEager || code !== 'ERR_CACHECTL_TIMEOUT') this.restart();
  }

  /**
   * The call to make for this heartbeat.
   *
   * @param nodes the size of the cluster
   */
  next(call: HeartbeatCall, nodes = 0): { readonly method: string; readonly body: unknown } {
    const fields: Fields = call;
    const values = FIELDS.map((field) => comparable(fields[field]));
    const changes: HeartbeatChanges = { number: ++this.#number };
    const isShort =
      this.#isAccepted &&
      this.#addLoad(changes, fields, values) &&
      this.#addShards(changes, call.shards);
    this.#values = values;
    this.#shards = call.shards;
    this.#isEager = nodes > CAUTIOUS_NODES_MAX;
    this.#isAccepted ||= this.#isEager;
    if (!isShort) return { method: 'node.heartbeat', body: { ...call, number: changes.number } };
    return { method: 'node.heartbeat-changes', body: changes };
  }

  /** Returns false if the short form cannot express the difference. */
  #addLoad(changes: HeartbeatChanges, fields: Fields, values: readonly unknown[]): boolean {
    return FIELDS.every((field, at) => {
      if (values[at] === this.#values[at]) return true;
      changes.load = { ...changes.load, [field]: fields[field] };
      return values[at] !== undefined && Object.hasOwn(loadSchema.shape, field);
    });
  }

  /** Like `#addLoad`. */
  #addShards(changes: HeartbeatChanges, shards: readonly Fields[]): boolean {
    const before = this.#shards;
    if (shards.length !== before.length) return false;
    for (const field of SHARD_FIELDS) {
      if (isSameIn(field, shards, before)) continue;
      if (!SHARD_COUNTS.has(field)) return false;
      (changes.shards ??= {})[field] = shards.map((shard) => shard[field]);
    }
    return true;
  }
}

const comparable = (value: unknown): unknown =>
  typeof value === 'object' ? JSON.stringify(value) : value;

function isSameIn(field: string, one: readonly Fields[], other: readonly Fields[]): boolean {
  for (let at = 0; at < one.length; at++) if (one[at][field] !== other[at][field]) return false;
  return true;
}

/**
 * The leader's side: the full heartbeat that these changes stand for. Unchanged parts are shared
 * with `previous`. An idle node's changes are validated without zod, as there are thousands a second.
 *
 * @returns undefined if the changes are invalid, or do not follow `previous`
 */
export function heartbeatAfter(
  previous: HeartbeatCall,
  changes: Fields,
): HeartbeatCall | undefined {
  const number = (previous.number ?? NaN) + 1;
  if (changes['number'] !== number) return undefined;
  const shards = shardsAfter(previous.shards, changes['shards']);
  if (shards === undefined) return undefined;
  const heartbeat = { ...previous, number, shards };
  if (changes['load'] === undefined) return heartbeat;
  const load = readKnown(loadSchema, changes['load']);
  return load.success ? Object.assign(heartbeat, load.data) : undefined;
}

function shardsAfter(
  previous: HeartbeatCall['shards'],
  columns: unknown,
): HeartbeatCall['shards'] | undefined {
  if (columns === undefined) return previous;
  if (!isObject(columns)) return undefined;
  const shards = previous.slice();
  for (const [field, column] of Object.entries(columns)) {
    if (!SHARD_COUNTS.has(field) || !Array.isArray(column)) return undefined;
    if (column.length !== shards.length) return undefined;
    for (let at = 0; at < shards.length; at++) {
      const value: unknown = column[at];
      const known: Fields = shards[at];
      if (value === known[field]) continue;
      if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) return undefined;
      if (shards[at] === previous[at]) shards[at] = { ...previous[at] };
      const copy: Record<string, unknown> = shards[at];
      copy[field] = value;
    }
  }
  return shards;
}
