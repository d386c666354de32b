/** `ZPOPMIN`, `ZPOPMAX` and `ZMPOP`. */
import type { SortedSet } from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeDouble,
  writeNullArray,
} from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { Rest } from '../../exec/work.ts';
import { removeInPlace } from './removals.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { editExisting, withFirstKey } from './access.ts';
import { countedKeys } from './counted-keys.ts';
import { writeName } from './replies.ts';
import { ofSortedSet } from './sorted-sets.ts';
import { popIfFits } from './reply-sizes.ts';

type End = 'min' | 'max';

export interface Pop {
  /** The argument with the key. */
  readonly key: number;
  readonly end: End;
  readonly count: number;
  /** Whether each member is in an array with its score. */
  readonly isNested: boolean;
  /** Writes what comes before the members. */
  readonly head: (out: OutputBuffer, popped: number) => void;
}

/** Pops members from the set being edited, replies with them, and ends the edit. */
export function popMembers(call: Call, node: NodeParts, set: SortedSet, wanted: Pop): Rest {
  const { key, end, count } = wanted;
  return popIfFits(call, node, set, { key, count, isAtStart: end === 'min' }, () =>
    takeMembers(call, node, set, wanted),
  );
}

function takeMembers(call: Call, node: NodeParts, set: SortedSet, wanted: Pop): Rest {
  const { key, end, count, isNested, head } = wanted;
  const { version } = call;
  const popped = Math.min(count, set.count);

  const by = end === 'min' ? 1 : -1;
  const event = end === 'min' ? 'zpopmin' : 'zpopmax';
  const write = (out: OutputBuffer): void => {
    if (isNested) writeArrayHeader(out, 2);
    writeName(out, set);
    writeDouble(out, set.score, version);
  };
  head(call.out, popped);
  if (popped === 0) {
    set.close();
    return;
  }
  const read = (some: number, done: number): void =>
    set.walk(by === 1 ? done : set.count - 1 - done, some, by, () => write(call.out));
  const remove = (some: number): void => {
    read(some, 0);
    set.removeRange(end === 'min' ? 0 : set.count - some, some);
  };
  const from = end === 'min' ? 0 : 'last';
  return removeInPlace(call, node, set, { key, count: popped, event, from, remove, read });
}

/** Returns the writer of an `LMPOP` or `ZMPOP` reply's header, which includes the key. */
export function namedHead(call: Call, key: number): Pop['head'] {
  const name = call.copy(key);
  return (out, popped) => {
    writeArrayHeader(out, 2);
    writeBulk(out, name);
    writeArrayHeader(out, popped);
  };
}

function pop(call: Call, node: NodeParts, end: End): Rest {
  if (call.count > 3) {
    call.fail(ERRORS.syntax);
    return;
  }
  const isCounted = call.count === 3;
  const count = isCounted ? countIn(call, 2, 0) : 1;
  if (Number.isNaN(count)) return;
  const { sortedSet: set } = call.engine.collections;
  if (!editExisting(call, 1, set)) {
    writeArrayHeader(call.out, 0);
    return;
  }
  const isNested = isCounted && call.version === 3;
  const head: Pop['head'] = (out, popped) => writeArrayHeader(out, isNested ? popped : popped * 2);
  return popMembers(call, node, set, { key: 1, end, count, isNested, head });
}

/** Parses an integer of at least `least`. Returns NaN after an error reply. */
export function countIn(
  call: Call,
  index: number,
  least: number,
  wrong = 'ERR value is out of range, must be positive',
): number {
  const count = call.integer(index, wrong);
  if (Number.isNaN(count) || count >= least) return count;
  call.fail(wrong);
  return NaN;
}

/** Pops from the first non-empty sorted set. */
function zmpop(call: Call, node: NodeParts): Rest {
  const keys = countedKeys(call, 1, undefined, 1);
  if (keys === 0) return;
  const at = keys + 2;
  const end = call.is(at, 'min') ? 'min' : call.is(at, 'max') ? 'max' : undefined;
  const count = end && countAfter(call, at + 1);
  if (end === undefined) call.fail(ERRORS.syntax);
  if (end === undefined || count === undefined) return;
  return withFirstKey(call, 2, at, (key) => {
    const { sortedSet: set } = call.engine.collections;
    if (key === at || !editExisting(call, key, set)) return writeNullArray(call.out, call.version);
    return popMembers(call, node, set, {
      key,
      end,
      count,
      isNested: true,
      head: namedHead(call, key),
    });
  });
}

/** Parses an optional trailing `COUNT count`. Returns undefined after an error reply. */
export function countAfter(call: Call, at: number): number | undefined {
  if (at === call.count) return 1;
  const isGiven = call.is(at, 'count') && at + 1 < call.count;
  const count = isGiven ? countIn(call, at + 1, 1, 'ERR count should be greater than 0') : 1;
  if (Number.isNaN(count)) return undefined;
  if (isGiven && at + 2 === call.count) return count;
  call.fail(ERRORS.syntax);
  return undefined;
}

function popping(end: End): NodeCommand {
  return ofSortedSet({
    name: `zpop${end}`,
    arity: -2,
    flags: ['write', 'fast'],
    access: 'RW access delete',
    summary: `Removes the members with the ${end === 'min' ? 'lowest' : 'highest'} scores, and returns them.`,
    since: '5.0.0',
    complexity: 'O(M*log(N)) with M members returned and N in the set',
    syntax: 'key [count]',
    run: (call, node) => pop(call, node, end),
  });
}

export const SORTED_SET_POP_COMMANDS: readonly NodeCommand[] = [
  popping('min'),
  popping('max'),
  {
    name: 'zmpop',
    arity: -4,
    flags: ['write', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, countAt: 1, access: 'RW access delete' }],
    isStateless: true,
    group: 'sorted-set',
    summary: 'Removes and returns members from the first non-empty sorted set.',
    since: '7.0.0',
    complexity: 'O(K+M*log(N)) with K keys, M members returned and N in the set',
    syntax: 'numkeys key [key ...] <MIN | MAX> [COUNT count]',
    run: zmpop,
  },
];
