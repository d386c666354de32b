/** Splits shards. A split is one commit: see `model/shard-split.ts`. */
import {
  CachectlError,
  few,
  hasFeature,
  isMoveOver,
  METADATA_KEYS,
  moveSchema,
  plural,
  slotCountOf,
  splitShards,
  storedSettings,
  storedSettingsSchema,
  type Move,
  type Shard,
  type ShardId,
  type ShardMap,
} from '../../model/index.ts';
import { conflict, type Reading, type ReadHandlers, type WriteHandlers } from './handlers.ts';
import { readShard } from './moves.ts';
import { readMap } from './shard-views.ts';
import type { SplitPlan } from './split-operations.ts';

interface Selection {
  readonly shard?: ShardId | undefined;
  readonly all: boolean;
}

export const splitReads = {
  'shard.plan-split': (context, selection) =>
    planOf(context, readMap(context.draft), selection).plan,
} satisfies Partial<ReadHandlers>;

export const splitWrites = {
  'shard.split': (context, { ifShards, ...selection }) => {
    const { draft, warnings } = context;
    const map = readMap(draft);
    if (ifShards !== undefined && ifShards !== map.shards.length) {
      throw conflict(
        `the cluster has ${plural(map.shards.length, 'shard')}, not ${ifShards}: a split has been made meanwhile`,
        'Check whether it is the one that you wanted: cachectl shard list',
      );
    }
    const { plan, next } = planOf(context, map, selection);
    draft.map(next, map.shards);
    const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema)?.value;
    if (settings !== undefined) {
      const shardCount = plan.shardsAfter;
      draft.put(METADATA_KEYS.settings, storedSettings({ ...settings, shardCount }));
    }
    const { splits, shardsBefore, shardsAfter } = plan;
    const [{ shard, parts }] = splits;
    const ranges = parts.map((it) => `shard ${it.id} has slots ${it.slotFirst}-${it.slotLast}`);
    draft.event({
      operation: 'shard.split',
      subject: selection.all ? plural(splits.length, 'shard') : `shard ${shard}`,
      message: selection.all ? `from ${shardsBefore} to ${shardsAfter} shards` : ranges.join(', '),
    });
    if (selection.all && splits.length < shardsBefore) {
      warnings.push(`skipped ${plural(shardsBefore - splits.length, 'shard')} with a single slot`);
    }
    return () => plan;
  },
} satisfies Partial<WriteHandlers>;

/** @throws {CachectlError} if any of the shards cannot be split now */
function planOf(context: Reading, map: ShardMap, selection: Selection) {
  const { draft, fleet } = context;
  const wholes = selected(context, map, selection);
  const moves = draft.readAll(METADATA_KEYS.moves, moveSchema).map(({ value }) => value);
  checkMoves(wholes, moves);
  for (const whole of wholes) checkPrimary(context, whole);
  const next = splitShards(
    map,
    wholes.map(({ id }) => id),
    (...epochs) => fleet.rules.splitEpoch(...epochs),
  );
  const splits = wholes.map(({ id, primary }, index) => ({
    shard: id,
    primaryName: primary === null ? null : fleet.nameOf(primary),
    bytes: (primary === null ? undefined : fleet.copyOf(primary, id)?.bytes) ?? null,
    parts: [next.shards[id], next.shards[map.shards.length + index]].map(partOf),
  }));
  const plan: SplitPlan = {
    shardsBefore: map.shards.length,
    shardsAfter: next.shards.length,
    splits,
  };
  return { plan, next };
}

const partOf = ({ id, slotFirst, slotLast }: Shard) => ({ id, slotFirst, slotLast });

function selected({ draft, fleet }: Reading, map: ShardMap, { shard, all }: Selection): Shard[] {
  if (all === (shard !== undefined)) {
    throw new CachectlError('ERR_CACHECTL_VALUE', 'name either one shard or all');
  }
  const { featureVersion, isRestoring } = fleet.state;
  if (!hasFeature(featureVersion, 'shardSplits')) {
    throw conflict(
      `shards cannot be split at feature version ${featureVersion}: older releases cannot read the resulting shard map`,
      'Upgrade all meta peers, nodes and proxies, then run: cachectl upgrade finalize',
    );
  }
  if (isRestoring) throw conflict('the cluster is being restored', 'See: cachectl status');
  const named = shard === undefined ? map.shards : [readShard(draft, shard).value];
  if (named.length === 0) throw conflict('no shard has been assigned to a node yet');
  const wholes = named.filter((it) => slotCountOf(it) > 1);
  if (wholes.length > 0) return wholes;
  const subject = shard === undefined ? 'every shard' : `shard ${shard}`;
  throw conflict(`${subject} has a single slot, which cannot be split`);
}

/** A move is planned for a shard's present size, and would leave the new part behind. */
function checkMoves(wholes: readonly Shard[], moves: readonly Move[]): void {
  const open = new Set(moves.filter((move) => !isMoveOver(move)).map(({ shard }) => shard));
  const moving = wholes.filter(({ id, learners }) => open.has(id) || learners.length > 0);
  if (moving.length === 0) return;
  const ids = few(moving.map(({ id }) => String(id)));
  throw conflict(
    `${moving.length === 1 ? `shard ${ids} is` : `shards ${ids} are`} being moved, and cannot be split now`,
    'Wait for the moves to finish, or abort them. See: cachectl move list',
  );
}

/** A failover, a stop or a warm restart must end first. */
function checkPrimary({ draft, fleet }: Reading, { id, primary, epoch, resumed }: Shard): void {
  const refuse = (reason: string): CachectlError =>
    conflict(`shard ${id} cannot be split now: ${reason}`, `See: cachectl shard show ${id}`);
  if (primary === null) throw refuse('it has no primary');
  draft.dependsOn(METADATA_KEYS.node(primary));
  const name = `its primary '${fleet.nameOf(primary)}'`;
  if (!fleet.isLive(primary)) throw refuse(`${name} is down, or has not reported yet`);
  if (fleet.state.isStopping(primary)) throw refuse(`${name} is stopping`);
  const mayLoad = resumed?.at === epoch && fleet.copyOf(primary, id)?.epoch !== epoch;
  if (mayLoad || fleet.members.get(primary)?.heartbeat?.isLoading === true) {
    throw refuse(`${name} is loading its saved data`);
  }
}
