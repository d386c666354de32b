import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { afterEach, expect, test } from 'vitest';
import type { Alert } from '../../meta/index.ts';
import { AlertWebhook } from './alert-webhook.ts';

const ALERT: Alert = {
  clusterId: 'c',
  tenant: 'shop',
  atMs: 1,
  kind: 'availability',
  target: 0.999,
  periodMs: 86_400_000,
  budgetLeft: 0.5,
  burnRates: [],
  isAlerting: true,
};

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

const closing: Array<() => void> = [];
afterEach(() => closing.splice(0).forEach((close) => close()));

/** Listens on a free loopback port, and gives the scripted answers in order. */
async function serve(...answers: readonly Answer[]) {
  const requests: Array<{ path: string; authorization: string | undefined; body: unknown }> = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (piece) => (body += String(piece)));
    request.on('end', () => {
      const { url = '', headers } = request;
      requests.push({ path: url, authorization: headers.authorization, body: JSON.parse(body) });
      answers.at(requests.length - 1)?.(response, request);
    });
  });
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  closing.push(() => {
    server.close();
    server.closeAllConnections();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('it has no port');
  return { requests, origin: `127.0.0.1:${address.port}` };
}

const status =
  (code: number, headers = {}): Answer =>
  (response) =>
    void response.writeHead(code, headers).end();

test('alerts are delivered in order, even after webhook failures', async () => {
  const { requests, origin } = await serve(
    status(500),
    (response) => void response.destroy(),
    status(204),
    status(200),
  );
  const lines: unknown[] = [];
  const log = { write: (...line: readonly unknown[]) => void lines.push(line) };
  const webhook = new AlertWebhook(new URL(`http://me:s3cret@${origin}/hook`), log, [1, 1]);
  webhook.send(ALERT);
  webhook.send({ ...ALERT, isAlerting: false });
  await expect.poll(() => webhook.delivered).toBe(2);
  const authorization = `Basic ${Buffer.from('me:s3cret').toString('base64')}`;
  const first = { path: '/hook', authorization, body: ALERT };
  const second = { path: '/hook', authorization, body: { ...ALERT, isAlerting: false } };
  expect(requests).toEqual([first, first, first, second]);
  expect([webhook.lost, lines]).toEqual([0, []]);
});

test('failed alerts are counted and dropped, without redirects or logged secrets', async () => {
  const elsewhere = await serve(status(200));
  const redirect = status(307, { location: `http://${elsewhere.origin}/` });
  const hangUp: Answer = (response) => void response.destroy();
  const { requests, origin } = await serve(redirect, redirect, hangUp, hangUp);
  const lines: unknown[] = [];
  const log = { write: (...line: readonly unknown[]) => void lines.push(line) };
  const webhook = new AlertWebhook(new URL(`http://me:s3cret@${origin}/s3cret?s3cret`), log, [1]);
  webhook.send(ALERT);
  await expect.poll(() => webhook.lost).toBe(1);
  webhook.send(ALERT);
  await expect.poll(() => webhook.lost).toBe(2);
  expect([requests.length, elsewhere.requests.length, webhook.delivered]).toEqual([4, 0, 0]);
  expect(JSON.stringify(lines)).toContain('307');
  expect(JSON.stringify(lines)).toContain('UND_ERR_SOCKET');
  expect(JSON.stringify(lines)).not.toContain('s3cret');
});
