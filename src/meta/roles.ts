/**
 * Role-based authorization of tokens. The cluster token, which meta peers have, is unrestricted.
 */
import { CachectlError, type AdminToken } from '../model/index.ts';
import { isRead } from './admin/reads.ts';
import { isObject } from '../base/runtime/json.ts';

/** Operations that need the role `admin`, mostly because they grant access or reveal secrets. */
const OF_ADMINS: ReadonlySet<string> = new Set([
  ...['tenant.create', 'tenant.delete', 'tenant.rotate-secret'],
  ...['user.create', 'user.update', 'user.delete', 'user.rotate-secret'],
  ...['tenant.set-secret', 'user.set-secret', 'secret.list'],
  ...['tenant.end-overlap', 'user.end-overlap'],
  ...['token.create', 'token.list', 'token.delete', 'certificate.revoke'],
  ...['meta.add', 'meta.remove', 'meta.migrate', 'meta.snapshot', 'upgrade.finalize'],
  'cluster.stop',
]);

/** The field that names the tenant, by operation. All other operations are cluster-wide. */
const TENANT_FIELDS: Readonly<Record<string, 'name' | 'tenant'>> = {
  // No `tenant.update`: a tenant must not set its own limits.
  'tenant.show': 'name',
  'tenant.history': 'name',
  'tenant.rotate-secret': 'name',
  'tenant.set-secret': 'name',
  'tenant.end-overlap': 'name',
  'namespace.create': 'tenant',
  'namespace.update': 'tenant',
  'namespace.list': 'tenant',
  'namespace.show': 'tenant',
  'namespace.delete': 'tenant',
  'user.create': 'tenant',
  'user.list': 'tenant',
  'user.show': 'tenant',
  'user.update': 'tenant',
  'user.delete': 'tenant',
  'user.rotate-secret': 'tenant',
  'user.set-secret': 'tenant',
  'user.end-overlap': 'tenant',
  'hotkey.list': 'tenant',
  'slowlog.list': 'tenant',
};

/** How the audit log names the holder. */
export const holderName = ({ name, id }: AdminToken): string => `${name} (${id})`;

/** Authorizes a call. Returns its body, with the actor added to a write, or a `CachectlError`. */
export function asHolder(
  holder: AdminToken,
  method: string,
  body: unknown,
  nowMs: number,
): unknown {
  const fault = faultOf(holder, method, body, nowMs);
  if (fault !== undefined) return fault;
  if (isRead(method) || isOfProcess(method)) return body;
  // Some changes need no body.
  const given = body ?? {};
  return isObject(given) ? { ...given, actor: holderName(holder) } : body;
}

function faultOf(
  holder: AdminToken,
  method: string,
  body: unknown,
  nowMs: number,
): CachectlError | undefined {
  const { role, tenant, endsAtMs = Infinity } = holder;
  const who = `the token of ${holderName(holder)}`;
  if (endsAtMs <= nowMs) {
    return new CachectlError('ERR_CACHECTL_AUTH', `${who} has expired`);
  }
  if (role === 'join') {
    // A node hands its shards over when it shuts down.
    if (isOfProcess(method) || method === 'shard.failover') return undefined;
    return forbidden(`${who} has the role join, which is only for nodes and proxies`);
  }
  // A caller that acts as a node is sent every tenant's credentials.
  if (isOfProcess(method))
    return forbidden(`${who} has the role ${role}, and ${method} needs join`);
  const needed = OF_ADMINS.has(method) ? 'admin' : isRead(method) ? 'viewer' : 'operator';
  if (RANK[role] < RANK[needed]) {
    return forbidden(`${who} has the role ${role}, and ${method} needs ${needed}`);
  }
  if (tenant === undefined) return undefined;
  const field = Object.hasOwn(TENANT_FIELDS, method) ? TENANT_FIELDS[method] : undefined;
  if (field !== undefined && isObject(body) && body[field] === tenant) return undefined;
  const message = `${who} is restricted to the tenant '${tenant}'`;
  return new CachectlError('ERR_CACHECTL_FORBIDDEN', message, { details: { tenant } });
}

const RANK = { viewer: 0, operator: 1, admin: 2 };

const OPERATIONS_ON_NODES: ReadonlySet<string> = new Set([
  ...['node.list', 'node.show', 'node.plan-drain'],
  ...['node.drain', 'node.undrain', 'node.remove'],
]);

const isOfProcess = (method: string): boolean =>
  method.startsWith('node.') && !OPERATIONS_ON_NODES.has(method);

const forbidden = (message: string): CachectlError =>
  new CachectlError('ERR_CACHECTL_FORBIDDEN', message);
