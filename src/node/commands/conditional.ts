/** Commands that compare a key's value, for example to release a lock safely. */
import { REPLIES, writeBulkText, writeEncoded } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import type { NodeCommand } from '../node-parts.ts';
import { holds, isConditionWord, type ValueCondition } from './options/value-conditions.ts';
import { xxh3 } from './algorithms/xxh3.ts';

const group = 'string';

function digest(call: Call): void {
  const ref = call.string(call.read(1));
  if (ref === 0) {
    call.null();
    return;
  }
  const { arena } = call.engine;
  const start = arena.valueStart(ref);
  writeBulkText(call.out, xxh3(arena.octets(ref), start, start + arena.valueLength(ref)));
}

function delex(call: Call): void {
  if (call.count === 2) {
    removeIf(call, undefined);
    return;
  }
  if (call.count !== 4) {
    call.failArity();
    return;
  }
  const kind = call.word(2);
  if (isConditionWord(kind)) removeIf(call, { kind, index: 3 });
  else call.fail('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
}

function removeIf(call: Call, condition: ValueCondition | undefined): void {
  const ref = call.find(1);
  if (ref === 0) call.missed(1);
  const isMet = ref !== 0 && (condition === undefined || holds(call, ref, condition));
  if (isMet === undefined) return;
  if (!isMet) {
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  call.remove(1, ref);
  writeEncoded(call.out, REPLIES.one);
}

const first = { first: 1, last: 1, step: 1 };

export const CONDITIONAL_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'digest',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns the XXH3 digest of a value, as 16 hexadecimal digits.',
    since: '8.4.0',
    complexity: 'O(N) with N the length of the value',
    syntax: 'key',
    mayBeSlow: true,
    run: digest,
  },
  {
    name: 'delex',
    arity: -2,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RM delete' }],
    isStateless: true,
    group,
    summary: 'Deletes a key if its value or digest matches, or does not match, the given one.',
    since: '8.4.0',
    complexity: 'O(1), or O(N) with N the length of the value for a digest',
    syntax: 'key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]',
    mayBeSlow: true,
    run: delex,
  },
  {
    name: 'delifeq',
    arity: 3,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RM delete' }],
    isStateless: true,
    group,
    summary: 'Deletes a key if it has this value.',
    complexity: 'O(1)',
    syntax: 'key value',
    run: (call) => removeIf(call, { kind: 'ifeq', index: 2 }),
  },
];
