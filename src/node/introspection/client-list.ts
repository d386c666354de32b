/** The output of `CLIENT LIST`, and the filters of `CLIENT LIST` and `CLIENT KILL`. */
import { DEFAULT_NAMESPACE, DEFAULT_TENANT, formatAddress } from '../../model/index.ts';
import { isOperator } from '../admission/rights.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { Session } from '../connection/session.ts';
import type { NodeParts } from '../node-parts.ts';

/** A connection's login as `AUTH` names it: a tenant, a namespace or an ACL user. */
export function userOf({ namespace, user }: Session): string {
  if (namespace === undefined) return user?.record.name ?? DEFAULT_TENANT;
  const { tenant, record } = namespace;
  const { name } = tenant.record;
  const place = record.name === DEFAULT_NAMESPACE ? name : `${name}/${record.name}`;
  if (user === undefined) return place;
  return place === DEFAULT_TENANT ? user.record.name : `${place}:${user.record.name}`;
}

/** The size of a request on the wire. */
function requestBytes({ starts, ends, count }: Call): number {
  let bytes = 3 + `${count}`.length;
  for (let index = 0; index < count; index++) {
    const length = ends[index] - starts[index];
    bytes += 5 + `${length}`.length + length;
  }
  return bytes;
}

/** @param call the requesting command */
export function describeClient(session: Session, call: Call, node: NodeParts): string {
  const { remote, local } = session.connection;
  const mode = node.tracking.modeOf(session);
  const { channel, pattern, shardChannel } = session.subscriptions?.names ?? {};
  const flags = `${node.monitors.has(session) ? 'O' : ''}${channel === undefined ? '' : 'P'}${mode === undefined ? '' : 't'}${mode?.isBroken ? 'R' : ''}${mode?.broadcast ? 'B' : ''}${session.noEvict ? 'e' : ''}${session.noTouch ? 'T' : ''}${session.route.readonlyMode ? 'r' : ''}`;
  const fields: ReadonlyArray<readonly [string, string | number]> = [
    ['id', session.id],
    ['addr', formatAddress(remote)],
    ['laddr', formatAddress(local)],
    ['fd', session.id],
    ['name', session.labels.name],
    ['age', Math.floor((node.nowMs - session.connectedAtMs) / 1000)],
    ['idle', Math.floor((node.nowMs - session.lastActiveMs) / 1000)],
    ['flags', flags === '' ? 'N' : flags],
    ['db', session.database],
    ['sub', channel?.size ?? 0],
    ['psub', pattern?.size ?? 0],
    ['ssub', shardChannel?.size ?? 0],
    ['multi', session.transaction?.count ?? -1],
    ['qbuf', session === call.session ? requestBytes(call) : session.reader.bytesCarried],
    ['qbuf-free', session.reader.bytesAllocated - session.reader.bytesCarried],
    ['argv-mem', 0],
    ['multi-mem', 0],
    // Its replies are in buffers that all clients share.
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', 0],
    ['omem', session.connection.bytesQueued],
    ['tot-mem', session.reader.bytesAllocated + session.connection.bytesQueued],
    ['events', 'r'],
    ['cmd', session.lastRequest],
    ['user', userOf(session)],
    ['redir', mode?.redirect ?? -1],
    ['resp', session.version],
    ['lib-name', session.labels.libraryName],
    ['lib-ver', session.labels.libraryVersion],
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(' ');
}

interface Login {
  readonly tenant: string;
  /** Undefined: any of the tenant's namespaces. */
  readonly namespace: string | undefined;
  /** Undefined: the tenant itself. */
  readonly user: string | undefined;
}

/** The conditions of `CLIENT KILL`. A connection must match all that are given. */
export interface ClientFilter {
  id?: number;
  type?: string;
  address?: string;
  localAddress?: string;
  login?: Login;
  /** The minimum age in seconds. */
  ageMin?: number;
  skipsCaller: boolean;
}

/** Valid client types that never occur here. */
const TYPES_ABSENT = ['master', 'replica', 'slave'];

function typeOf({ subscriptions }: Session): string {
  return subscriptions === undefined ? 'normal' : 'pubsub';
}

/** Parses a client type such as `NORMAL`; undefined after an error reply. */
function parseType(call: Call, index: number): string | undefined {
  const type = call.word(index);
  if (type === 'normal' || type === 'pubsub' || TYPES_ABSENT.includes(type)) return type;
  call.fail(`ERR Unknown client type '${call.quoted(index)}'`);
  return undefined;
}

/** A proxy is a single server to its clients, so it hides the connections of cluster members. */
export function clientsOf({ sessions, proxyHook }: NodeParts): Session[] {
  return [...sessions.values()].filter(
    ({ origin }) => proxyHook === undefined || origin.kind === 'client',
  );
}

/** A tenant sees only the clients that have logged in to its own namespace. */
export function isVisible(other: Session, caller: Session): boolean {
  if (isOperator(caller)) return true;
  return (
    other.namespace === caller.namespace && other.authenticated && other.origin.kind === 'client'
  );
}

/** The connections that `CLIENT LIST` selects; undefined after an error reply. */
export function listedClients(call: Call, node: NodeParts): Session[] | undefined {
  if (call.count === 2) return clientsOf(node);
  if (call.count === 4 && call.is(2, 'type')) {
    const type = parseType(call, 3);
    if (type === undefined) return undefined;
    return clientsOf(node).filter((session) => typeOf(session) === type);
  }
  if (call.count === 3 || !call.is(2, 'id')) {
    call.fail(ERRORS.syntax);
    return undefined;
  }
  const listed: Session[] = [];
  for (let i = 3; i < call.count; i++) {
    const id = call.integer(i, 'ERR Invalid client ID');
    if (Number.isNaN(id)) return undefined;
    const session = node.sessions.get(id);
    if (session !== undefined) listed.push(session);
  }
  return listed;
}

/** Parses the arguments of `CLIENT KILL`; undefined after an error reply. */
export function parseClientFilter(call: Call, node: NodeParts): ClientFilter | undefined {
  if (call.count === 3) return { address: call.text(2), skipsCaller: false };
  const filter: ClientFilter = { skipsCaller: true };
  for (let i = 2; i < call.count; i += 2) {
    if (i + 1 === call.count || !addCondition(call, node, filter, i)) {
      if (!call.failed) call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return filter;
}

/** Parses the option at `index` and its value; false if they are invalid. */
function addCondition(call: Call, node: NodeParts, filter: ClientFilter, index: number): boolean {
  const at = index + 1;
  switch (call.word(index)) {
    case 'id': {
      const text = 'ERR client-id should be greater than 0';
      filter.id = call.integer(at, text);
      if (filter.id < 1) call.fail(text);
      return filter.id >= 1;
    }
    case 'type': {
      const type = parseType(call, at);
      if (type !== undefined) filter.type = type;
      return type !== undefined;
    }
    case 'addr':
      filter.address = call.text(at);
      return true;
    case 'laddr':
      filter.localAddress = call.text(at);
      return true;
    case 'user': {
      const login = loginNamed(node, call.text(at));
      const isOwn = login?.tenant === call.session.namespace?.tenant.record.name;
      const isKnown = login !== undefined && (isOwn || isOperator(call.session));
      if (isKnown) filter.login = login;
      else call.fail(`ERR No such user '${call.quoted(at)}'`);
      return isKnown;
    }
    case 'maxage': {
      filter.ageMin = call.integer(at, 'ERR maxage is not an integer or out of range');
      if (filter.ageMin < 1) call.fail('ERR maxage should be greater than 0');
      return filter.ageMin >= 1;
    }
    case 'skipme':
      filter.skipsCaller = call.is(at, 'yes');
      return filter.skipsCaller || call.is(at, 'no');
    default:
      return false;
  }
}

/** Resolves a name as `userOf` writes it; undefined if there is no such tenant or user. */
function loginNamed({ cluster, standaloneAuth }: NodeParts, text: string): Login | undefined {
  const { users } = cluster ?? standaloneAuth;
  const [, tenant = '', namespace, user] = /^([^/:]+)(?:\/([^:]+))?(?::(.+))?$/.exec(text) ?? [];
  const isPlace =
    cluster === undefined
      ? text === DEFAULT_TENANT
      : cluster.tenants.find(tenant, namespace ?? DEFAULT_NAMESPACE) !== undefined;
  if (isPlace) {
    const isKnown = user === undefined || users.find(tenant, user) !== undefined;
    return isKnown ? { tenant, namespace, user } : undefined;
  }
  if (users.find(DEFAULT_TENANT, text) === undefined) return undefined;
  return { tenant: DEFAULT_TENANT, namespace: undefined, user: text };
}

function isOf({ namespace, user }: Session, login: Login): boolean {
  return (
    (namespace?.tenant.record.name ?? DEFAULT_TENANT) === login.tenant &&
    (login.namespace === undefined || login.namespace === namespace?.record.name) &&
    // A standalone node may have rules for `default`, which is still the tenant itself.
    (user?.record.name ?? DEFAULT_TENANT) === (login.user ?? DEFAULT_TENANT)
  );
}

export function isMeant(filter: ClientFilter, session: Session, { session: caller, nowMs }: Call) {
  const { remote, local } = session.connection;
  return (
    isVisible(session, caller) &&
    (filter.id === undefined || filter.id === session.id) &&
    (filter.type === undefined || filter.type === typeOf(session)) &&
    (filter.address === undefined || filter.address === formatAddress(remote)) &&
    (filter.login === undefined || isOf(session, filter.login)) &&
    (filter.localAddress === undefined || filter.localAddress === formatAddress(local)) &&
    (filter.ageMin === undefined || nowMs - session.connectedAtMs >= filter.ageMin * 1000) &&
    !(filter.skipsCaller && session === caller)
  );
}
