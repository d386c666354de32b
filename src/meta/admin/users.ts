/** Tenants' users and their ACL rules. */
import {
  CachectlError,
  canConnect,
  checkCommandRule,
  CONNECT_RULES,
  DEFAULT_TENANT,
  METADATA_KEYS,
  parseRules,
  RuleError,
  rulesText,
  secretHistorySchema,
  suggest,
  tenantSchema,
  userSchema,
  USER_SECRETS_MAX,
  USERS_MAX,
  withCurrentRules,
  type AccessRules,
  type Revision,
  type SecretRecord,
  type User,
} from '../../model/index.ts';
import type { Draft, Stored } from '../change/index.ts';
import { deleteIfPresent } from './dependents.ts';
import {
  checkRevision,
  exists,
  notFound,
  type ReadHandlers,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import { describeRotation, expiring, overlapOf, recordSecrets } from './rotations.ts';
import type { CheckedInput } from './schemas.ts';
import { readTenant } from './tenants.ts';
import type { UserView } from './user-operations.ts';

const DIGEST_PREFIX = 'sha256$';

export const userReads = {
  'user.list': ({ draft, revision, nowMs }, { tenant }) => {
    if (tenant !== undefined) readTenant(draft, tenant);
    const prefix = tenant === undefined ? METADATA_KEYS.users : METADATA_KEYS.usersOf(tenant);
    const users = draft.readAll(prefix, userSchema);
    return { users: users.map((one) => userView(one.value, one.revision, nowMs)), revision };
  },
  'user.show': ({ draft, nowMs }, { tenant, name }) => {
    const { value, revision } = readUser(draft, tenant, name);
    return { user: userView(value, revision, nowMs) };
  },
  'secret.list': ({ draft, revision }) => {
    const ofTenants = draft
      .readAll(METADATA_KEYS.tenants, tenantSchema)
      .flatMap(({ value: { name, secretHash: hash } }) =>
        hash === undefined ? [] : [{ tenant: name, user: null, hash }],
      );
    const ofUsers = draft
      .readAll(METADATA_KEYS.users, userSchema)
      .flatMap(({ value: { tenant, name, secrets } }) =>
        secrets
          .filter(({ endsAtMs }) => endsAtMs === undefined)
          .map(({ hash }) => ({ tenant, user: name, hash })),
      );
    const retired = draft
      .readAll(METADATA_KEYS.secretHistories, secretHistorySchema)
      .flatMap(({ value: { tenant, user = null, retired: own } }) =>
        own.map((secret) => ({ tenant, user, ...secret })),
      );
    const secrets = [...ofTenants, ...ofUsers];
    return { secrets, ...(retired.length === 0 ? {} : { retired }), revision };
  },
} satisfies Partial<ReadHandlers>;

export const userWrites = {
  'user.create': (context, { tenant, name, rules: text, isExact }) => {
    const { draft, nowMs } = context;
    readTenant(draft, tenant);
    const key = METADATA_KEYS.user(tenant, name);
    if (draft.get(key) !== undefined) throw exists(`user '${tenant}:${name}'`);
    if (tenant === DEFAULT_TENANT && draft.get(METADATA_KEYS.tenant(name)) !== undefined) {
      const message = `there is a tenant '${name}': AUTH ${name} would be ambiguous`;
      throw new CachectlError('ERR_CACHECTL_VALUE', message);
    }
    if (draft.list(METADATA_KEYS.users).length >= USERS_MAX) {
      throw new CachectlError(
        'ERR_CACHECTL_VALUE',
        `there are ${USERS_MAX} users, the most allowed`,
      );
    }
    const rules = readRules(isExact ? text : `${CONNECT_RULES} ${text}`);
    const { secret, hash } = context.secret();
    const isMade = !rules.isOpen && rules.digests.length === 0;
    const user: User = {
      tenant,
      name,
      rules: rulesText(rules),
      isOn: rules.isOn ?? true,
      ...(rules.isOpen ? { isOpen: true } : {}),
      secrets: isMade ? [{ hash }] : secretsOf(rules),
      createdAtMs: nowMs,
    };
    draft.put(key, user);
    note(context, 'user.create', user, accessOf(user));
    return (revision) => ({
      user: userView(user, revision, context.nowMs),
      secret: isMade ? secret : null,
    });
  },
  'user.update': (context, { tenant, name, rules: text, ifRevision }) => {
    const { value: before } = readGuarded(context.draft, tenant, name, ifRevision);
    const existing = before.secrets.flatMap((secret) => digestIn(secret) ?? []);
    const rules = readRules(canConnect(before.rules) ? `${CONNECT_RULES} ${text}` : text, existing);
    const { isOpen: _isOpen, ...closed } = before;
    const user: User = {
      ...closed,
      rules: rulesText(rules),
      isOn: rules.isOn ?? before.isOn,
      ...loginAfter(rules, before),
    };
    context.draft.put(METADATA_KEYS.user(tenant, name), user);
    recordSecrets(context, { tenant, user: name }, { before: before.secrets, after: user.secrets });
    note(context, 'user.update', user, accessOf(user));
    return (revision) => ({ user: userView(user, revision, context.nowMs) });
  },
  'user.rotate-secret': (context, input) => {
    const { secret, hash } = context.secret();
    const user = replaceSecret(context, 'user.rotate-secret', { ...input, hash });
    return (revision) => ({ user: userView(user, revision, context.nowMs), secret });
  },
  'user.set-secret': (context, input) => {
    const user = replaceSecret(context, 'user.set-secret', input);
    return (revision) => ({ user: userView(user, revision, context.nowMs) });
  },
  'user.end-overlap': (context, input) => {
    const user = replaceSecret(context, 'user.end-overlap', input);
    return (revision) => ({ user: userView(user, revision, context.nowMs) });
  },
  'user.delete': (context, { tenant, name, ifRevision }) => {
    const { value: user } = readGuarded(context.draft, tenant, name, ifRevision);
    context.draft.delete(METADATA_KEYS.user(tenant, name));
    deleteIfPresent(context.draft, METADATA_KEYS.secretHistory(tenant, name));
    note(context, 'user.delete', user, '');
    return () => ({ tenant, name });
  },
} satisfies Partial<WriteHandlers>;

/** Without a hash, the current secrets stay, and only the previous ones expire. */
function replaceSecret(
  context: Writing,
  operation: string,
  input: CheckedInput<'user.end-overlap'> & { readonly hash?: string },
): User {
  const { tenant, name, hash, overlapMs, ifRevision } = input;
  const { value: before } = readGuarded(context.draft, tenant, name, ifRevision);
  const kept = before.secrets.filter((one) => hash === undefined && one.endsAtMs === undefined);
  const replaced = before.secrets.filter((one) => !kept.includes(one));
  const secrets = [
    ...(hash === undefined ? kept : [{ hash }]),
    ...expiring(replaced, overlapMs, context.nowMs),
  ].slice(0, USER_SECRETS_MAX);
  const { isOpen: _isOpen, ...closed } = before;
  const user: User = { ...(hash === undefined ? before : closed), secrets };
  context.draft.put(METADATA_KEYS.user(tenant, name), user);
  const change = { before: before.secrets, after: secrets };
  recordSecrets(context, { tenant, user: name }, change, input.disconnect);
  note(context, operation, user, describeRotation(input));
  return user;
}

/** @throws {CachectlError} that names the rule */
function readRules(text: string, existing: readonly string[] = []): AccessRules {
  try {
    const rules = parseRules(text, existing, checkCommandRule);
    if (rules.digests.length > USER_SECRETS_MAX) {
      throw new RuleError(`a user can have at most ${USER_SECRETS_MAX} secrets`);
    }
    // The stored form is a little longer, and a record that is too long could not be read back.
    if (!userSchema.shape.rules.safeParse(rulesText(rules)).success) {
      throw new RuleError('the rules are too long');
    }
    return rules;
  } catch (error) {
    if (!(error instanceof RuleError)) throw error;
    const hint = 'Rules use Redis ACL syntax, such as: +@read ~sess:* -keys';
    throw new CachectlError('ERR_CACHECTL_VALUE', error.message, { hint });
  }
}

/**
 * Secrets in the rules replace the existing ones. Otherwise those that no rule removes are kept.
 */
function loginAfter(rules: AccessRules, before: User): Pick<User, 'isOpen' | 'secrets'> {
  if (rules.isOpen) return { isOpen: true, secrets: [] };
  if (rules.resetsSecrets || rules.digests.length > 0) return { secrets: secretsOf(rules) };
  const secrets = before.secrets.filter((secret) => {
    const digest = digestIn(secret);
    return digest === undefined || rules.keptDigests.includes(digest);
  });
  return before.isOpen === true ? { isOpen: true, secrets } : { secrets };
}

const secretsOf = ({ digests }: AccessRules): SecretRecord[] =>
  digests.map((digest) => ({ hash: `${DIGEST_PREFIX}${digest}` }));

/** Undefined for a generated secret. */
const digestIn = ({ hash }: SecretRecord): string | undefined =>
  hash.startsWith(DIGEST_PREFIX) ? hash.slice(DIGEST_PREFIX.length) : undefined;

function userView(user: User, revision: Revision, nowMs: number): UserView {
  const secrets = user.secrets.filter(({ endsAtMs = Infinity }) => endsAtMs > nowMs);
  return {
    ...withCurrentRules(user),
    secrets: secrets.length,
    ...overlapOf(secrets, nowMs),
    revision,
  };
}

function readUser(draft: Draft, tenant: string, name: string): Stored<User> {
  const found = draft.read(METADATA_KEYS.user(tenant, name), userSchema);
  if (found !== undefined) return found;
  readTenant(draft, tenant);
  const names = draft.readAll(METADATA_KEYS.usersOf(tenant), userSchema);
  const near = suggest(
    name,
    names.map(({ value }) => value.name),
  );
  const hint = near === undefined ? `See: cachectl user list ${tenant}` : `Did you mean '${near}'?`;
  throw notFound(`user '${tenant}:${name}'`, hint);
}

function readGuarded(
  draft: Draft,
  tenant: string,
  name: string,
  ifRevision: Revision | undefined,
): Stored<User> {
  const found = readUser(draft, tenant, name);
  checkRevision(`user '${tenant}:${name}'`, found, ifRevision);
  return found;
}

/** As in `ACL LIST`, without the secrets. */
function accessOf({ isOn, isOpen, rules }: User): string {
  return [isOn ? 'on' : 'off', ...(isOpen === true ? ['nopass'] : []), rules].join(' ');
}

function note(context: Writing, operation: string, { tenant, name }: User, message: string): void {
  context.draft.event({ operation, subject: `user ${tenant}:${name}`, message });
}
