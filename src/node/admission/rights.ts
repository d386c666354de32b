/** The checks of who a client is. Each returns false after it has replied with an error. */
import { DEFAULT_NAMESPACE, DEFAULT_TENANT } from '../../model/index.ts';
import type { AccessLog } from '../access/access-log.ts';
import type { Denial, KnownUser } from '../access/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { Arguments } from '../request/request.ts';
import { reject } from '../exec/refuse.ts';
import type { Way } from '../exec/ways.ts';
import type { Session } from '../connection/session.ts';

export function isIdentified(call: Call, command: Command): boolean {
  const { authenticated, login } = call.session;
  const { deniedError, notReadyError } = login;
  if (!authenticated && command.needsAuth) {
    return reject(call, command, deniedError ?? 'NOAUTH Authentication required.');
  }
  return (
    notReadyError === undefined || command.isOfConnection || reject(call, command, notReadyError)
  );
}

/**
 * The ACL rules of the client's user.
 *
 * @param log gets the denials on a standalone node
 */
export function isPermitted(call: Call, command: Command, way: Way, log: AccessLog): boolean {
  const denial = call.session.user?.access?.denialOf(call, command);
  if (denial === undefined || (!way.isAtomic && isProxysOwn(call.session, command))) return true;
  return deny(call, command, way, denial, log);
}

/**
 * Whether a request from a proxy is exempt from the user's ACL rules. If a client sent the
 * command, the proxy has already checked it. Keys that the user may not see stay hidden.
 */
function isProxysOwn({ origin, transaction }: Session, { spec, isAtOnce }: Command): boolean {
  const isQueued = transaction !== undefined && !isAtOnce;
  return origin.kind === 'proxy' && !isQueued && spec.isSentByProxy === true;
}

/** Whether the client belongs to the tenant `default`, which may observe all others. */
export function isOperator({ namespace }: Call['session']): boolean {
  return (namespace?.tenant.record.name ?? DEFAULT_TENANT) === DEFAULT_TENANT;
}

/** Admin commands show and change the whole node, so only the tenant `default` may run them. */
export function mayAdminister(call: Call, command: Command, way: Way): boolean {
  if (isOperator(call.session)) return true;
  // Such a tenant replaces a Redis, and libraries such as RQ need these commands.
  const { name, slot } = call.session.namespace?.record ?? {};
  const isOneShardTenant = name === DEFAULT_NAMESPACE && slot !== undefined;
  if (isOneShardTenant && command.spec.isForOneShardTenants === true) return true;
  return deny(call, command, way, { reason: 'command', object: command.fullName });
}

/** A subscriber that speaks RESP2 could not tell other replies from messages. */
export function fitsSubscriber(call: Call, command: Command, way: Way): boolean {
  const { authenticated, isBoundToSubscribe } = call.session;
  if (!authenticated || !isBoundToSubscribe || way.isAtomic) return true;
  if (command.spec.isForSubscribers === true) return true;
  const allowed = 'only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed';
  const text = `ERR Can't execute '${command.fullName}': ${allowed} in this context`;
  return reject(call, command, text);
}

/** What `isPermitted` and `mayAdminister` would say, without a reply or a log entry. */
export function denialFor(
  tenant: string,
  user: KnownUser | undefined,
  request: Arguments,
  command: Command,
): Denial | undefined {
  if (!command.isAdmin || tenant === DEFAULT_TENANT)
    return user?.access?.denialOf(request, command);
  return { reason: 'command', object: command.fullName };
}

/** Redis' error texts. */
const PREFIXES: Readonly<Record<Way['context'], string>> = {
  toplevel: 'NOPERM',
  lua: 'ERR ACL failure in script:',
  multi:
    'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC ' +
    'call. This command is no longer allowed for the following reason:',
};

function deny(
  call: Call,
  command: Command,
  { context }: Way,
  denial: Denial,
  log?: AccessLog,
): false {
  const { session } = call;
  const tenant = session.namespace?.tenant;
  const user = session.user?.record.name ?? tenant?.record.name ?? DEFAULT_TENANT;
  (tenant?.accessLog ?? log)?.add(session, { ...denial, context, user }, call.nowMs);
  const text =
    denial.reason === 'command'
      ? `User ${user} has no permissions to run the '${denial.object}' command`
      : `No permissions to access a ${denial.reason}`;
  return reject(call, command, `${PREFIXES[context]} ${text}`);
}
