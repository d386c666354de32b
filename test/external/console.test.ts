/** The console in a browser, against a cluster of real processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { buildConsole } from '../../scripts/console.ts';
import { findBrowser, startBrowser } from '../harness/browser.ts';
import { exchange, startCachectl, type Started } from '../harness/cachectl.ts';
import { LEASE_MS } from '../harness/cluster-processes.ts';
import { freeBasePort } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';

const TOKEN = 'sesame';
const OPERATOR = '<img src="x" onerror="alert(1)">';
const executable = findBrowser();

describe.skipIf(executable === undefined)('the console', () => {
  let dev: Started;
  let browser: Browser;
  let page: Page;
  let nodePort: number;
  /** Process IDs by process name. */
  const pids = new Map<string, number>();
  const faults: string[] = [];

  const node = (name: string, state: string, more = /^/) =>
    page.getByRole('link', { name: new RegExp(`^${name} ${state} `) }).filter({ hasText: more });

  const plot = (title: string) => page.getByRole('figure', { name: title, exact: true });

  const send = async (method: string, path: string, body: object): Promise<Response> => {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    return fetch(new URL(path, page.url()), {
      method,
      headers,
      body: JSON.stringify(body),
    });
  };

  beforeAll(async () => {
    await buildConsole();
    const port = (nodePort = await freeBasePort());
    const tokens = { CACHECTL_ADMIN_TOKEN: TOKEN, CACHECTL_META_TOKEN: TOKEN };
    dev = startCachectl(['dev', '--base-port', `${port}`, '--memory', '32mb'], tokens);
    browser = await startBrowser(executable ?? '');
    page = await browser.newPage();
    page.setDefaultTimeout(30_000);
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) faults.push(message.text());
    });
    page.on('pageerror', (error) => faults.push(error.message));
    for (let name = ''; name !== 'n3';) {
      const [, part = '', pid] = await dev.line(/^([mn]\d) .* (\d+)$/);
      pids.set((name = part), Number(pid));
    }
    await page.goto(`http://127.0.0.1:${port + 180}/`);
    const lease = { leaseMs: Number(LEASE_MS) };
    await until('the lease is set', async () => (await send('PUT', 'v1/meta/lease', lease)).ok);
  });

  afterAll(async () => {
    await browser.close();
    await dev[Symbol.asyncDispose]();
  });

  test('asks for the token, and reports a wrong one', async () => {
    const alert = page.getByRole('alert');
    await alert.getByText('This cluster requires a token').waitFor();
    await page.getByLabel('Admin token').fill('guess');
    await page.keyboard.press('Enter');
    await alert.getByText('The token is wrong').waitFor();
    await page.getByLabel('Your name').fill(OPERATOR);
    await page.getByLabel('Admin token').fill(TOKEN);
    await page.keyboard.press('Enter');
    await page.getByText('3 nodes, 64 shards').waitFor();
    await page.reload();
    await node('n1', 'up').waitFor();
  });

  test("shows a node's request latencies", async () => {
    const isShown = node('n1', 'up', /GET p50 [\d.]+ms, p99 .*SET p50 [\d.]+ms, p99 /).waitFor();
    let isWaiting = true;
    void isShown.catch(() => undefined).finally(() => (isWaiting = false));
    // This node owns only some of the keys, and redirects the others.
    const keys = Array.from({ length: 99 }, (_, key) => `SET ${key} v\r\nGET ${key}\r\n`);
    while (isWaiting) {
      await exchange(nodePort, `${keys.join('')}QUIT\r\n`, Infinity);
      await sleep(200);
    }
    await isShown;
  });

  test("shows a key's location and its CLI command, even with special characters", async () => {
    await page.getByRole('link', { name: 'Keys' }).press('Enter');
    await page.getByLabel('Key', { exact: true }).fill(`{1}'s <b>"x"</b>`);
    await page.keyboard.press('Enter');
    const found = page.getByRole('region', { name: 'Key details' });
    await found.getByText(`{1}'s <b>"x"</b> has slot 9842, in shard 38. n`).waitFor();
    await found.getByText(`cachectl why '{1}'\\''s <b>"x"</b>'`).waitFor();
    await found.getByRole('row', { name: /^n\d primary caught up/ }).waitFor();
    await found.getByText('it expired, was deleted, or was never set').waitFor();
  });

  test('shows slow commands, errors and clients, for all nodes or for one', async () => {
    const keys = Array.from({ length: 30 }, (_, key) => `GET <i>${key}</i>\r\n`);
    const slowFrom = (us: number) => `CONFIG SET slowlog-log-slower-than ${us}\r\n`;
    // A row names the slowest key of its command, and an earlier GET may have been preempted.
    const requests = `SLOWLOG RESET\r\n${slowFrom(0)}${keys.join('')}${slowFrom(10_000)}QUIT\r\n`;
    await exchange(nodePort, requests, Infinity);
    await page.getByRole('link', { name: 'Cluster' }).click();
    await node('n1', 'up').click();
    await page.getByRole('link', { name: 'Slow commands' }).press('Enter');
    await page
      .getByRole('row', { name: /ms GET <i>\d+<\/i> default n1$/ })
      .first()
      .waitFor();
    const gets = page.getByRole('row', { name: / GET <i>/ });
    expect(await gets.count()).toBe(1);
    await gets.getByRole('button').click();
    await gets.nth(2).waitFor();
    await page.getByRole('row', { name: /^MOVED \S+ .* n1$/ }).waitFor();
    const clients = (name: string) =>
      page.getByRole('row', { name: new RegExp(`^${name} \\d+ of `) });
    await clients('n1').waitFor();
    expect(await clients('n2').count()).toBe(0);
    await page.getByRole('link', { name: 'Show all nodes' }).press('Enter');
    await clients('n2').waitFor();
  });

  test('creates a tenant by keyboard alone, and shows its secret once', async () => {
    await page.getByRole('link', { name: 'Tenants' }).press('Enter');
    await page.getByRole('button', { name: 'New tenant' }).press('Enter');
    await page.keyboard.type('shop');
    await page.getByLabel('Memory').fill('a lot');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText("Memory is 'a lot', which is not a size").waitFor();
    await page.getByLabel('Memory').fill('900gb');
    await page.keyboard.press('Enter');
    await page.getByText('900gb exceeds the cluster').waitFor();
    const secret = page.getByRole('dialog').locator('code');
    expect(await secret.textContent()).toMatch(/^\S{20,}$/);
    await page.keyboard.press('Escape');
    await secret.waitFor({ state: 'detached' });
    await page.getByRole('row', { name: /^shop 0b of 900gb/ }).waitFor();
    await page.getByRole('link', { name: 'Changes' }).click();
    // The operator's name is shown literally.
    await page
      .getByRole('listitem')
      .filter({ hasText: 'tenant.create' })
      .getByText(OPERATOR)
      .waitFor();
  });

  test('creates a user of a tenant, and changes its rules', async () => {
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('button', { name: 'New user' }).click();
    await page.getByLabel('Name', { exact: true }).fill('reports');
    await page.getByRole('dialog').getByLabel('Tenant').selectOption('shop');
    await page.getByLabel('ACL rules').fill('get ~*');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('get').waitFor();
    await page.getByLabel('ACL rules').fill('+@read ~sess:*');
    await page.keyboard.press('Enter');
    const secret = page.getByRole('dialog').locator('code');
    expect(await secret.textContent()).toMatch(/^\S{20,}$/);
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Edit shop:reports' }).click();
    await page.getByLabel('ACL rules').fill('+get ~cart:*');
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: /^shop:reports .*~cart:\*/ }).waitFor();
  });

  test('creates a token for a person, and deletes it', async () => {
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('button', { name: 'New token' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name', { exact: true }).fill('alice');
    await dialog.getByLabel('Role').selectOption('viewer');
    await dialog.getByLabel('Days until it expires').fill('30');
    await page.keyboard.press('Enter');
    expect(await dialog.locator('code').textContent()).toMatch(/^\S{20,}$/);
    await page.keyboard.press('Escape');
    await page.getByRole('row', { name: /^alice viewer the cluster \d{4}-/ }).waitFor();
    await page.getByRole('button', { name: 'Delete the token alice' }).click();
    await page.getByRole('button', { name: 'Delete alice' }).click();
    await page.getByText('No tokens have been created').waitFor();
  });

  test("plots a tenant's load against its quota, and reports the refusals", async () => {
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('link', { name: 'default', exact: true }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).click();
    const dialog = page.getByRole('dialog');
    expect(await dialog.getByLabel('Replicas').inputValue()).toBe('1');
    await dialog.getByLabel('Operations per second').fill('50');
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'detached' });
    const isShown = (async () => {
      await plot('Operations per second').getByText('Quota 50').waitFor();
      await plot('Refusals per second')
        .getByText(/Operations quota [1-9]/)
        .waitFor();
      await plot('Hit rate')
        .getByText(/Hits [\d.]+%/)
        .waitFor();
      await page.getByRole('link', { name: 'Cluster' }).click();
      await page.getByRole('banner').getByText('but quotas refuse requests').waitFor();
      await page.getByText(/quotas refuse \d+% of the requests of default/).waitFor();
    })();
    let isWaiting = true;
    void isShown.catch(() => undefined).finally(() => (isWaiting = false));
    const keys = Array.from({ length: 99 }, (_, key) => `GET ${key}\r\n`);
    while (isWaiting) {
      await exchange(nodePort, `${keys.join('')}QUIT\r\n`, Infinity);
      await sleep(100);
    }
    await isShown;
  });

  test('zooms all plots by dragging across one, or with buttons', async () => {
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('link', { name: 'default', exact: true }).click();
    const area = plot('Latency').locator('.u-over');
    await area.hover({ position: { x: 40, y: 40 } });
    await page.mouse.down();
    await area.hover({ position: { x: 160, y: 40 } });
    await page.mouse.up();
    await page.getByText(/^Zoomed: /).waitFor();
    await page.getByRole('button', { name: 'Reset' }).click();
    await page.getByText('Drag across a plot').waitFor();
    await page.getByRole('button', { name: 'Zoom in' }).press('Enter');
    await page.getByText(/^Zoomed: /).waitFor();
  });

  test("shows only a tenant's page to its own token, whatever the address", async () => {
    const created = await send('POST', 'v1/tokens', {
      name: 'bob',
      role: 'viewer',
      tenant: 'shop',
    });
    const { secret } = z.object({ secret: z.string() }).parse(await created.json());
    const own = await browser.newPage();
    await own.goto(new URL('#tenants/default', page.url()).href);
    await own.getByLabel('Admin token').fill(secret);
    await own.keyboard.press('Enter');
    await own.getByRole('heading', { name: 'Tenant shop' }).waitFor();
    await own.getByRole('figure', { name: 'Memory' }).getByText('Quota 900gb').waitFor();
    expect(await own.getByRole('link').count()).toBe(0);
    expect(await own.getByRole('button', { name: /^Edit/ }).count()).toBe(0);
    const headers = { authorization: `Bearer ${secret}` };
    const other = await fetch(new URL('v1/tenants/default/history', page.url()), { headers });
    expect(other.status).toBe(403);
    await own.close();
  });

  test("changes a namespace's quota, and the tenant's replica count", async () => {
    expect((await send('POST', 'v1/tenants/shop/namespaces', { name: 'jobs' })).status).toBe(201);
    await page.getByRole('link', { name: 'Tenants' }).click();
    await page.getByRole('link', { name: 'shop', exact: true }).click();
    const dialog = page.getByRole('dialog');
    await page.getByRole('button', { name: 'Change the limit of shop/jobs' }).click();
    await dialog.getByLabel('Memory').fill('8mb');
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: /^shop\/jobs 8mb / }).waitFor();
    await page.getByRole('button', { name: 'Edit', exact: true }).click();
    await dialog.getByLabel('Replicas').fill('0');
    await page.keyboard.press('Enter');
    await dialog.getByText('keep 1 replica as requested by default').waitFor();
    await dialog.getByRole('button', { name: 'Done' }).click();
  });

  test('drains a node after showing the plan', async () => {
    await page.getByRole('link', { name: 'Cluster' }).click();
    await node('n1', 'up').click();
    await page.getByRole('button', { name: 'Drain' }).click();
    const plan = page.getByRole('dialog', { name: 'Drain n1' });
    await plan.getByText(/^\d+ moves of \d+ shards/).waitFor();
    await plan.getByRole('button', { name: 'Drain n1' }).click();
    await node('n1', 'draining', /0 primaries, 0 replicas/).waitFor();
    await page.getByRole('button', { name: 'Stop draining' }).click();
    await node('n1', 'up').waitFor();
  });

  test('shows a killed node, and that others have taken over', async () => {
    process.kill(pids.get('n2') ?? 0, 'SIGKILL');
    await page.getByText('1 node down: n2').waitFor();
    await node('n2', 'down', /0 primaries/).waitFor();
    await node('n3', 'up', /64 primaries/).waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
    await page.locator('.events li').filter({ hasText: 'shard.failover' }).first().waitFor();
  });

  test('plots each node, and marks the failover', async () => {
    await page.getByLabel('Last hour').check();
    await plot('Latency of GET and SET, p99').getByText(/^n3 /).waitFor();
    const marks = page.getByRole('list', { name: 'Marked on the plots' });
    await marks.getByText('shard.failover shard').first().waitFor();
  });

  test('keeps working after a leader change, and after losing its connection', async () => {
    const leader = page.getByText(/^m\d leads$/);
    const before = await leader.textContent();
    const headers = { authorization: `Bearer ${TOKEN}` };
    const transfer = new URL('v1/meta/transfer-leader', page.url());
    expect((await fetch(transfer, { method: 'POST', headers })).status).toBe(200);
    await leader.filter({ hasNotText: before ?? '' }).waitFor();
    await page.context().setOffline(true);
    await page.getByRole('alert').getByText('Out of date').waitFor();
    await page.getByRole('banner').getByText('unknown', { exact: true }).waitFor();
    await page.context().setOffline(false);
    await page.getByRole('alert').waitFor({ state: 'detached' });
    // Chromium itself logs each failed request.
    expect(faults.filter((words) => !words.startsWith('Failed to load resource'))).toEqual([]);
  });
});
