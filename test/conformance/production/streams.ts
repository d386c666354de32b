/** Long reads of a consumer group, through a proxy. */
import { expect, test } from 'vitest';
import { send } from '../deployment.ts';
import { TAG } from '../tag.ts';
import { shape } from './shared-shape.ts';

/** In the shard that is switched. */
const KEY = `${TAG}:jobs`;
const IDS = Array.from({ length: 5000 }, (_, at) => `${at + 1}-1`);

test('XREADGROUP delivers a whole backlog once, and again as history after a switchover', async () => {
  const { login } = await shape.createAccount();
  await using client = await shape.connect(shape.ports[0], login);
  const read = async (...words: string[]): Promise<string[]> => {
    const [reply] = await send(client, ['XREADGROUP', 'GROUP', 'group', 'one', ...words]);
    expect(reply).toMatch(/^\*/);
    return reply.match(/\d+-1(?=\r)/g) ?? [];
  };
  await send(client, ['XGROUP', 'CREATE', KEY, 'group', '0', 'MKSTREAM']);
  await send(client, ...IDS.map((id) => ['XADD', KEY, id, 'field', 'value']));
  expect(await read('BLOCK', '0', 'STREAMS', KEY, '>')).toEqual(IDS);
  expect(await read('BLOCK', '10', 'STREAMS', KEY, '>')).toEqual([]);
  await using switching = shape.keepSwitching();
  while (switching.switches < 2) expect(await read('STREAMS', KEY, '0')).toEqual(IDS);
  expect(await read('STREAMS', KEY, '>')).toEqual([]);
});
