/** Tokens and roles on both transports of the admin API, and the import of Redis users. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cachectl, startCachectl, type Started } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';

const directory = mkdtempSync(join(tmpdir(), 'cachectl-roles-'));
const first = 'the-first-token';
let peer: Started;
let meta: string;
let http: string;

beforeAll(async () => {
  const token = join(directory, 'token');
  // With a trailing newline, as an editor saves it.
  writeFileSync(token, `${first}\n`);
  meta = `127.0.0.1:${await freePort()}`;
  const httpPort = await freePort();
  http = `http://127.0.0.1:${httpPort}`;
  peer = startCachectl(
    [
      ...['meta', 'start', '--name', 'm1', '--peers', `m1=${meta}`, '--log-level', 'error'],
      ...['--data-dir', join(directory, 'm1'), '--http', `127.0.0.1:${httpPort}`],
    ],
    { CACHECTL_ADMIN_TOKEN_FILE: token },
  );
  await peer.line(/ serves /);
});

afterAll(async () => {
  await peer[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

async function run(token: string, ...args: readonly string[]) {
  const environment = { CACHECTL_META: meta, CACHECTL_ADMIN_TOKEN: token, CACHECTL_TIMEOUT: '30s' };
  return cachectl(args, environment);
}

it('Redis ACL users are imported with their secrets, all or nothing', async () => {
  const file = join(directory, 'users.acl');
  const digest = 'b'.repeat(64);
  writeFileSync(
    file,
    `user default on nopass ~* &* +@all\r\nuser web on #${digest} ~w:* -@all +@read +json.get\r\n`,
  );
  await run(first, 'tenant', 'create', 'shop');
  const done = await run(first, 'user', 'import', 'shop', file);
  expect(done).toMatchObject({ exit: 0 });
  expect(done.stderr).toMatch(/line 1: user default is skipped.*tenant rotate-secret shop/);
  expect(done.stderr).toMatch(/line 2: user web: unknown command json\.get/);
  expect(done.out).toContain('~w:*');
  // Import the same user again, with different rules.
  writeFileSync(file, `user web on #${digest} ~v:* +@read\n`);
  expect(await run(first, 'user', 'import', 'shop', file)).toMatchObject({ exit: 0 });
  writeFileSync(file, 'user late on >x +get ~*\nuser web ~v:* +@read wonder\n');
  const refused = await run(first, 'user', 'import', 'shop', file);
  expect(refused).toMatchObject({ exit: 2 });
  expect(refused.stderr).toContain("line 2: user web: 'wonder' is not a valid rule");
  const { out } = await run(first, 'user', 'list', 'shop');
  expect(out).toMatch(/web +yes +1 .*~v:\*/);
  expect(out).not.toContain('late');
});

const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });

describe('a token', () => {
  it('grants the permissions of its role, and is named in the audit log', async () => {
    const made = await run(first, 'token', 'create', 'alice', '--role', 'operator');
    expect(made).toMatchObject({ exit: 0 });
    const token = made.out.trim();
    expect(await run(token, 'slo')).toMatchObject({ exit: 0 });
    const refused = await run(token, 'tenant', 'create', 'shop');
    expect(refused.stderr).toMatch(
      /the token of alice \(tok_[0-9a-f]{8}\) has the role operator, and tenant\.create needs admin/,
    );
    expect(await run(token, 'tenant', 'update', 'default', '--max-qps', '5000')).toMatchObject({
      exit: 0,
    });
    const events = await run(first, 'event', 'list', '-o', 'json');
    expect(events.out).toMatch(/"who": "alice \(tok_[0-9a-f]{8}\)"/);
    expect(events.out).not.toContain(token);

    expect((await fetch(`${http}/v1/tenants`, bearer(token))).status).toBe(200);
    const snapshot = await fetch(`${http}/v1/tokens`, bearer(token));
    expect(snapshot.status).toBe(403);
    expect((await fetch(`${http}/v1/tenants`, bearer('wrong'))).status).toBe(401);
    await run(first, 'token', 'delete', 'alice', '--yes');
    expect((await fetch(`${http}/v1/tenants`, bearer(token))).status).toBe(401);
  });

  it('scoped to a tenant works only for that tenant', async () => {
    await run(first, 'tenant', 'create', 'cart');
    const made = await run(first, 'token', 'create', 'ci', '--role', 'admin', '--tenant', 'cart');
    const token = made.out.trim();
    expect(await run(token, 'user', 'create', 'cart', 'bob', '--rules', '+get ~*')).toMatchObject({
      exit: 0,
    });
    expect((await run(token, 'tenant', 'show', 'default')).stderr).toContain(
      "is restricted to the tenant 'cart'",
    );
    expect((await fetch(`${http}/v1/status`, bearer(token))).status).toBe(403);
  });
});
