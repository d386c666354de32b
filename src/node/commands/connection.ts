/** Commands about the connection itself. */
import { formatHealth, HEALTH_COMMAND } from '../../model/index.ts';
import {
  REPLIES,
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeEncoded,
} from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { healthOf } from '../health.ts';
import type { NodeCommand } from '../node-parts.ts';

const group = 'connection';

function ping(call: Call): void {
  if (call.count > 2) call.failArity();
  else if (call.version === 2 && call.session.subscriptions !== undefined) pingAsMessage(call);
  else if (call.count === 2) writeBulk(call.out, call.bytes, call.starts[1], call.ends[1]);
  else writeEncoded(call.out, REPLIES.pong);
}

/** A RESP2 subscriber expects every reply in the shape of a message. */
function pingAsMessage({ out, count, bytes, starts, ends }: Call): void {
  writeArrayHeader(out, 2);
  writeBulkText(out, 'pong');
  if (count === 2) writeBulk(out, bytes, starts[1], ends[1]);
  else writeBulkText(out, '');
}

function echo(call: Call): void {
  writeBulk(call.out, call.bytes, call.starts[1], call.ends[1]);
}

function quit(call: Call): void {
  call.ok();
  call.session.close();
}

export const CONNECTION_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'ping',
    arity: -1,
    flags: ['fast'],
    isStateless: true,
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    group,
    summary: 'Returns PONG, or the message.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '[message]',
    isForSubscribers: true,
    proxy: 'local',
    isOperation: true,
    run: ping,
  },
  {
    name: 'echo',
    arity: 2,
    flags: ['loading', 'stale', 'fast'],
    isStateless: true,
    group,
    summary: 'Returns the message.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'message',
    proxy: 'local',
    isOperation: true,
    run: echo,
  },
  {
    name: HEALTH_COMMAND,
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'skip_monitor', 'no_auth'],
    tips: ['nondeterministic_output'],
    group,
    summary: 'Returns whether this server is serving its shards, and whether it has a meta leader.',
    complexity: 'O(N) with N shards',
    syntax: '',
    proxy: 'local',
    isAlwaysAllowed: true,
    run: (call, node) => writeBulkText(call.out, formatHealth(healthOf(node))),
  },
  {
    name: 'quit',
    arity: -1,
    flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
    group,
    summary: 'Closes the connection after the replies to earlier commands.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '',
    isAtOnce: true,
    isForSubscribers: true,
    proxy: 'local',
    isAlwaysAllowed: true,
    run: quit,
  },
];
