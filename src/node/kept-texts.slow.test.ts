/** A node keeps no long text of a client that has left, and does not multiply one in a reply. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../test/harness/wire-client.ts';

const MIB = 1024 ** 2;
const CLIENTS = 8;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

/** Long strings are external, but are not array buffers. */
function bytesOfStrings(): number {
  collectGarbage();
  collectGarbage();
  const { heapUsed, external, arrayBuffers } = process.memoryUsage();
  return heapUsed + external - arrayBuffers;
}

/** `#` is a long text. */
test.each([
  'CLIENT SETNAME #|PING',
  'HELLO 2 SETNAME #|PING',
  'CLIENT SETINFO LIB-NAME #|PING',
  'AUTH # wrong',
  'HELLO 2 AUTH # wrong',
  'EVAL return{err=ARGV[1]} 0 #',
  '#',
  'CONFIG SET # 1',
])('after %s', async (pattern) => {
  await using running = await startCacheNode({ slowlogUs: 0 });
  const visit = async (number: number): Promise<void> => {
    await using client = await WireClient.to(running.port);
    const text = Buffer.alloc(2 * MIB, `${number}.`);
    const requestOf = (form: string): Request =>
      form.split(' ').map((it) => (it === '#' ? text : it));
    await client.exchange(pattern.split('|').map(requestOf));
  };
  await visit(0);
  const before = bytesOfStrings();
  for (let number = 1; number <= CLIENTS; number++) await visit(number);
  await expect.poll(() => bytesOfStrings() - before).toBeLessThan(CLIENTS * MIB);
});

test('CLIENT LIST repeats a client, but not without limit', async () => {
  await using running = await startCacheNode({});
  await using client = await WireClient.to(running.port);
  const id = String(await client.ask('CLIENT', 'ID')).slice(1, -2);
  const list = async (count: number) =>
    String(await client.ask('CLIENT', 'LIST', 'ID', ...Array<string>(count).fill(id)));
  expect((await list(5000)).split(`id=${id} `)).toHaveLength(5001);
  expect(await list(100_000)).toBe('-ERR too many repeated client IDs\r\n');
});

test('a command that is named again is described again', async () => {
  await using running = await startCacheNode({});
  await using client = await WireClient.to(running.port);
  for (const form of ['INFO', 'DOCS']) {
    const body = async (...names: string[]) =>
      String(await client.ask('COMMAND', form, ...names)).replace(/^.*\r\n/, '');
    const [get, config] = [await body('get'), await body('config')];
    expect(await body('config', 'get', 'config', 'get')).toBe(config + get + config + get);
  }
});
