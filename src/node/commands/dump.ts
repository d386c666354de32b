/** `DUMP` and `RESTORE`: values in Redis's serialization format. */
import {
  collectionIn,
  dumpString,
  hasChecksum,
  isStringDump,
  measureDump,
  measureInSteps,
  readOther,
  type DumpSize,
  type Restored,
} from '../../base/rdb/index.ts';
import { writeBulk } from '../../base/resp/index.ts';
import { OutputBuffer, withView } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { Workspace } from '../exec/working-memory.ts';
import { atOnce, BYTES_AT_ONCE, type Rest, type Work } from '../exec/work.ts';
import {
  BAD_CHECKSUM,
  restoreCollection,
  SMALL_DUMP_BYTES,
  whyNotRestored,
} from './collections/restoring.ts';
import { longestValueOf, PAYLOAD } from './dump-limits.ts';
import { storeString } from './long-strings.ts';
import { restoreStream, workingBytesOf } from './streams/dumps.ts';
import { ERRORS } from '../exec/errors.ts';
import { INT64_MAX, parseInt64, parseInteger } from '../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { replyDump } from './collections/dumping.ts';

const FREQUENCY_MAX = 255;
/** Decompressing this much needs no check for free memory. */
const SMALL_BYTES = 32 * 1024;

const dumped = OutputBuffer.borrowing(1024);

function dump(call: Call, node: NodeParts): Rest {
  const ref = call.read(1);
  if (ref === 0) {
    call.null();
    return;
  }
  const { arena } = call.engine;
  if (arena.isCollection(ref)) {
    return replyDump(call, node, ref);
  }
  const start = arena.valueStart(ref);
  dumped.length = 0;
  writeBulk(call.out, dumpString(arena.octets(ref), start, start + arena.valueLength(ref), dumped));
  dumped.clear();
}

interface RestoreOptions {
  replaces: boolean;
  isAbsolute: boolean;
}

/**
 * Returns undefined after an error reply. `IDLETIME` and `FREQ` are validated but ignored: the
 * eviction policy treats every stored value as new.
 */
function parseOptions(call: Call): RestoreOptions | undefined {
  const options = { replaces: false, isAbsolute: false };
  let hint = '';
  for (let at = 4; at < call.count; at++) {
    if (call.is(at, 'replace')) {
      options.replaces = true;
    } else if (call.is(at, 'absttl')) {
      options.isAbsolute = true;
    } else {
      const word = call.word(at);
      const isHint = word === 'idletime' || word === 'freq';
      if (!isHint || at + 1 === call.count || (hint !== '' && hint !== word)) {
        call.fail(ERRORS.syntax);
        return undefined;
      }
      hint = word;
      if (!isHintFine(call, word, ++at)) return undefined;
    }
  }
  return options;
}

/** Replies with an error if the hint is invalid. */
function isHintFine(call: Call, word: 'idletime' | 'freq', index: number): boolean {
  const value = call.integer(index);
  if (Number.isNaN(value)) return false;
  if (value >= 0 && (word === 'idletime' || value <= FREQUENCY_MAX)) return true;
  const most = word === 'idletime' ? '' : ` and <= ${FREQUENCY_MAX}`;
  call.fail(`ERR Invalid ${word.toUpperCase()} value, must be >= 0${most}`);
  return false;
}

/** Returns the expiry time in Unix milliseconds, 0 for none, or undefined after an error reply. */
function parseDeadline(call: Call, isAbsolute: boolean): number | undefined {
  const plain = parseInteger(call.bytes, call.starts[2], call.ends[2]);
  if (plain === 0 || (isAbsolute && plain > 0 && Number.isSafeInteger(plain))) return plain;
  const given = parseInt64(call.bytes, call.starts[2], call.ends[2]);
  if (given === undefined) call.fail(ERRORS.notInteger);
  else if (given < 0n) call.fail('ERR Invalid TTL value, must be >= 0');
  else {
    const deadline = isAbsolute ? given : given + BigInt(call.nowMs);
    // In Redis the sum overflows to a time in the past.
    return deadline > INT64_MAX ? 1 : Number(deadline);
  }
  return undefined;
}

function restore(call: Call, node: NodeParts): Rest {
  const options = parseOptions(call);
  if (options === undefined) return;
  if (!options.replaces && call.find(1) !== 0) {
    call.fail('BUSYKEY Target key name already exists.');
    return;
  }
  const deadlineMs = parseDeadline(call, options.isAbsolute);
  if (deadlineMs === undefined) return;
  const { bytes } = call;
  const [start, end] = [call.starts[PAYLOAD], call.ends[PAYLOAD]];
  const type = collectionIn(bytes[start]);
  if (type !== undefined) {
    return restoreCollection(call, node, type, deadlineMs);
  }
  const work = restoreOther(call, node, deadlineMs);
  return end - start > SMALL_DUMP_BYTES ? work : atOnce(work);
}

/** Restores a string or stream. Also replies to payloads of unknown types. */
function* restoreOther(call: Call, node: NodeParts, deadlineMs: number): Work {
  const payload = withView(call.bytes.subarray(call.starts[PAYLOAD], call.ends[PAYLOAD]));
  if (!(yield* hasChecksum(payload))) {
    call.fail(BAD_CHECKSUM);
    return;
  }
  const size = yield* measureInSteps(call.bytes, call.starts[PAYLOAD], call.ends[PAYLOAD]);
  const problem = problemOf(call, node, size);
  if (problem !== undefined) {
    call.fail(problem);
    return;
  }
  const space = new Workspace(node.workingMemory);
  try {
    space.reserve(workingBytesFor(size));
    if (size.kind === 'stream') yield* restoreStream(call, node, size, deadlineMs);
    else
      yield* restoreString(call, node, yield* readOther(payload, call.valueBytesMax), deadlineMs);
  } finally {
    space.end();
  }
}

const workingBytesFor = (size: DumpSize): number =>
  size.kind === 'stream' ? workingBytesOf(size) : size.allocatedBytes;

/** The error reply for a string or stream that must not be decompressed. */
function problemOf(
  call: Call,
  { workingMemory, atomic }: NodeParts,
  size: DumpSize,
): string | undefined {
  const isStream = size.kind === 'stream';
  if (!isStream && size.allocatedBytes <= SMALL_BYTES) return undefined;
  if (size.allocatedBytes > call.valueBytesMax && !isStream) return ERRORS.valueTooLong;
  const { allocator, arena } = call.engine;
  const old = call.find(1);
  const bytes = size.bytes - (old === 0 ? 0 : arena.recordBytes(old));
  if (
    bytes > SMALL_BYTES &&
    !allocator[atomic.hasParts ? 'canFinish' : 'canHold'](call.domain, bytes)
  ) {
    return ERRORS.outOfMemory;
  }
  return workingMemory.refusalOf(workingBytesFor(size));
}

function* restoreString(call: Call, node: NodeParts, restored: Restored, deadlineMs: number): Work {
  const problem = whyNotRestored(restored);
  if (problem !== undefined) {
    call.fail(problem);
  } else if (deadlineMs !== 0 && deadlineMs <= call.nowMs) {
    const old = call.find(1);
    if (old !== 0) call.remove(1, old);
    call.ok();
  } else if (restored.kind === 'string') {
    yield* storeString(call, node, 1, restored.bytes, deadlineMs);
  }
}

/** A dump is compressed and has no index. */
const DUMP_EXPANSION = 3;
/** No valid compressed string expands more. */
const DUMP_EXPANSION_MAX = 100;

/** Measuring a long collection would stall the node. */
function restoredBytesOf(call: Call): number {
  const [start, length] = [call.starts[PAYLOAD], call.length(PAYLOAD)];
  const isMeasured = length <= BYTES_AT_ONCE || isStringDump(call.bytes[start]);
  const bytes = isMeasured ? measureDump(call.bytes, start, start + length).bytes : 0;
  return Math.min(Math.max(bytes, length * DUMP_EXPANSION), length * DUMP_EXPANSION_MAX);
}

const first = { first: 1, last: 1, step: 1 };

function restoring(name: string, flags: NodeCommand['flags'], since: string): NodeCommand {
  return {
    name,
    arity: -4,
    flags: ['write', 'denyoom', ...flags],
    keys: [{ ...first, access: 'OW update' }],
    longestValueOf,
    isStateless: true,
    categories: ['keyspace', 'dangerous'],
    group: 'generic',
    summary:
      name === 'restore'
        ? 'Stores a value serialized by DUMP, from cachectl or Redis.'
        : 'The same as RESTORE; sent by MIGRATE in Redis Cluster.',
    since,
    complexity: 'O(N) with N the length of the value',
    syntax: 'key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]',
    mayBeSlow: true,
    event: 'restore',
    extraBytesOf: (call) => restoredBytesOf(call) - call.length(PAYLOAD),
    run: restore,
  };
}

export const DUMP_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'dump',
    arity: 2,
    flags: ['readonly'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    tips: ['nondeterministic_output'],
    group: 'generic',
    summary: 'Returns a value in the format of Redis, for RESTORE.',
    since: '2.6.0',
    complexity: 'O(N) with N the length of the value',
    syntax: 'key',
    mayBeSlow: true,
    run: dump,
  },
  restoring('restore', [], '2.6.0'),
  restoring('restore-asking', ['asking'], '3.0.0'),
];
