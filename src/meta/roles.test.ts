import { describe, expect, it } from 'vitest';
import { CachectlError, ROLES, type AdminToken } from '../model/index.ts';
import { OPERATIONS } from './admin/index.ts';
import { NODE_METHODS } from './controller/index.ts';
import { asHolder } from './roles.ts';

const NOW_MS = 1_000_000;

const tokenOf = (more: Partial<AdminToken>): AdminToken => ({
  id: 'tok_00000001',
  name: 'alice',
  role: 'admin',
  digest: '0'.repeat(64),
  createdAtMs: 1,
  ...more,
});

const codeOf = (holder: AdminToken, method: string, body: unknown = {}): string | undefined => {
  const asked = asHolder(holder, method, body, NOW_MS);
  return asked instanceof CachectlError ? asked.code : undefined;
};

describe('roles', () => {
  it('are strictly ordered, and viewers cannot write', () => {
    for (const { name, isWrite } of OPERATIONS) {
      const [viewer, operator, admin] = ROLES.map((role) => codeOf(tokenOf({ role }), name));
      expect(admin, name).toBeUndefined();
      if (isWrite) expect(viewer, name).toBe('ERR_CACHECTL_FORBIDDEN');
      if (viewer === undefined) expect(operator, name).toBeUndefined();
    }
  });

  it('expose secrets and their hashes only to admins', () => {
    const secretive = OPERATIONS.filter(
      ({ name, needsSecret }) => needsSecret || /secret|snapshot/.test(name),
    );
    expect(secretive.length).toBeGreaterThan(4);
    for (const { name } of secretive) {
      expect(codeOf(tokenOf({ role: 'operator' }), name), name).toBe('ERR_CACHECTL_FORBIDDEN');
    }
  });

  it('allow a join token only node methods and shard failover', () => {
    const token = tokenOf({ role: 'join' });
    const body = { id: 'n1' };
    for (const method of NODE_METHODS) expect(asHolder(token, method, body, NOW_MS)).toBe(body);
    const allowed = OPERATIONS.filter(({ name }) => codeOf(token, name) === undefined);
    expect(allowed.map(({ name }) => name)).toEqual(['shard.failover']);
  });

  it('deny node methods even to an admin token', () => {
    for (const method of NODE_METHODS) {
      expect(codeOf(tokenOf({}), method), method).toBe('ERR_CACHECTL_FORBIDDEN');
    }
  });
});

describe('a token', () => {
  it('scoped to a tenant grants access only to that tenant', () => {
    const token = tokenOf({ tenant: 'shop' });
    for (const { name } of OPERATIONS) {
      expect(codeOf(token, name), name).toBe('ERR_CACHECTL_FORBIDDEN');
      expect(codeOf(token, name, { name: 'cart', tenant: 'cart' }), name).toBe(
        'ERR_CACHECTL_FORBIDDEN',
      );
    }
    expect(codeOf(token, 'tenant.rotate-secret', { name: 'shop' })).toBeUndefined();
    expect(codeOf(token, 'tenant.update', { name: 'shop' })).toBe('ERR_CACHECTL_FORBIDDEN');
    expect(codeOf(token, 'user.create', { name: 'cart', tenant: 'shop' })).toBeUndefined();
    expect(codeOf(token, 'user.create', { name: 'shop', tenant: 'cart' })).toBeDefined();
  });

  it("expires, and overrides the caller's actor in the audit log", () => {
    expect(codeOf(tokenOf({ endsAtMs: NOW_MS }), 'tenant.list')).toBe('ERR_CACHECTL_AUTH');
    const body = { name: 'shop', actor: 'root' };
    expect(asHolder(tokenOf({}), 'tenant.update', body, NOW_MS)).toEqual({
      name: 'shop',
      actor: 'alice (tok_00000001)',
    });
  });
});
