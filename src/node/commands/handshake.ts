/** Connection setup: `HELLO`, `AUTH` and `RESET`. */
import { DEFAULT_TENANT } from '../../model/index.ts';
import {
  REPLIES,
  writeArrayHeader,
  writeBulkText,
  writeEncoded,
  writeError,
  writeInteger,
  writeMapHeader,
  writeSimpleString,
  type RespVersion,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { parseInteger } from '../request/numbers.ts';
import type { Session } from '../connection/session.ts';
import { REDIS_VERSION } from '../version.ts';
import { modeOf } from '../introspection/info.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

const group = 'connection';

function auth(call: Call, node: NodeParts): void {
  if (call.count > 3) {
    call.fail(ERRORS.syntax);
    return;
  }
  if (call.count === 2 && node.isOpenToAll()) {
    call.fail(
      'ERR AUTH <password> called without any password configured for the default user. ' +
        'Are you sure your configuration is correct?',
    );
    return;
  }
  const user = call.count === 3 ? call.text(1) : DEFAULT_TENANT;
  authenticate(call, node, user, call.copy(call.count - 1), (out) => writeEncoded(out, REPLIES.ok));
}

/**
 * Logs the connection in to a tenant and calls `onSuccess`, or replies with an error. If the check
 * is asynchronous, the connection is blocked until it completes.
 */
function authenticate(
  call: Call,
  node: NodeParts,
  user: string,
  secret: Uint8Array,
  onSuccess: (out: OutputBuffer) => void,
): void {
  const { session } = call;
  let isLate = false;
  let isDone = false;
  node.authenticate(session, user, secret, (problem) => {
    isDone = true;
    if (!isLate) {
      if (problem === undefined) onSuccess(call.out);
      else call.fail(problem);
      return;
    }
    if (problem !== undefined) node.countError(problem);
    session.answer('login', (out) => {
      if (problem === undefined) onSuccess(out);
      else writeError(out, problem);
    });
  });
  if (!isDone) session.block({ reason: 'login' });
  isLate = true;
}

interface Greeting {
  /** The first parse error. The options before it are still filled in. */
  problem: string | undefined;
  version: RespVersion;
  user: string | undefined;
  secret: Uint8Array;
  clientName: string | undefined;
}

function hello(call: Call, node: NodeParts): void {
  const greeting = parseHello(call);
  const { session } = call;
  const { user, secret, problem } = greeting;
  // Earlier messages of its pipeline have the earlier protocol.
  if (session.replyMode === 'on') session.writePushes();
  const finish = (out: OutputBuffer): void => {
    if (problem !== undefined) {
      node.countError(problem);
      writeError(out, problem);
      return;
    }
    if (greeting.clientName !== undefined) session.labels.name = greeting.clientName;
    session.setVersion(greeting.version);
    writeHello(out, node, session);
  };
  if (user !== undefined) {
    authenticate(call, node, user, secret, finish);
  } else if (problem !== undefined) {
    call.fail(problem);
  } else if (session.authenticated || node.proxyHook?.sentinel.isOpenBeforeLogin === true) {
    finish(call.out);
  } else {
    call.fail(
      session.login.deniedError ??
        'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO ' +
          '<proto> AUTH <user> <pass> option can be used to authenticate the client and select ' +
          'the RESP protocol version at the same time',
    );
  }
}

/** Parses the options up to the first error. */
function parseHello(call: Call): Greeting {
  const greeting: Greeting = {
    problem: undefined,
    version: call.session.version,
    user: undefined,
    secret: new Uint8Array(0),
    clientName: undefined,
  };
  if (call.count === 1) return greeting;
  const wanted = parseInteger(call.bytes, call.starts[1], call.ends[1]);
  if (Number.isNaN(wanted)) {
    greeting.problem = 'ERR Protocol version is not an integer or out of range';
    return greeting;
  }
  if (wanted !== 2 && wanted !== 3) {
    greeting.problem = 'NOPROTO unsupported protocol version';
    return greeting;
  }
  greeting.version = wanted;
  for (let at = 2; at < call.count; at++) {
    const left = call.count - at - 1;
    if (call.is(at, 'auth') && left >= 2) {
      greeting.user = call.text(at + 1);
      greeting.secret = call.copy(at + 2);
      at += 2;
    } else if (call.is(at, 'setname') && left >= 1) {
      greeting.clientName = call.text(++at);
      if (!isClientName(greeting.clientName)) {
        greeting.problem = INVALID_CLIENT_NAME;
        return greeting;
      }
    } else {
      greeting.problem = `ERR Syntax error in HELLO option '${call.quoted(at)}'`;
      return greeting;
    }
  }
  return greeting;
}

function writeHello(out: OutputBuffer, node: NodeParts, session: Session): void {
  const { id, version, isToReplica } = session;
  writeMapHeader(out, 7, version);
  writeBulkText(out, 'server');
  writeBulkText(out, 'redis');
  writeBulkText(out, 'version');
  writeBulkText(out, REDIS_VERSION);
  writeBulkText(out, 'proto');
  writeInteger(out, version);
  writeBulkText(out, 'id');
  writeInteger(out, id);
  writeBulkText(out, 'mode');
  writeBulkText(out, modeOf(node));
  writeBulkText(out, 'role');
  writeBulkText(out, isToReplica ? 'replica' : 'master');
  writeBulkText(out, 'modules');
  writeArrayHeader(out, 0);
}

export const INVALID_CLIENT_NAME =
  'ERR Client names cannot contain spaces, newlines or special characters.';

/** Printable characters without spaces, so that `CLIENT LIST` can be parsed. */
export function isClientName(name: string): boolean {
  return !/[^!-~]/.test(name);
}

/** Restores the connection's initial state. */
function reset(call: Call, node: NodeParts): void {
  const { session } = call;
  session.writePushes();
  node.tracking.disable(session);
  node.pubSub.leave(session);
  node.monitors.remove(session);
  node.hotKeys.followers.remove(session);
  session.endTransaction();
  session.resetChoices(node.defaultDomain);
  session.labels.name = '';
  session.route.readonlyMode = false;
  session.route.lagMsMax = Infinity;
  session.login.hasGivenSecret = false;
  if (node.cluster === undefined) node.standaloneAuth.reset(session);
  else node.cluster.auth.reset(session);
  writeSimpleString(call.out, 'RESET');
}

export const HANDSHAKE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'hello',
    arity: -1,
    flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
    group,
    summary: 'Chooses the protocol version, authenticates, names the connection.',
    since: '6.0.0',
    complexity: 'O(1)',
    syntax: '[protover [AUTH username password] [SETNAME clientname]]',
    notInTransaction: ERRORS.notInTransaction,
    proxy: 'local',
    isAlwaysAllowed: true,
    run: hello,
  },
  {
    name: 'auth',
    arity: -2,
    flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
    group,
    summary: 'Logs the connection in to a tenant.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '[username] password',
    notInTransaction: ERRORS.notInTransaction,
    proxy: 'local',
    isAlwaysAllowed: true,
    run: auth,
  },
  {
    name: 'reset',
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
    group,
    summary: 'Resets the connection to its initial state.',
    since: '6.2.0',
    complexity: 'O(1)',
    syntax: '',
    isAtOnce: true,
    isForSubscribers: true,
    proxy: 'unwatch',
    isAlwaysAllowed: true,
    run: reset,
  },
];
