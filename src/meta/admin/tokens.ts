/** Admin tokens: generated here, shown once, and stored as a hash. Also revokes machines. */
import {
  adminTokenSchema,
  CachectlError,
  digestOf,
  hasFeature,
  METADATA_KEYS,
  revocationSchema,
  tokenIdOf,
  type Revocation,
  type AdminToken,
} from '../../model/index.ts';
import { conflict, exists, notFound, type ReadHandlers, type WriteHandlers } from './handlers.ts';
import { readTenant } from './tenants.ts';
import type { AdminTokenView } from './token-operations.ts';

export const tokenReads = {
  'token.list': ({ draft, revision }) => ({
    tokens: draft
      .readAll(METADATA_KEYS.adminTokens, adminTokenSchema)
      .map(({ value }) => tokenView(value)),
    revision,
  }),
} satisfies Partial<ReadHandlers>;

export const tokenWrites = {
  'token.create': (context, { name, role, tenant, lifetimeMs }) => {
    const { draft, fleet, nowMs } = context;
    if (role === 'join' && (tenant !== undefined || lifetimeMs !== undefined)) {
      const message =
        'a join token cannot have a tenant or expire: its nodes need it while they run';
      throw new CachectlError('ERR_CACHECTL_VALUE', message);
    }
    if (role === 'join' && !hasFeature(fleet.state.featureVersion, 'joinTokens')) {
      const hint = 'Upgrade all processes, then run: cachectl upgrade finalize';
      throw conflict('join tokens need feature version 2', hint);
    }
    const key = METADATA_KEYS.adminToken(name);
    if (draft.get(key) !== undefined) throw exists(`token '${name}'`);
    if (tenant !== undefined) readTenant(draft, tenant);
    const { secret } = context.secret();
    const digest = digestOf(secret);
    const token: AdminToken = {
      id: tokenIdOf(digest),
      name,
      role,
      ...(tenant === undefined ? {} : { tenant }),
      digest,
      createdAtMs: nowMs,
      ...(lifetimeMs === undefined ? {} : { endsAtMs: nowMs + lifetimeMs }),
    };
    draft.put(key, token);
    const text = `${token.id}, ${role}${tenant === undefined ? '' : ` of tenant ${tenant}`}`;
    draft.event({ operation: 'token.create', subject: `token ${name}`, message: text });
    return () => ({ token: tokenView(token), secret });
  },
  'token.delete': ({ draft }, { name }) => {
    const key = METADATA_KEYS.adminToken(name);
    const found = draft.read(key, adminTokenSchema);
    if (found === undefined) throw notFound(`token '${name}'`, 'See: cachectl token list');
    draft.delete(key);
    const text = found.value.id;
    draft.event({ operation: 'token.delete', subject: `token ${name}`, message: text });
    return () => ({ name });
  },
  'certificate.revoke': ({ draft, fleet, nowMs: atMs }, { name, notBeforeMs, host }) => {
    if (!hasFeature(fleet.state.featureVersion, 'revocations')) {
      const hint = 'Upgrade all processes, then run: cachectl upgrade finalize';
      throw conflict('revoking a certificate needs feature version 4', hint);
    }
    const key = METADATA_KEYS.revocation(name);
    if ((draft.read(key, revocationSchema)?.value.notBeforeMs ?? -1) < notBeforeMs) {
      draft.put(key, { name, notBeforeMs, atMs, host } satisfies Revocation);
      const message = 'its member certificates are no longer accepted';
      draft.event({ operation: 'certificate.revoke', subject: `certificate ${name}`, message });
    }
    return () => ({ name });
  },
} satisfies Partial<WriteHandlers>;

function tokenView({ digest: _digest, ...shown }: AdminToken): AdminTokenView {
  return shown;
}
