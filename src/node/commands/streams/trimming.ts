/** The trimming options of `XADD` and `XTRIM`: `MAXLEN ~ 1000`, `MINID = 5-0 LIMIT 100`. */
import type { Stream } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { idIn, wantedIdIn, type WantedId } from './ids.ts';

const LIMIT_MAX = 1_000_000;
const LIMIT_WITHOUT_BLOCKS = 10_000;
/** The default `LIMIT` with `~`, in blocks. */
const LIMIT_BLOCKS = 100;

type Bound =
  | { readonly by: 'length'; readonly most: number }
  | { readonly by: 'id'; readonly least: Uint8Array };

export interface Trim {
  readonly bound: Bound;
  /** `~`: only whole blocks are removed. */
  readonly isApproximate: boolean;
  /** The most entries to remove. */
  readonly limit: number;
}

export interface TrimOptions {
  trim: Trim | undefined;
  /** `NOMKSTREAM`. */
  isOnlyExisting: boolean;
  /** The id argument of `XADD`; undefined if it is missing. */
  id: WantedId | undefined;
  /** The index of the next argument. */
  next: number;
}

/** Reads options from argument 2 on, up to the id of `XADD`; undefined after an error reply. */
export function parseTrim(call: Call, isAdding: boolean): TrimOptions | undefined {
  let bound: Bound | undefined;
  let isApproximate = false;
  let limit: number | undefined;
  let isOnlyExisting = false;
  let id: WantedId | undefined;
  let at = 2;
  for (; at < call.count && id === undefined; at++) {
    // No option is as short as the usual id, `*`.
    const hasMore = at + 1 < call.count && call.length(at) > 1;
    const isLength = hasMore && call.is(at, 'maxlen');
    if (isLength || (hasMore && call.is(at, 'minid'))) {
      if (bound !== undefined) return fail(call, BOTH);
      isApproximate = call.is(at + 1, '~');
      const hasSign = at + 2 < call.count && (isApproximate || call.is(at + 1, '='));
      if (!hasSign) isApproximate = false;
      at += hasSign ? 2 : 1;
      bound = isLength ? lengthIn(call, at) : idBoundIn(call, at);
      if (bound === undefined) return undefined;
    } else if (hasMore && call.is(at, 'limit')) {
      limit = call.integer(++at);
      if (Number.isNaN(limit)) return undefined;
      if (limit < 0) return fail(call, 'The LIMIT argument must be >= 0.');
    } else if (isAdding && call.is(at, 'nomkstream')) {
      isOnlyExisting = true;
    } else if (isAdding) {
      id = wantedIdIn(call, at);
      if (id === undefined) return undefined;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  if (limit && bound === undefined) return fail(call, LIMIT_ALONE);
  if (bound === undefined && !isAdding) return fail(call, NO_BOUND);
  if (limit !== undefined && !isApproximate) return fail(call, LIMIT_EXACT);
  limit ??= isApproximate ? defaultLimit(call) : 0;
  const trim = bound && { bound, isApproximate, limit: limit || Infinity };
  return { trim, isOnlyExisting, id, next: at };
}

const BOTH = 'syntax error, MAXLEN and MINID options at the same time are not compatible';
const LIMIT_ALONE = 'syntax error, LIMIT cannot be used without specifying a trimming strategy';
const NO_BOUND = 'syntax error, XTRIM must be called with a trimming strategy';
const LIMIT_EXACT = 'syntax error, LIMIT cannot be used without the special ~ option';

function fail(call: Call, text: string): undefined {
  call.fail(`ERR ${text}`);
}

function lengthIn(call: Call, index: number): Bound | undefined {
  const most = call.integer(index);
  if (Number.isNaN(most)) return undefined;
  if (most < 0) return fail(call, 'The MAXLEN argument must be >= 0.');
  return { by: 'length', most };
}

function idBoundIn(call: Call, index: number): Bound | undefined {
  const least = idIn(call, index);
  return least && { by: 'id', least };
}

/** How many of the oldest entries to remove. */
export function surplusOf(stream: Stream, { bound, isApproximate, limit }: Trim): number {
  const surplus =
    bound.by === 'length'
      ? Math.max(0, stream.count - bound.most)
      : stream.entriesBefore(bound.least);
  if (!isApproximate) return surplus;
  return stream.inWholeBlocks(surplus, limit);
}

function defaultLimit({ engine }: Call): number {
  const { blockEntriesMax } = engine.collections.store.limits;
  return Math.min(LIMIT_MAX, LIMIT_BLOCKS * blockEntriesMax || LIMIT_WITHOUT_BLOCKS);
}
