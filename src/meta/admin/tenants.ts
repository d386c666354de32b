/** Tenants and their namespaces. */
import {
  CachectlError,
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  describeChanges,
  few,
  formerSecretSchema,
  tenantFields,
  type SecretRecord,
  formatDuration,
  formatSize,
  hasFeature,
  METADATA_KEYS,
  namespaceSchema,
  slotOfKey,
  suggest,
  tenantSchema,
  type FormerSecret,
  type Namespace,
  type Revision,
  type Tenant,
  guardrailsSchema,
  type Priority,
} from '../../model/index.ts';
import { type Draft, settled, type Stored } from '../change/index.ts';
import { deleteIfPresent, deleteRecordsOfNamespace, deleteRecordsOfTenant } from './dependents.ts';
import {
  checkRevision,
  conflict,
  exists,
  notFound,
  type Reading,
  type ReadHandlers,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import { readLosses } from './losses.ts';
import { checkNamespaceQuota, checkTenantQuotas } from './lower-quotas.ts';
import { describeRotation, expiring, overlapOf, recordSecrets } from './rotations.ts';
import {
  defaultReplicas,
  lowerReplicas,
  raiseReplicas,
  replicasOf,
  withdrawReplicas,
} from './replica-count.ts';
import type { CheckedInput } from './schemas.ts';
import { putTenantRollout, refuseWhileRolling } from './tenant-rollouts.ts';
import { usageOf } from './usage.ts';
import type { NamespaceView, TenantView } from './views.ts';

export const tenantReads = {
  'tenant.list': (context, { after = '', limit }) => {
    const { draft, revision } = context;
    const start = METADATA_KEYS.tenant(after);
    const found = draft
      .readAll(METADATA_KEYS.tenants, tenantSchema)
      .filter(({ value }) => METADATA_KEYS.tenant(value.name) > start);
    const tenants = found
      .slice(0, limit)
      .map((one) => tenantView(context, one.value, one.revision));
    return { tenants, isMore: found.length > limit, revision };
  },
  'tenant.show': (context, { name }) => {
    const { value, revision } = readTenant(context.draft, name);
    return {
      tenant: tenantView(context, value, revision),
      namespaces: readNamespaces(context.draft, name),
      usage: usageOf(context, name),
      replicas: replicasOf(context.draft),
      losses: readLosses(context).filter(({ tenant }) => tenant === name),
    };
  },
  'namespace.list': ({ draft, revision }, { tenant }) => {
    readTenant(draft, tenant);
    return { namespaces: readNamespaces(draft, tenant), revision };
  },
  'namespace.show': ({ draft }, { tenant, name }) => {
    const { value, revision } = readNamespace(draft, tenant, name);
    return { namespace: { ...value, revision } };
  },
} satisfies Partial<ReadHandlers>;

export const tenantWrites = {
  'tenant.create': (context, { priority, oneShard = false, ...input }) => {
    const { draft, nowMs } = context;
    const key = METADATA_KEYS.tenant(input.name);
    if (draft.get(key) !== undefined) throw exists(`tenant '${input.name}'`);
    if (draft.get(METADATA_KEYS.user(DEFAULT_TENANT, input.name)) !== undefined) {
      const text = `there is a user '${input.name}' of the tenant '${DEFAULT_TENANT}'`;
      throw new CachectlError(
        'ERR_CACHECTL_VALUE',
        `${text}: AUTH ${input.name} would be ambiguous`,
      );
    }
    refuseCpuLimitsBeforeUpgrade(context, input);
    if (oneShard) refuseWithOlderNodes(context);
    const replicas = input.replicas ?? defaultReplicas(draft);
    raiseReplicas(context, replicas);
    const { secret, hash } = context.secret();
    const number = context.draft.takeNumber('tenant');
    const tenant: Tenant = { ...input, replicas, number, secretHash: hash, createdAtMs: nowMs };
    draft.put(key, tenant);
    const home = oneShard ? { slot: homeOf(input.name, DEFAULT_NAMESPACE) } : {};
    putNamespace(context, { tenant: input.name, name: DEFAULT_NAMESPACE, ...home });
    putPriority(draft, input.name, priority);
    if (oneShard) warnOfOneShard(context, `tenant ${input.name}`);
    const fields = tenantFields(tenant, priorityOf(draft, input.name));
    const text = describeChanges(undefined, { ...fields, ...(oneShard && { 'one-shard': true }) });
    recordTenantEvent(context, 'tenant.create', input.name, text);
    warnOfCapacity(context, input.maxMemoryBytes);
    warnOfScriptTimeouts(context, tenant);
    return (revision) => ({ tenant: tenantView(context, tenant, revision), secret });
  },
  'tenant.update': (
    context,
    { ifRevision, name, priority, inWaves, gates, bakeMs, ...changes },
  ) => {
    const { draft } = context;
    const found = readGuarded(draft, name, ifRevision);
    refuseWhileRolling(draft, name);
    const { value: before } = found;
    const fieldsBefore = tenantFields(before, priorityOf(draft, name));
    const given = Object.entries(changes).filter(([, value]) => value !== undefined);
    const merged = { ...before, ...Object.fromEntries(given) };
    const kept = Object.entries(merged).filter(([, value]) => value !== null);
    const tenant = tenantSchema.parse(Object.fromEntries(kept));
    checkTenantQuotas(context, before, tenant);
    refuseCpuLimitsBeforeUpgrade(context, tenant);
    if (changes.replicas !== undefined) raiseReplicas(context, tenant.replicas);
    if (changes.maxMemoryBytes !== undefined) refuseBelowNamespaces(draft, tenant);
    const isOtherPriority = putPriority(draft, name, priority);
    const isSame = JSON.stringify(tenant) === JSON.stringify(tenantSchema.parse(before));
    // A priority is not part of the tenant's record, so it is never rolled out in waves.
    const isRolledOut = inWaves === true && !isSame;
    if (isRolledOut) putTenantRollout(context, before, tenant, { gates, bakeMs });
    else if (!isSame || isOtherPriority) draft.put(METADATA_KEYS.tenant(name), tenant);
    if (changes.replicas !== undefined) lowerReplicas(context, changes.replicas);
    if (isSame && !isOtherPriority) {
      return (revision) => ({
        tenant: tenantView(context, before, settled(found, revision).revision),
      });
    }
    const text = describeChanges(fieldsBefore, tenantFields(tenant, priorityOf(draft, name)));
    recordTenantEvent(context, 'tenant.update', name, text);
    warnOfCapacity(context, changes.maxMemoryBytes);
    warnOfScriptTimeouts(context, tenant);
    const shown = isRolledOut ? before : tenant;
    return (revision) => ({ tenant: tenantView(context, shown, revision) });
  },
  'tenant.delete': (context, { name, ifRevision }) => {
    const { draft } = context;
    if (name === DEFAULT_TENANT) throw alwaysThere(`tenant '${name}'`);
    const { value: tenant } = readGuarded(draft, name, ifRevision);
    draft.delete(METADATA_KEYS.tenant(name));
    withdrawReplicas(context, tenant);
    deleteRecordsOfTenant(draft, name);
    recordTenantEvent(context, 'tenant.delete', name, '');
    return () => ({ name });
  },
  'tenant.rotate-secret': (context, input) => {
    const { secret, hash } = context.secret();
    const tenant = replaceSecret(context, 'tenant.rotate-secret', { ...input, hash });
    return (revision) => ({ tenant: tenantView(context, tenant, revision), secret });
  },
  'tenant.set-secret': (context, input) => {
    const tenant = replaceSecret(context, 'tenant.set-secret', input);
    return (revision) => ({ tenant: tenantView(context, tenant, revision) });
  },
  'tenant.end-overlap': (context, input) => {
    const tenant = replaceSecret(context, 'tenant.end-overlap', input);
    return (revision) => ({ tenant: tenantView(context, tenant, revision) });
  },
  'namespace.create': (context, { tenant, name, maxMemoryBytes, oneShard = false }) => {
    const { draft } = context;
    const { value: owner } = readTenant(draft, tenant);
    if (draft.get(METADATA_KEYS.namespace(tenant, name)) !== undefined) {
      throw exists(`namespace '${tenant}/${name}'`);
    }
    refuseAbove(owner, name, maxMemoryBytes);
    const limit = maxMemoryBytes === undefined ? {} : { maxMemoryBytes };
    if (oneShard) refuseWithOlderNodes(context);
    const home = oneShard ? { slot: homeOf(tenant, name) } : {};
    const namespace = putNamespace(context, { tenant, name, ...limit, ...home });
    const subject = `namespace ${tenant}/${name}`;
    if (oneShard) warnOfOneShard(context, subject);
    const text = describeChanges(undefined, namespaceFields(namespace));
    context.draft.event({ operation: 'namespace.create', subject, message: text });
    return (revision) => ({ namespace: { ...namespace, revision } });
  },
  'namespace.update': (context, { tenant, name, maxMemoryBytes: given, ifRevision }) => {
    const { draft } = context;
    const found = readNamespace(draft, tenant, name);
    const subject = `namespace ${tenant}/${name}`;
    checkRevision(subject, found, ifRevision);
    const { maxMemoryBytes: beforeBytes, ...rest } = found.value;
    const maxMemoryBytes = given ?? undefined;
    if (maxMemoryBytes === beforeBytes) {
      return (at) => ({ namespace: { ...found.value, revision: settled(found, at).revision } });
    }
    // Nodes count its keys directly in the tenant's account.
    if (tenant === DEFAULT_TENANT && name === DEFAULT_NAMESPACE) {
      const hint = `Set the tenant's quota: cachectl tenant update ${tenant} --max-memory SIZE`;
      throw new CachectlError('ERR_CACHECTL_VALUE', `${subject} cannot have a quota`, { hint });
    }
    const { value: owner } = readTenant(draft, tenant);
    refuseAbove(owner, name, maxMemoryBytes);
    checkNamespaceQuota(context, owner, found.value, maxMemoryBytes);
    const namespace: Namespace = maxMemoryBytes === undefined ? rest : { ...rest, maxMemoryBytes };
    draft.put(METADATA_KEYS.namespace(tenant, name), namespace);
    const message = describeChanges(namespaceFields(found.value), namespaceFields(namespace));
    draft.event({ operation: 'namespace.update', subject, message });
    return (revision) => ({ namespace: { ...namespace, revision } });
  },
  'namespace.delete': (context, { tenant, name, ifRevision }) => {
    const { draft } = context;
    const found = readNamespace(draft, tenant, name);
    if (name === DEFAULT_NAMESPACE) throw alwaysThere(`namespace '${tenant}/${name}'`);
    const subject = `namespace ${tenant}/${name}`;
    checkRevision(subject, found, ifRevision);
    draft.delete(METADATA_KEYS.namespace(tenant, name));
    deleteRecordsOfNamespace(draft, tenant, name);
    context.draft.event({ operation: 'namespace.delete', subject, message: '' });
    return () => ({ tenant, name });
  },
} satisfies Partial<WriteHandlers>;

function refuseCpuLimitsBeforeUpgrade(
  { fleet }: Reading,
  limits: Pick<Tenant, 'maxCpu' | 'scriptTimeoutMs' | 'scriptHardTimeoutMs'>,
): void {
  const { featureVersion } = fleet.state;
  const isUsed =
    (limits.maxCpu ?? limits.scriptTimeoutMs ?? limits.scriptHardTimeoutMs) !== undefined;
  if (!isUsed || hasFeature(featureVersion, 'cpuQuotas')) return;
  throw conflict(
    `a tenant cannot have a CPU quota or script timeouts at feature version ${featureVersion}: older releases could not read it`,
    'Upgrade all meta peers, nodes and proxies, then run: cachectl upgrade finalize',
  );
}

/** Without a hash, the current secret stays, and only the previous one expires. */
function replaceSecret(
  context: Writing,
  operation: string,
  input: CheckedInput<'tenant.end-overlap'> & { readonly hash?: string },
): Tenant {
  const { draft, nowMs } = context;
  const { name, hash, overlapMs, ifRevision } = input;
  const { value: before } = readGuarded(draft, name, ifRevision);
  const tenant: Tenant = hash === undefined ? before : { ...before, secretHash: hash };
  draft.put(METADATA_KEYS.tenant(name), tenant);
  const replaced = hash === undefined ? formerSecretsOf(draft, name) : secretsOf(before);
  const former = expiring(replaced, overlapMs, nowMs);
  // A separate record, so that older releases just ignore the overlap.
  const formerKey = METADATA_KEYS.formerSecret(name);
  if (former.length === 0) deleteIfPresent(draft, formerKey);
  else draft.put(formerKey, { tenant: name, ...former[0] } satisfies FormerSecret);
  const change = { before: secretsOf(before), after: [...secretsOf(tenant), ...former] };
  recordSecrets(context, { tenant: name }, change, input.disconnect);
  recordTenantEvent(context, operation, name, describeRotation(input));
  return tenant;
}

const secretsOf = ({ secretHash }: Tenant): SecretRecord[] =>
  secretHash === undefined ? [] : [{ hash: secretHash }];

function formerSecretsOf(draft: Draft, tenant: string): SecretRecord[] {
  const found = draft.read(METADATA_KEYS.formerSecret(tenant), formerSecretSchema);
  return found === undefined ? [] : [found.value];
}

function tenantView(
  { draft, nowMs }: Reading,
  { secretHash, ...shown }: Tenant,
  revision: Revision,
): TenantView {
  const priority = priorityOf(draft, shown.name);
  const own = draft.read(METADATA_KEYS.namespace(shown.name, DEFAULT_NAMESPACE), namespaceSchema);
  const layout = own?.value.slot === undefined ? {} : { oneShard: true };
  const overlap = overlapOf(formerSecretsOf(draft, shown.name), nowMs);
  return {
    ...shown,
    hasSecret: secretHash !== undefined,
    ...overlap,
    priority,
    ...layout,
    revision,
  };
}

export function readTenant(draft: Draft, name: string): Stored<Tenant> {
  const found = draft.read(METADATA_KEYS.tenant(name), tenantSchema);
  if (found !== undefined) return found;
  const names = draft.list(METADATA_KEYS.tenants).map(({ key }) => key.split('/')[1]);
  throw notFound(`tenant '${name}'`, meant(name, names) ?? 'See: cachectl tenant list');
}

function readGuarded(draft: Draft, name: string, ifRevision: Revision | undefined): Stored<Tenant> {
  const found = readTenant(draft, name);
  checkRevision(`tenant '${name}'`, found, ifRevision);
  return found;
}

export function readNamespace(draft: Draft, tenant: string, name: string): Stored<Namespace> {
  readTenant(draft, tenant);
  const found = draft.read(METADATA_KEYS.namespace(tenant, name), namespaceSchema);
  if (found !== undefined) return found;
  const names = readNamespaces(draft, tenant).map((namespace) => namespace.name);
  const hint = meant(name, names) ?? `See: cachectl namespace list ${tenant}`;
  throw notFound(`namespace '${tenant}/${name}'`, hint);
}

function readNamespaces(draft: Draft, tenant: string): NamespaceView[] {
  const found = draft.readAll(METADATA_KEYS.namespacesOf(tenant), namespaceSchema);
  return found.map(({ value, revision }) => ({ ...value, revision }));
}

function meant(name: string, names: readonly string[]): string | undefined {
  const near = suggest(name, names);
  return near === undefined ? undefined : `Did you mean '${near}'?`;
}

function putNamespace(
  context: Writing,
  fields: Pick<Namespace, 'tenant' | 'name' | 'maxMemoryBytes' | 'slot'>,
): Namespace {
  const number = context.draft.takeNumber('namespace');
  const namespace: Namespace = { ...fields, number, createdAtMs: context.nowMs };
  context.draft.put(METADATA_KEYS.namespace(fields.tenant, fields.name), namespace);
  return namespace;
}

/** The slot of a single-slot namespace: a hash of its name, which spreads them over the shards. */
function homeOf(tenant: string, name: string): number {
  const bytes = Buffer.from(`${tenant}/${name}`);
  return slotOfKey(bytes, 0, bytes.length);
}

function warnOfScriptTimeouts({ warnings }: Writing, tenant: Tenant): void {
  const { name, scriptTimeoutMs: softMs, scriptHardTimeoutMs: hardMs } = tenant;
  if (softMs === undefined || hardMs === undefined || softMs <= hardMs) return;
  warnings.push(
    `script-hard-timeout (${formatDuration(hardMs)}) has no effect below script-timeout: all scripts of tenant ${name} may run for ${formatDuration(softMs)}`,
  );
}

function warnOfOneShard({ warnings }: Writing, subject: string): void {
  warnings.push(`one-shard cannot be changed later: ${subject} will always be in one shard`);
}

/** A node of an earlier release would store such a namespace's keys in the wrong slots. */
function refuseWithOlderNodes({ fleet, host }: Writing): void {
  const older = fleet.leaseholders
    .map(({ record }) => record)
    .filter(({ id }) => host.accountOf(id)?.details?.takesOneShard !== true);
  if (older.length === 0) return;
  const names = few(older.map(({ name }) => name));
  const text = `not all nodes are known to support one-shard namespaces: ${names}`;
  const isAwaitingReports = older.every(({ id }) => host.accountOf(id)?.details === undefined);
  const hint = isAwaitingReports
    ? 'They have not reported their release yet. Try again, and upgrade them if this lasts.'
    : 'Upgrade them first.';
  throw new CachectlError('ERR_CACHECTL_CONFLICT', text, { hint, details: { isAwaitingReports } });
}

function alwaysThere(what: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_VALUE', `${what} is built in and cannot be deleted`);
}

function recordTenantEvent(context: Writing, operation: string, name: string, text: string): void {
  context.draft.event({ operation, subject: `tenant ${name}`, message: text });
}

const namespaceFields = ({ maxMemoryBytes, slot }: Namespace) => ({
  'max-memory': maxMemoryBytes === undefined ? undefined : formatSize(maxMemoryBytes),
  'one-shard': slot === undefined ? undefined : true,
});

function refuseBelowNamespaces(draft: Draft, tenant: Tenant): void {
  for (const { name, maxMemoryBytes } of readNamespaces(draft, tenant.name)) {
    refuseAbove(tenant, name, maxMemoryBytes);
  }
}

/** A namespace's memory limit must not exceed its tenant's. */
function refuseAbove(tenant: Tenant, name: string, maxMemoryBytes: number | undefined): void {
  if (maxMemoryBytes === undefined || tenant.maxMemoryBytes === undefined) return;
  if (maxMemoryBytes <= tenant.maxMemoryBytes) return;
  const own = formatSize(maxMemoryBytes);
  const text = `namespace '${tenant.name}/${name}' would have ${own}, more than its tenant's ${formatSize(tenant.maxMemoryBytes)}`;
  throw new CachectlError('ERR_CACHECTL_VALUE', text);
}

/** Warns of a memory limit above the cluster's capacity. */
function warnOfCapacity(
  { fleet, draft, warnings }: Writing,
  maxMemoryBytes: number | null | undefined,
): void {
  const nodes = fleet.leaseholders.map(
    ({ record, heartbeat }) => (heartbeat ?? record).memoryBytes,
  );
  const capacityBytes = nodes.reduce((sum, bytes) => sum + bytes, 0) / (1 + replicasOf(draft));
  if (typeof maxMemoryBytes !== 'number' || capacityBytes === 0) return;
  if (maxMemoryBytes <= capacityBytes) return;
  const most = formatSize(Math.floor(capacityBytes / 1024 ** 2) * 1024 ** 2);
  warnings.push(
    `${formatSize(maxMemoryBytes)} exceeds the cluster's capacity of ${most}, after replication`,
  );
}

/** A tenant's priority. It is stored with its guardrails, which older releases ignore too. */
function priorityOf(draft: Draft, tenant: string): Priority {
  const found = draft.read(METADATA_KEYS.guardrail(tenant), guardrailsSchema);
  return found?.value.priority ?? 'normal';
}

/** @returns whether the priority changed */
function putPriority(draft: Draft, tenant: string, priority: Priority | undefined): boolean {
  if (priority === undefined || priority === priorityOf(draft, tenant)) return false;
  const key = METADATA_KEYS.guardrail(tenant);
  const { rules = {} } = draft.read(key, guardrailsSchema)?.value ?? {};
  draft.put(key, { tenant, rules, priority });
  return true;
}
