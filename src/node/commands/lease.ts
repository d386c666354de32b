/** Fill lease commands; see `docs/leases.md`. */
import { ledSince } from '../../model/index.ts';
import {
  REPLIES,
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeEncoded,
} from '../../base/resp/index.ts';
import { latin1, type Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { sizeAt } from '../exec/growth.ts';
import { withRoom } from '../exec/reservations.ts';
import type { Rest } from '../exec/work.ts';
import type { FillState } from '../notifications/fill-leases.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { deadlineFrom, replyTime, type DeadlineUnit } from './options/deadline.ts';
import { isUnit } from './options/value-options.ts';
import { fitsValue, replyValue } from './strings.ts';

const group = 'lease';

/** Default lifetime of a token. */
const TOKEN_MS = 10_000;
const TIME_MS_MAX = 3_600_000;
const GRACE_MS_MAX = 1_000 * 365 * 86_400_000;
/** Notes are stored outside the keyspace, so they need their own limit. */
const NOTE_BYTES_MAX = 65_536;

interface GetOptions {
  /** A value whose TTL is at most this is stale. */
  grace: number;
  /** The lease duration; 0 if the client does not want a lease. */
  for: number;
  /** How long the client will block while another client loads the value. */
  wait: number;
}

type State = 'hit' | 'stale' | 'miss' | 'miss-won' | 'miss-wait' | 'negative';

function parseGetOptions(call: Call): GetOptions | undefined {
  const options: GetOptions = { grace: 0, for: TOKEN_MS, wait: 0 };
  for (let at = 2; at < call.count; at += 2) {
    const name = call.word(at);
    if ((name !== 'grace' && name !== 'for' && name !== 'wait') || at + 1 === call.count) {
      call.fail(ERRORS.syntax);
      return undefined;
    }
    const max = name === 'grace' ? GRACE_MS_MAX : TIME_MS_MAX;
    const milliseconds = call.integerWithin(at + 1, 0, max);
    if (Number.isNaN(milliseconds)) return undefined;
    options[name] = milliseconds;
  }
  return options;
}

function get(call: Call, node: NodeParts): void {
  const options = parseGetOptions(call);
  if (options === undefined) return;
  const ref = call.string(call.read(1));
  if (!fitsValue(call, node, ref)) return;
  const deadlineMs = ref === 0 ? 0 : call.engine.arena.deadline(ref);
  const ttlMs = deadlineMs === 0 ? -1 : deadlineMs - call.nowMs;
  if (ref !== 0 && (deadlineMs === 0 || ttlMs > options.grace)) {
    answer(call, 'hit', ref, ttlMs, undefined);
    return;
  }
  const { fills } = node;
  const { leases, nowMs } = fills;
  const name = fills.nameOf(call, 1);
  const epoch = epochOf(call, node);
  const known = leases.stateOf(name, epoch, nowMs);
  if (options.for === 0) {
    if (ref !== 0) answer(call, 'stale', ref, ttlMs, undefined);
    else if (known?.isNegative === true) answerNegative(call, known);
    else answer(call, 'miss', 0, known?.leftMs ?? 0, undefined);
  } else if (known === undefined) {
    const token = fills.newToken();
    // A shared connection closing does not mean that the loading client is gone.
    const holder = call.session.origin.isShared ? undefined : call.session.id;
    leases.grant(
      name,
      token,
      { tenant: tenantOf(call), epoch, untilMs: nowMs + options.for },
      holder,
    );
    if (ref === 0) answer(call, 'miss-won', 0, options.for, token);
    else answer(call, 'stale', ref, ttlMs, token);
  } else if (ref !== 0) {
    answer(call, 'stale', ref, ttlMs, undefined);
  } else if (known.isNegative) {
    answerNegative(call, known);
  } else if (
    options.wait === 0 ||
    node.atomic.isRunning ||
    !fills.block(call, name, options.wait)
  ) {
    if (call.version === 3) leases.wait(name, call.session.id);
    answer(call, 'miss-wait', 0, known.leftMs, undefined);
  }
}

/** Replies with `[state, value, milliseconds, token]`. */
function answer(
  call: Call,
  state: State,
  ref: number,
  milliseconds: number,
  token: string | undefined,
  note = '',
): void {
  writeArrayHeader(call.out, 4);
  writeBulkText(call.out, state);
  if (ref !== 0) replyValue(call, ref);
  else if (note === '') call.null();
  else writeBulk(call.out, Buffer.from(note, 'latin1'));
  replyTime(call, milliseconds);
  if (token === undefined) call.null();
  else writeBulkText(call.out, token);
}

function answerNegative(call: Call, { leftMs, note }: FillState): void {
  answer(call, 'negative', 0, leftMs, undefined, note);
}

function set(call: Call, node: NodeParts): Rest {
  let unit: DeadlineUnit | undefined;
  let timeIndex = 0;
  let isNegative = false;
  for (let at = 4; at < call.count; at++) {
    const word = call.word(at);
    if (isUnit(word) && unit === undefined && at + 1 < call.count) {
      unit = word;
      timeIndex = ++at;
    } else if (word === 'negative') {
      isNegative = true;
    } else {
      call.fail(ERRORS.syntax);
      return;
    }
  }
  const deadlineMs = unit === undefined ? 0 : deadlineFrom(call, timeIndex, unit);
  if (Number.isNaN(deadlineMs)) return;
  if (isNegative && (deadlineMs === 0 || call.length(3) > NOTE_BYTES_MAX)) {
    call.fail(`ERR NEGATIVE takes a time to live, and a note of at most ${NOTE_BYTES_MAX} bytes`);
    return;
  }
  if (!isHolder(call, node)) {
    writeEncoded(call.out, REPLIES.zero);
  } else if (isNegative) {
    negate(call, node, deadlineMs - call.nowMs);
    writeEncoded(call.out, REPLIES.one);
  } else {
    const isAllowed = isWithinRules(call) && call.fitsLimits(1, call.length(3));
    return withRoom(call, node, isAllowed ? call.length(3) - sizeAt(call, 1) : 0, () => {
      if (isAllowed && call.storeArgument(1, 3, deadlineMs)) writeEncoded(call.out, REPLIES.one);
      // The value was rejected. Release the lease so that other clients stop waiting.
      else node.fills.leases.end(node.fills.nameOf(call, 1));
    });
  }
}

function isWithinRules(call: Call): boolean {
  const rules = call.session.namespace?.rules?.requests;
  const { command } = call;
  return rules === undefined || command === undefined || rules.fits(call, command);
}

function negate(call: Call, node: NodeParts, durationMs: number): void {
  const { fills } = node;
  const ref = call.find(1);
  if (ref !== 0) call.remove(1, ref);
  const note = latin1(call.bytes, call.starts[3], call.ends[3]);
  const terms = {
    tenant: tenantOf(call),
    epoch: epochOf(call, node),
    untilMs: fills.nowMs + durationMs,
  };
  fills.leases.negate(fills.nameOf(call, 1), terms, note);
}

function drop(call: Call, node: NodeParts): void {
  const { fills } = node;
  const isHeld = isHolder(call, node);
  if (isHeld) fills.leases.end(fills.nameOf(call, 1));
  writeEncoded(call.out, isHeld ? REPLIES.one : REPLIES.zero);
}

function clear(call: Call, node: NodeParts): void {
  node.fills.clear(call, 1);
  call.ok();
}

/** Whether the token (argument 2) holds the lease on the key (argument 1). */
function isHolder(call: Call, node: NodeParts): boolean {
  const { fills } = node;
  return fills.leases.isHeldBy(
    fills.nameOf(call, 1),
    call.text(2),
    epochOf(call, node),
    fills.nowMs,
  );
}

const tenantOf = ({ session }: Call): number => session.namespace?.tenant.record.number ?? 0;

/** The epoch at which the key's shard got its primary. */
function epochOf(call: Call, node: NodeParts): number {
  const { cluster } = node;
  if (cluster === undefined) return 0;
  const { map, shardBySlot } = cluster.routing;
  return ledSince(map.shards[shardBySlot[call.slot]]);
}

const first = { first: 1, last: 1, step: 1 };

export const LEASE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'lease.get',
    arity: -2,
    // Flagged as a write to route it to the primary, which holds the leases.
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW access' }],
    isTracked: true,
    group,
    summary: 'Returns the value of a key, or a fill lease if this client should load it.',
    complexity: 'O(1)',
    syntax: 'key [GRACE milliseconds] [FOR milliseconds] [WAIT milliseconds]',
    proxy: 'lease',
    run: get,
  },
  {
    name: 'lease.set',
    checksSizes: true,
    arity: -4,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ ...first, access: 'OW update' }],
    isStateless: true,
    group,
    summary:
      'Stores a loaded value, unless the key was written or deleted since the token was issued.',
    complexity: 'O(1)',
    syntax:
      'key token value [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
      'PXAT unix-time-milliseconds] [NEGATIVE]',
    run: set,
  },
  {
    name: 'lease.drop',
    arity: 3,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW' }],
    isStateless: true,
    group,
    summary: 'Releases a fill lease, so that another client can load the key.',
    complexity: 'O(1)',
    syntax: 'key token',
    run: drop,
  },
  {
    name: 'lease.clear',
    arity: 2,
    flags: ['write', 'fast'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    group,
    summary: 'Revokes the fill leases and negative entries of all keys with a prefix.',
    complexity: 'O(N) with N tokens',
    syntax: 'prefix',
    proxy: 'fan-out',
    run: clear,
  },
];
