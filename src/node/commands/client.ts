/** `CLIENT`: connection names, lists, kills, reply modes, tracking and pauses. */
import { writeBulkText, writeInteger, writeVerbatim } from '../../base/resp/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from '../exec/call.ts';
import {
  clientsOf,
  describeClient,
  isMeant,
  isVisible,
  listedClients,
  parseClientFilter,
} from '../introspection/client-list.ts';
import { ERRORS } from '../exec/errors.ts';
import { BYTES_AT_ONCE } from '../exec/work.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { caching, getRedirect, tracking, trackingInfo } from './client-tracking.ts';
import { fitsReply } from './collections/reply-sizes.ts';
import { container, subcommandsWith } from './container.ts';
import { INVALID_CLIENT_NAME, isClientName } from './handshake.ts';

const group = 'connection';

function setName(call: Call): void {
  const name = call.text(2);
  if (!isClientName(name)) {
    call.fail(INVALID_CLIENT_NAME);
    return;
  }
  call.session.labels.name = name;
  call.ok();
}

function getName(call: Call): void {
  if (call.session.labels.name === '') call.null();
  else writeBulkText(call.out, call.session.labels.name);
}

function setInfo(call: Call): void {
  const what = call.word(2);
  const value = call.text(3);
  if (what !== 'lib-name' && what !== 'lib-ver') {
    call.fail(`ERR Unrecognized option '${call.quoted(2)}'`);
  } else if (!isClientName(value)) {
    call.fail(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  } else {
    if (what === 'lib-name') call.session.labels.libraryName = value;
    else call.session.labels.libraryVersion = value;
    call.ok();
  }
}

function info(call: Call, node: NodeParts): void {
  const line = describeClient(call.session, call, node);
  writeVerbatim(call.out, 'txt', `${line}\n`, call.version);
}

function list(call: Call, node: NodeParts): void {
  const sessions = listedClients(call, node)?.filter((other) => isVisible(other, call.session));
  if (sessions === undefined) return;
  const described = new Map<Session, string>();
  let [bytes, repeatedBytes] = [0, 0];
  for (const session of sessions) {
    const known = described.get(session);
    const line = known ?? `${describeClient(session, call, node)}\n`;
    if (known === undefined) described.set(session, line);
    else repeatedBytes += line.length;
    if (repeatedBytes > BYTES_AT_ONCE) return call.fail('ERR too many repeated client IDs');
    if (!fitsReply(call, node, (bytes += line.length))) return;
  }
  const text = sessions.map((session) => described.get(session)).join('');
  writeVerbatim(call.out, 'txt', text, call.version);
}

function kill(call: Call, node: NodeParts): void {
  const filter = parseClientFilter(call, node);
  if (filter === undefined) return;
  const victims = clientsOf(node).filter((session) => isMeant(filter, session, call));
  if (call.count > 3) {
    writeInteger(call.out, victims.length);
  } else if (victims.length === 0) {
    call.fail('ERR No such client');
  } else {
    call.ok();
  }
  for (const session of victims) {
    if (session === call.session) session.close();
    else session.destroy();
  }
}

/** Reads ON or OFF into a field of the session. */
function onOff(call: Call, set: (isOn: boolean) => void): void {
  const isOn = call.is(2, 'on');
  if (!isOn && !call.is(2, 'off')) {
    call.fail(ERRORS.syntax);
    return;
  }
  set(isOn);
  call.ok();
}

function reply(call: Call): void {
  if (call.is(2, 'on')) {
    call.session.chooseReplies('on');
    call.ok();
  } else if (call.is(2, 'off')) {
    call.session.chooseReplies('off');
  } else if (call.is(2, 'skip')) {
    call.session.chooseReplies('skip');
  } else {
    call.fail(ERRORS.syntax);
  }
}

function pause(call: Call, node: NodeParts): void {
  if (call.count > 4) {
    call.failSubcommand();
    return;
  }
  if (call.count === 4 && !call.is(3, 'all') && !call.is(3, 'write')) {
    call.fail('ERR CLIENT PAUSE mode must be WRITE or ALL');
    return;
  }
  const timeoutMs = call.integer(2, 'ERR timeout is not an integer or out of range');
  if (Number.isNaN(timeoutMs)) return;
  if (timeoutMs < 0) {
    call.fail('ERR timeout is negative');
    return;
  }
  node.pause.begin(call.nowMs + timeoutMs, call.count === 3 || call.is(3, 'all'));
  call.ok();
}

function unpause(call: Call, node: NodeParts): void {
  call.ok();
  node.pause.end();
}

function unblock(call: Call, node: NodeParts): void {
  const isError = call.count === 4 && call.is(3, 'error');
  if (call.count > 4) {
    call.failSubcommand();
    return;
  }
  if (call.count === 4 && !isError && !call.is(3, 'timeout')) {
    call.fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
    return;
  }
  const id = call.integer(2);
  if (Number.isNaN(id)) return;
  const onUnblock = node.sessions.get(id)?.blocked?.block.onUnblock;
  writeInteger(call.out, onUnblock === undefined ? 0 : 1);
  onUnblock?.(isError);
}

const connectionFlags: NodeCommand['flags'] = ['noscript', 'loading', 'stale'];

const sub = subcommandsWith({ flags: connectionFlags, complexity: 'O(1)', group });

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'id',
    arity: 2,
    summary: 'Returns the id of this connection.',
    syntax: '',
    since: '5.0.0',
    proxy: 'local',
    run: (call) => writeInteger(call.out, call.session.id),
  }),
  sub({
    name: 'setname',
    arity: 3,
    summary: 'Names this connection.',
    syntax: 'connection-name',
    since: '2.6.9',
    proxy: 'local',
    run: setName,
  }),
  sub({
    name: 'getname',
    arity: 2,
    summary: 'Returns the name of this connection.',
    syntax: '',
    since: '2.6.9',
    proxy: 'local',
    run: getName,
  }),
  sub({
    name: 'setinfo',
    arity: 4,
    summary: 'Says which client library this is.',
    syntax: '<LIB-NAME libname | LIB-VER libver>',
    since: '7.2.0',
    proxy: 'local',
    run: setInfo,
  }),
  sub({
    name: 'info',
    arity: 2,
    tips: ['nondeterministic_output'],
    summary: 'Describes this connection.',
    syntax: '',
    since: '6.2.0',
    proxy: 'local',
    run: info,
  }),
  sub({
    name: 'list',
    arity: -2,
    tips: ['nondeterministic_output'],
    summary: 'Describes the connections.',
    syntax: '[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]',
    since: '2.4.0',
    flags: ['admin', ...connectionFlags],
    complexity: 'O(N) with N connections',
    proxy: 'client-list',
    needsAllKeys: true,
    isForOneShardTenants: true,
    run: list,
  }),
  sub({
    name: 'kill',
    arity: -3,
    summary: 'Ends connections.',
    syntax:
      '<ip:port | [ID client-id] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] ' +
      '[SKIPME <YES | NO>] [MAXAGE maxage]>',
    since: '2.4.0',
    flags: ['admin', ...connectionFlags],
    complexity: 'O(N) with N connections',
    proxy: 'clients',
    needsAllKeys: true,
    isForOneShardTenants: true,
    run: kill,
  }),
  sub({
    name: 'no-evict',
    arity: 3,
    summary: 'Accepted for compatibility: connections are never evicted for their memory.',
    syntax: '<ON | OFF>',
    since: '7.0.0',
    flags: ['admin', ...connectionFlags],
    proxy: 'local',
    isForOneShardTenants: true,
    run: (call) => onOff(call, (isOn) => call.session.setNoEvict(isOn)),
  }),
  sub({
    name: 'no-touch',
    arity: 3,
    summary: "Stops this connection's reads from updating the access time and frequency of keys.",
    syntax: '<ON | OFF>',
    since: '7.2.0',
    proxy: 'local',
    run: (call) => onOff(call, (isOn) => call.session.setNoTouch(isOn)),
  }),
  sub({
    name: 'reply',
    arity: 3,
    summary: 'Silences replies.',
    syntax: '<ON | OFF | SKIP>',
    since: '3.2.0',
    proxy: 'local',
    run: reply,
  }),
  sub({
    name: 'pause',
    arity: -3,
    summary: 'Pauses commands from all connections for a time.',
    syntax: 'timeout [WRITE | ALL]',
    since: '3.0.0',
    flags: ['admin', ...connectionFlags],
    proxy: 'clients',
    run: pause,
  }),
  sub({
    name: 'unpause',
    arity: 2,
    summary: 'Ends a pause.',
    syntax: '',
    since: '6.2.0',
    flags: ['admin', ...connectionFlags],
    complexity: 'O(N) with N connections',
    proxy: 'clients',
    ignoresPause: true,
    run: unpause,
  }),
  sub({
    name: 'unblock',
    arity: -3,
    summary: 'Unblocks another connection that is in a blocking command.',
    syntax: 'client-id [TIMEOUT | ERROR]',
    since: '5.0.0',
    flags: ['admin', ...connectionFlags],
    proxy: 'local',
    needsAllKeys: true,
    run: unblock,
  }),
  sub({
    name: 'tracking',
    arity: -3,
    summary: 'Enables or disables invalidation messages for client-side caching.',
    syntax:
      '<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] ' +
      '[OPTOUT] [NOLOOP]',
    since: '6.0.0',
    proxy: 'tracking',
    isSentByProxy: true,
    run: tracking,
  }),
  sub({
    name: 'caching',
    arity: 3,
    summary: 'Sets whether the keys of the next command are tracked.',
    syntax: '<YES | NO>',
    since: '6.0.0',
    proxy: 'local',
    run: caching,
  }),
  sub({
    name: 'trackinginfo',
    arity: 2,
    summary: 'Describes the tracking of this connection.',
    syntax: '',
    since: '6.2.0',
    proxy: 'local',
    run: trackingInfo,
  }),
  sub({
    name: 'getredir',
    arity: 2,
    summary:
      'Returns the id of the client that receives invalidations: 0 for this one, -1 for none.',
    syntax: '',
    since: '6.0.0',
    proxy: 'local',
    run: getRedirect,
  }),
];

export const CLIENT_COMMANDS: readonly NodeCommand[] = [
  container(
    { name: 'client', group, summary: 'Connection commands.', since: '2.4.0' },
    SUBCOMMANDS,
  ),
];
