/** `BITOP`: bitwise operations on strings. */
import { copyBytes } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { Workspace } from '../exec/working-memory.ts';
import { firstMentions } from '../request/first-mentions.ts';
import type { Rest, Work } from '../exec/work.ts';
import { sizeAt } from '../exec/growth.ts';
import { releaseSources } from '../exec/reservations.ts';
import { bitKernels, BLOCK_BYTES } from './bit-kernels.ts';
import { storeString } from './long-strings.ts';

const OPERATIONS: ReadonlySet<string> = new Set(['and', 'or', 'xor', 'not', 'one']);
/** Operations that compare the first source with the union of the others. */
const AGAINST_OTHERS: ReadonlySet<string> = new Set(['diff', 'diff1', 'andor']);

/** Values are combined a block at a time, in these blocks of the kernels' memory. */
const [FIRST, NEXT, OTHERS, SPARE] = [0, 1, 2, 3].map((block) => block * BLOCK_BYTES);
/** The sources' bytes between two yields, and what a lookup counts as. */
const COMBINED_A_STEP_BYTES = 2 * 1024 * 1024;
const LOOKUP_BYTES = 1024;
/** Beyond this count, only the parity of a source's repetitions affects the result. */
const MENTIONS_MAX = 3;
const SOURCES_TOGETHER = 256;

/** The arguments with the sources that matter, and the length of the longest. The first stays first. */
function* sourcesOf(call: Call): Work<{ sources: number[]; length: number }> {
  const { arena, hash } = call.engine;
  const firstOf = firstMentions(call, hash);
  const counts = new Uint8Array(call.count);
  let length = 0;
  for (let index = 3; index < call.count; index++) {
    if (index % SOURCES_TOGETHER === 0) yield;
    const ref = call.string(call.read(index));
    length = Math.max(length, ref && arena.valueLength(ref));
    if (index === 3) continue;
    const first = firstOf(index);
    counts[first] += counts[first] === MENTIONS_MAX ? -1 : 1;
  }
  const sources = [3];
  for (let index = 4; index < call.count; index++) {
    for (let left = counts[index]; left > 0; left--) sources.push(index);
  }
  return { sources, length };
}

/** Adds one source. `OTHERS` holds the other sources' bits, or for `ONE` those seen twice. */
function fold(operation: string, length: number): void {
  const kernels = bitKernels();
  if (operation === 'and' || operation === 'or' || operation === 'xor') {
    kernels[operation](FIRST, NEXT, length);
  } else if (operation === 'one') {
    kernels.bytes.copyWithin(SPARE, FIRST, FIRST + length);
    kernels.and(SPARE, NEXT, length);
    kernels.or(OTHERS, SPARE, length);
    kernels.or(FIRST, NEXT, length);
  } else {
    kernels.or(OTHERS, NEXT, length);
  }
}

/** Returns the block that has the result. */
function conclude(operation: string, length: number): number {
  const kernels = bitKernels();
  if (operation === 'not' || operation === 'diff1') {
    kernels.andNot(OTHERS, FIRST, length);
    return OTHERS;
  }
  if (operation === 'andor') kernels.and(FIRST, OTHERS, length);
  else if (operation === 'diff' || operation === 'one') kernels.andNot(FIRST, OTHERS, length);
  return FIRST;
}

/** Writes `total` bytes of `result`. Shorter values count as zero-padded. */
function* combine(
  call: Call,
  operation: string,
  [first, ...rest]: readonly number[],
  result: Uint8Array,
  total: number,
): Work {
  const { arena } = call.engine;
  const { bytes } = bitKernels();
  let loadedBytes = 0;
  let saved: Uint8Array | undefined;
  const load = (index: number, from: number, block: number, length: number): void => {
    const ref = call.find(index);
    loadedBytes += length + LOOKUP_BYTES;
    const count = ref === 0 ? 0 : Math.min(length, Math.max(0, arena.valueLength(ref) - from));
    if (count > 0) copyBytes(arena.octets(ref), arena.valueStart(ref) + from, bytes, block, count);
    if (count < length) bytes.fill(0, block + count, block + length);
  };
  for (let at = 0; at < total; at += BLOCK_BYTES) {
    const length = Math.min(BLOCK_BYTES, total - at);
    load(first, at, FIRST, length);
    bytes.fill(operation === 'not' ? 0xff : 0, OTHERS, OTHERS + length);
    for (const index of rest) {
      load(index, at, NEXT, length);
      fold(operation, length);
      if (loadedBytes < COMBINED_A_STEP_BYTES) continue;
      // Other commands use the same blocks.
      (saved ??= new Uint8Array(SPARE - FIRST)).set(bytes.subarray(FIRST, SPARE));
      yield;
      bytes.set(saved, FIRST);
      loadedBytes = 0;
    }
    copyBytes(bytes, conclude(operation, length), result, at, length);
    if (loadedBytes < COMBINED_A_STEP_BYTES) continue;
    yield;
    loadedBytes = 0;
  }
}

function bitop(call: Call, node: NodeParts): Rest {
  const operation = call.word(1);
  const isAgainstOthers = AGAINST_OTHERS.has(operation);
  if (!isAgainstOthers && !OPERATIONS.has(operation)) {
    call.fail(ERRORS.syntax);
    return;
  }
  const name = operation.toUpperCase();
  if (operation === 'not' && call.count !== 4) {
    call.fail(`ERR BITOP ${name} must be called with a single source key.`);
    return;
  }
  if (isAgainstOthers && call.count === 4) {
    call.fail(`ERR BITOP ${name} must be called with at least two source keys.`);
    return;
  }
  return combineAndStore(call, node, operation);
}

function* combineAndStore(call: Call, node: NodeParts, operation: string): Work {
  const { sources, length } = yield* sourcesOf(call);
  const space = new Workspace(node.workingMemory);
  try {
    const result = space.allocate(length);
    yield* combine(call, operation, sources, result, length);
    if (node.suspensions.isUsed)
      yield* node.suspensions.memory.awaitRoom(call, length - sizeAt(call, 2));
    if (call.domain.evictsAnyKey) releaseSources(call, node.atomic, length);
    const reply = (): void => call.replyInteger(length);
    if (length > 0) return yield* storeString(call, node, 2, result.subarray(0, length), 0, reply);
    const old = call.find(2);
    if (old !== 0) call.remove(2, old);
    reply();
  } finally {
    space.end();
  }
}

export const BIT_OPERATION_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'bitop',
    arity: -4,
    flags: ['write', 'denyoom'],
    keys: [
      { first: 2, last: 2, step: 1, access: 'OW update' },
      { first: 3, last: -1, step: 1, access: 'RO access' },
    ],
    isStateless: true,
    group: 'bitmap',
    summary: 'Combines the bits of values, and stores the result; returns its length.',
    since: '2.6.0',
    complexity: 'O(N) with N the length of the longest value',
    syntax: '<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]',
    mayBeSlow: true,
    extraBytesOf: (_call, sizes) => sizes.combined('max'),
    run: bitop,
  },
];
