/** Shard and move operations. The controller executes the moves. */
import {
  isMoveOver,
  METADATA_KEYS,
  moveSchema,
  shardSchema,
  type Epoch,
  type Move,
  type NodeId,
  type PlannedMove,
  type Shard,
  type ShardId,
} from '../../model/index.ts';
import type { Draft, Stored } from '../change/index.ts';
import {
  conflict,
  notFound,
  type Answer,
  type Reading,
  type ReadHandlers,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import { readNode } from './nodes.ts';
import { epochOf, moveView, readMap, readViewInputs, shardView } from './shard-views.ts';

export const moveReads = {
  'shard.list': (context) => {
    const { draft, revision } = context;
    const inputs = readViewInputs(context);
    const shards = draft.readAll(METADATA_KEYS.shards, shardSchema);
    return {
      epoch: epochOf(draft),
      shards: shards.map((shard) => shardView(context, shard, inputs)),
      revision,
    };
  },
  'shard.show': (context, { shard: id }) => {
    const inputs = readViewInputs(context);
    const shard = readShard(context.draft, id);
    const moves = context.draft
      .readAll(METADATA_KEYS.moves, moveSchema)
      .filter(({ value }) => value.shard === id && !isMoveOver(value));
    return {
      shard: shardView(context, shard, inputs),
      moves: moves.map((move) => moveView(context, move, inputs.nodes)),
    };
  },
  'move.list': (context, { all }) => {
    const { nodes } = readViewInputs(context);
    const moves = context.draft.readAll(METADATA_KEYS.moves, moveSchema);
    const shown = moves.filter(({ value }) => all || !isMoveOver(value));
    const views = shown.map((move) => moveView(context, move, nodes));
    return { moves: views, revision: context.revision };
  },
} satisfies Partial<ReadHandlers>;

export const moveWrites = {
  'shard.failover': (context, { shard: id, to }) => {
    const { value: shard } = readShard(context.draft, id);
    if (shard.primary === null) {
      const hint = `See: cachectl shard show ${id}`;
      throw conflict(`shard ${id} has no primary to take over from`, hint);
    }
    const node = to === undefined ? undefined : readNode(context.draft, to).value;
    const target = node?.id ?? bestReplica(context, shard);
    if (target === shard.primary) {
      throw conflict(`node '${node?.name ?? target}' is already the primary of shard ${id}`);
    }
    if (!shard.replicas.includes(target)) {
      const hint = `See which nodes hold it: cachectl shard show ${id}`;
      throw conflict(`node '${node?.name ?? target}' has no replica of shard ${id}`, hint);
    }
    if (context.fleet.shuttingDown.has(target)) {
      throw conflict(`node '${node?.name ?? target}' is shutting down`);
    }
    return beginMoves(context, {
      // Distinct from an unplanned failover, but a filter for `shard.failover` matches both.
      operation: 'shard.failover.planned',
      subject: `shard ${id}`,
      moves: [{ shard: id, reason: 'switch', from: null, to: target, toPrimary: true }],
    });
  },
  'move.pause': (context, { move }) => setPaused(context, 'move.pause', move, true),
  'move.resume': (context, { move }) => setPaused(context, 'move.resume', move, false),
  /** The controller then removes the learner, and thaws the shard if it is frozen. */
  'move.abort': (context, { move: id }) => {
    const { draft, who } = context;
    const { value: move } = readActive(draft, id);
    if (move.phase === 'dropping') {
      const message = `move ${id} is almost complete and cannot be aborted`;
      throw conflict(message, 'Wait for it to finish, then move the shard back.');
    }
    const error = `aborted by ${who}`.slice(0, 500);
    return changeMove(context, 'move.abort', { ...move, phase: 'aborted', error });
  },
} satisfies Partial<WriteHandlers>;

export function readShard(draft: Draft, id: ShardId): Stored<Shard> {
  const found = draft.read(METADATA_KEYS.shard(id), shardSchema);
  if (found === undefined) throw notFound(`shard ${id}`, 'See: cachectl shard list');
  return found;
}

/** The most up-to-date live replica. */
function bestReplica({ fleet }: Reading, { id, replicas }: Shard): NodeId {
  const living = replicas.filter((it) => fleet.mayHoldLease(it) && !fleet.shuttingDown.has(it));
  const best = fleet.mostRecent(id, living);
  if (best === undefined) {
    throw conflict(`shard ${id} has no live replica`, `See: cachectl shard show ${id}`);
  }
  return best;
}

interface Beginning {
  readonly operation: string;
  readonly subject: string;
  readonly moves: readonly PlannedMove[];
  readonly plan?: Epoch;
  readonly throttleBytes?: number | undefined;
}

/**
 * Stores the moves for the controller, which runs those of one shard in order. Fails if one of the
 * shards already has an open move.
 */
export function beginMoves(context: Writing, beginning: Beginning): Answer<'shard.failover'> {
  const { draft } = context;
  const { operation, subject, moves, plan, throttleBytes } = beginning;
  const open = draft
    .readAll(METADATA_KEYS.moves, moveSchema)
    .filter(({ value }) => !isMoveOver(value));
  const busy = new Map(open.map(({ value }) => [value.shard, value.id]));
  for (const { shard } of moves) {
    const other = busy.get(shard);
    if (other === undefined) continue;
    const message = `move ${other} of shard ${shard} is still in progress`;
    throw conflict(message, `Wait for it, or: cachectl move abort ${other}`);
  }
  const begun = draft.begin(readMap(draft), moves, { plan, throttleBytes });
  const message = begun.length === 1 ? `move ${begun[0].id}` : `${begun.length} moves`;
  if (begun.length > 0) draft.event({ operation, subject, message });
  return answerWith(context, begun);
}

function answerWith(context: Writing, moves: readonly Move[]): Answer<'shard.failover'> {
  const { nodes } = readViewInputs(context);
  return (revision) => ({
    moves: moves.map((move) => moveView(context, { value: move, revision }, nodes)),
  });
}

function setPaused(
  context: Writing,
  operation: 'move.pause' | 'move.resume',
  id: number,
  isPaused: boolean,
): Answer<'move.pause'> {
  const { value: move } = readActive(context.draft, id);
  if (move.isPaused === isPaused) return answerWith(context, [move]);
  return changeMove(context, operation, { ...move, isPaused });
}

function changeMove(context: Writing, operation: string, move: Move): Answer<'move.pause'> {
  const changed = { ...move, updatedAtMs: context.nowMs };
  context.draft.put(METADATA_KEYS.move(move.id), changed);
  const message = `shard ${move.shard}, ${move.phase}`;
  context.draft.event({ operation, subject: `move ${move.id}`, message });
  return answerWith(context, [changed]);
}

function readActive(draft: Draft, id: number): Stored<Move> {
  const found = draft.read(METADATA_KEYS.move(id), moveSchema);
  if (found === undefined) throw notFound(`move ${id}`, 'See: cachectl move list --all');
  if (isMoveOver(found.value)) throw conflict(`move ${id} is over: ${found.value.phase}`);
  return found;
}
