/** `OBJECT`: a key's metadata. */
import { REPLIES, writeBulkText, writeEncoded, writeInteger } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { parseInt64 } from '../request/numbers.ts';
import type { NodeCommand } from '../node-parts.ts';
import { encodingOf } from './collections/types.ts';
import { container } from './container.ts';

const group = 'generic';

/** The longest string that Redis stores as `embstr`. */
const EMBEDDED_BYTES_MAX = 44;

/** Replies null if the key does not exist. */
function withRecord(call: Call, reply: (ref: number) => void): void {
  const ref = call.peek(2);
  if (ref === 0) call.null();
  else reply(ref);
}

function encoding(call: Call, ref: number): string {
  const { arena } = call.engine;
  if (arena.isCollection(ref)) return encodingOf(call.engine, ref);
  const start = arena.valueStart(ref);
  const length = arena.valueLength(ref);
  if (parseInt64(arena.octets(ref), start, start + length) !== undefined) return 'int';
  return length <= EMBEDDED_BYTES_MAX ? 'embstr' : 'raw';
}

const NO_FREQUENCY =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that ' +
  'when switching between policies at runtime LRU and LFU data will take some time to adjust.';

function frequency(call: Call, ref: number): void {
  const estimate = call.domain.policy.frequency(ref);
  if (estimate !== undefined) writeInteger(call.out, estimate);
  else call.fail(NO_FREQUENCY);
}

const keys = [{ first: 2, last: 2, step: 1, access: 'RO' }];
const flags = ['readonly'] as const;
const tips = ['nondeterministic_output'];

const SUBCOMMANDS: readonly NodeCommand[] = [
  {
    name: 'encoding',
    arity: 3,
    flags,
    keys,
    isStateless: true,
    tips,
    group,
    summary: 'Returns how Redis would store the value, such as int, embstr or listpack.',
    since: '2.2.3',
    complexity: 'O(1)',
    syntax: 'key',
    run: (call) => withRecord(call, (ref) => writeBulkText(call.out, encoding(call, ref))),
  },
  {
    name: 'freq',
    arity: 3,
    flags,
    keys,
    isStateless: true,
    tips,
    group,
    summary: "Returns the eviction policy's estimate of the key's recent access frequency.",
    since: '4.0.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: (call) => withRecord(call, (ref) => frequency(call, ref)),
  },
  {
    name: 'idletime',
    arity: 3,
    flags,
    keys,
    isStateless: true,
    tips,
    group,
    summary: 'Returns the seconds since the key was used.',
    since: '2.2.3',
    complexity: 'O(1)',
    syntax: 'key',
    run: (call) =>
      withRecord(call, (ref) => writeInteger(call.out, call.domain.policy.idleSeconds(ref))),
  },
  {
    name: 'refcount',
    arity: 3,
    flags,
    keys,
    isStateless: true,
    tips,
    group,
    summary: 'Returns 1: no two keys share a value.',
    since: '2.2.3',
    complexity: 'O(1)',
    syntax: 'key',
    run: (call) => withRecord(call, () => writeEncoded(call.out, REPLIES.one)),
  },
];

export const OBJECT_COMMANDS: readonly NodeCommand[] = [
  container(
    {
      name: 'object',
      group,
      summary: "Commands that inspect a key's metadata.",
      since: '2.2.3',
    },
    SUBCOMMANDS,
  ),
];
