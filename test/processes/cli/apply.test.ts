/** `cachectl apply` and `cachectl manifest` against a real cluster. The tests run in order. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/until.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { WireClient } from '../../harness/wire-client.ts';

const ADMIN_TOKEN = 'the-admin-token';
const SHOP_SECRET = 'the-secret-of-the-shop';
const REPORTS_SECRET = 'the-secret-of-reports';

const directory = mkdtempSync(join(tmpdir(), 'cachectl-apply-'));
const page = readFileSync(join(import.meta.dirname, '../../../docs/manifests.md'), 'utf8');
const example = /^```yaml\n(.*?)^```$/ms.exec(page)?.[1] ?? '';
const file = join(directory, 'cluster.yaml');
let cluster: ClusterProcesses;

beforeAll(async () => {
  const shape = { nodes: 1, replicas: 0, metaPeers: 1, adminToken: ADMIN_TOKEN };
  cluster = await ClusterProcesses.start(shape);
  // With a BOM and CRLF line endings, as Windows saves it.
  writeFileSync(file, `\uFEFF${example.replaceAll('\n', '\r\n')}`);
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

async function run(args: string[], exit = 0, variables: Record<string, string> = {}) {
  const ended = await cachectl(args, {
    CACHECTL_META: cluster.meta,
    CACHECTL_ADMIN_TOKEN: ADMIN_TOKEN,
    CACHECTL_TIMEOUT: '60s',
    REPORTS_SECRET,
    ...variables,
  });
  expect(ended.exit, ended.output).toBe(exit);
  expect(ended.output).not.toMatch(/the-secret-of|scrypt/);
  return ended;
}

const tenants = async () => (await cluster.ask('tenant.list', {})).tenants.map(({ name }) => name);

test('a missing secret, a missing file and a dry run change nothing', async () => {
  const { stderr } = await run(['apply', '-f', file], 2);
  expect(stderr).toMatch(/cluster\.yaml:\d+: tenants.shop.secret: cannot read .*: no such file/);
  expect((await run(['apply', '-f', `${file}x`], 2)).stderr).toContain('yamlx: no such file');
  mkdirSync(join(directory, 'secrets'));
  writeFileSync(join(directory, 'secrets/shop'), `\uFEFF${SHOP_SECRET}\r\n`);
  const { out } = await run(['apply', '-f', file, '--dry-run', '--exit-code'], 10);
  expect(out).toContain('+ tenant shop\n');
  expect(await tenants()).toEqual(['default']);
});

test('clients log in with the secrets of the manifest, and a second run changes nothing', async () => {
  await run(['apply', '-f', directory]);
  const { port } = cluster.nodes[0];
  await using client = await WireClient.to(port);
  const logIn = async (...login: string[]) =>
    until('the login works', async () => (await client.ask('AUTH', ...login)).includes('+OK'));
  await logIn('shop:reports', REPORTS_SECRET);
  expect(String(await client.ask('SET', 'sess:1', 'a'))).toContain('NOPERM');
  await logIn('shop', SHOP_SECRET);
  expect(String(await client.ask('SET', 'sess:1', 'a'))).toBe('+OK\r\n');
  expect((await run(['apply', '-f', file])).out).toContain('No changes');
  for (const format of ['table', 'yaml']) {
    const printed = join(directory, `printed.${format}`);
    writeFileSync(printed, (await run(['manifest', '-o', format])).out);
    await run(['apply', '-f', printed, '--prune', '--dry-run', '--exit-code']);
  }
});

test('a viewer detects drift without the secrets', async () => {
  const { secret } = await cluster.ask('token.create', { name: 'ci', role: 'viewer' });
  await cluster.ask('tenant.update', { name: 'shop', maxQps: 7 });
  const check = ['apply', '-f', file, '--dry-run', '--exit-code'];
  const viewer = { CACHECTL_ADMIN_TOKEN: secret };
  expect((await run(check, 1, viewer)).stderr).toContain('--ignore-secrets');
  const { out } = await run([...check, '--ignore-secrets'], 10, { ...viewer, REPORTS_SECRET: '' });
  expect(out).toContain('~ tenant shop\n    max-qps: 7 → 5000\n');
});

test('only --undo-rotation restores a rotated secret, and event export resumes after an event @all', async () => {
  await run(['user', 'rotate-secret', 'shop', 'reports', '--disconnect', '--yes']);
  expect((await run(['apply', '-f', file, '--dry-run'], 7)).out).toContain('max-qps: 7 → 5000');
  await run(['apply', '-f', file, '--dry-run', '--exit-code'], 10);
  const refused = await run(['apply', '-f', file, '--yes', '--undo-rotation', 'shop'], 7);
  expect(refused.stderr).toContain('--undo-rotation shop:reports');
  expect((await cluster.ask('tenant.show', { name: 'shop' })).tenant.maxQps).toBe(7);
  const { newest } = await cluster.ask('event.list', {});
  await run(['apply', '-f', file, '--undo-rotation', 'shop:reports']);
  const { out } = await run(['event', 'export', '--after', `${newest}`]);
  const events = out
    .trimEnd()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
  expect(events).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ operation: 'tenant.update', words: 'max-qps: 7 → 5000' }),
      expect.objectContaining({ operation: 'user.set-secret', subject: 'user shop:reports' }),
    ]),
  );
  expect(out).not.toContain('rotate-secret');
});

test('--prune names the data and needs a confirmation, and an empty file never prunes', async () => {
  writeFileSync(file, '');
  await run(['apply', '-f', file, '--prune', '--yes'], 2);
  writeFileSync(file, 'version: 1\ntenants:\n  blog:\n');
  await until('the key is reported', async () => {
    return (await cluster.ask('tenant.show', { name: 'shop' })).usage.keys === 1;
  });
  const { stderr } = await run(['apply', '-f', file, '--prune'], 7);
  expect(stderr).toMatch(/tenant shop: 1 key \(.*\); namespaces default, jobs; users reports/);
  expect(await tenants()).toEqual(['default', 'shop']);
  const done = await run(['apply', '-f', file, '--prune', '--yes']);
  expect(done.stderr).toContain('random secret, which is not shown: blog');
  expect(await tenants()).toEqual(['blog', 'default']);
});
