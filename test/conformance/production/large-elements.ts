/** Collections with large elements, through a proxy, while their shard is switched. */
import { expect, test } from 'vitest';
import { send } from '../deployment.ts';
import { TAG } from '../tag.ts';
import { shape } from './shared-shape.ts';

const [LIST, SET] = [`${TAG}:list`, `${TAG}:ranks`];
const LARGE = 'L'.repeat(300_000);
const FILLERS = Array.from({ length: 3000 }, (_, at) => `${at}`.padEnd(300));
const arrayOf = (items: string[]): string =>
  `*${items.length}\r\n${items.map((it) => `$${it.length}\r\n${it}\r\n`).join('')}`;

test('a long LTRIM and insertions beside a large element survive switchovers', async () => {
  const { login } = await shape.createAccount();
  await using client = await shape.connect(shape.ports[0], login);
  await send(client, ['RPUSH', LIST, 'first', LARGE], ['ZADD', SET, '0', LARGE]);
  const [list, members] = [['first', LARGE], [LARGE]];
  await using switching = shape.keepSwitching();
  for (let round = 1; switching.switches < 2; round++) {
    list.splice(1, 0, `${round}`);
    members.splice(1, 0, `${round}`);
    const [, , trimmed, , , listed, ranked] = await send(
      client,
      ['LPUSH', LIST, ...FILLERS],
      ['RPUSH', LIST, ...FILLERS],
      ['LTRIM', LIST, `${FILLERS.length}`, `${-FILLERS.length - 1}`],
      ['LINSERT', LIST, 'AFTER', 'first', `${round}`],
      ['ZADD', SET, `${1 / round}`, `${round}`],
      ['LRANGE', LIST, '0', '-1'],
      ['ZRANGE', SET, '0', '-1'],
    );
    expect([trimmed, listed === arrayOf(list), ranked === arrayOf(members)]).toEqual([
      '+OK\r\n',
      true,
      true,
    ]);
  }
  expect(list.length).toBeGreaterThan(2);
});
