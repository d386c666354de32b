/** Commands that set, read and remove TTLs. */
import { REPLIES, writeEncoded, writeInteger } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import type { NodeCommand } from '../node-parts.ts';
import { anyDeadlineFrom, replyTime, type DeadlineUnit } from './options/deadline.ts';

const group = 'generic';

interface Condition {
  ifNone: boolean;
  ifAny: boolean;
  ifLater: boolean;
  ifEarlier: boolean;
}

function expire(call: Call, unit: DeadlineUnit): void {
  const condition = parseCondition(call);
  if (condition === undefined) return;
  const deadlineMs = anyDeadlineFrom(call, 2, unit);
  if (Number.isNaN(deadlineMs)) return;
  const ref = call.find(1);
  if (ref === 0 || !isMet(condition, call.engine.arena.deadline(ref), deadlineMs)) {
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  if (deadlineMs <= call.nowMs) {
    call.remove(1, ref);
  } else {
    call.setDeadline(1, ref, deadlineMs);
  }
  writeEncoded(call.out, REPLIES.one);
}

function parseCondition(call: Call): Condition | undefined {
  const condition = { ifNone: false, ifAny: false, ifLater: false, ifEarlier: false };
  for (let i = 3; i < call.count; i++) {
    if (call.is(i, 'nx')) condition.ifNone = true;
    else if (call.is(i, 'xx')) condition.ifAny = true;
    else if (call.is(i, 'gt')) condition.ifLater = true;
    else if (call.is(i, 'lt')) condition.ifEarlier = true;
    else {
      call.fail(`ERR Unsupported option ${call.quoted(i)}`);
      return undefined;
    }
  }
  const { ifNone, ifAny, ifLater, ifEarlier } = condition;
  if (ifNone && (ifAny || ifLater || ifEarlier)) {
    call.fail('ERR NX and XX, GT or LT options at the same time are not compatible');
    return undefined;
  }
  if (ifLater && ifEarlier) {
    call.fail('ERR GT and LT options at the same time are not compatible');
    return undefined;
  }
  return condition;
}

/** `current` is 0 if the key has no TTL, which counts as infinite. */
function isMet(condition: Condition, current: number, wanted: number): boolean {
  if (condition.ifNone && current !== 0) return false;
  if (condition.ifAny && current === 0) return false;
  if (condition.ifLater && (current === 0 || wanted <= current)) return false;
  return !(condition.ifEarlier && current !== 0 && wanted >= current);
}

function persist(call: Call): void {
  const ref = call.find(1);
  const mayNot = call.session.namespace?.rules?.deadlines?.endsAll === true;
  if (ref === 0 || mayNot || call.engine.arena.deadline(ref) === 0) {
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  call.setDeadline(1, ref, 0);
  writeEncoded(call.out, REPLIES.one);
}

function ttl(call: Call, isAbsolute: boolean, inSeconds: boolean): void {
  const ref = call.peek(1);
  const deadlineMs = ref === 0 ? 0 : call.engine.arena.deadline(ref);
  if (deadlineMs === 0) {
    writeInteger(call.out, ref === 0 ? -2 : -1);
    return;
  }
  const milliseconds = isAbsolute ? deadlineMs : deadlineMs - call.nowMs;
  replyTime(call, inSeconds ? Math.floor((milliseconds + 500) / 1000) : milliseconds);
}

const first = { first: 1, last: 1, step: 1 };

function expireCommand(
  name: string,
  unit: DeadlineUnit,
  since: string,
  argument: string,
  summary: string,
): NodeCommand {
  return {
    name,
    arity: -3,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW update' }],
    isStateless: true,
    group,
    summary,
    since,
    complexity: 'O(1)',
    syntax: `key ${argument} [NX | XX | GT | LT]`,
    event: 'expire',
    run: (call) => expire(call, unit),
  };
}

function ttlCommand(
  name: string,
  isAbsolute: boolean,
  inSeconds: boolean,
  since: string,
  summary: string,
): NodeCommand {
  return {
    name,
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    tips: isAbsolute ? [] : ['nondeterministic_output'],
    group,
    summary,
    since,
    complexity: 'O(1)',
    syntax: 'key',
    run: (call) => ttl(call, isAbsolute, inSeconds),
  };
}

export const EXPIRY_COMMANDS: readonly NodeCommand[] = [
  expireCommand('expire', 'ex', '1.0.0', 'seconds', 'Sets the time to live of a key, in seconds.'),
  expireCommand(
    'pexpire',
    'px',
    '2.6.0',
    'milliseconds',
    'Sets the time to live of a key, in milliseconds.',
  ),
  expireCommand(
    'expireat',
    'exat',
    '1.2.0',
    'unix-time-seconds',
    'Sets the expiry time of a key, in Unix seconds.',
  ),
  expireCommand(
    'pexpireat',
    'pxat',
    '2.6.0',
    'unix-time-milliseconds',
    'Sets the expiry time of a key, in Unix milliseconds.',
  ),
  ttlCommand('ttl', false, true, '1.0.0', 'Returns the time to live of a key, in seconds.'),
  ttlCommand('pttl', false, false, '2.6.0', 'Returns the time to live of a key, in milliseconds.'),
  ttlCommand(
    'expiretime',
    true,
    true,
    '7.0.0',
    'Returns the expiry time of a key, in Unix seconds.',
  ),
  ttlCommand(
    'pexpiretime',
    true,
    false,
    '7.0.0',
    'Returns the expiry time of a key, in Unix milliseconds.',
  ),
  {
    name: 'persist',
    arity: 2,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW update' }],
    isStateless: true,
    group,
    summary: 'Removes the TTL of a key.',
    since: '2.2.0',
    complexity: 'O(1)',
    syntax: 'key',
    event: 'persist',
    run: persist,
  },
];
