import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../test/harness/simulated/node.ts';
import { joinInfo } from './joined-info.ts';

const keyspace = (expires: number, ttl: number): string =>
  `# Keyspace\r\ndb0:keys=${expires},expires=${expires},avg_ttl=${ttl}\r\n`;

test('a node without an estimate of avg_ttl does not lower the mean', () => {
  const count = fc.integer({ min: 1, max: 1e6 });
  fc.assert(
    fc.property(count, count, count, (known, unknown, ttl) => {
      const joined = joinInfo('# Keyspace\r\n', [keyspace(known, ttl), keyspace(unknown, 0)], []);
      expect(joined).toBe(keyspace(known + unknown, ttl));
    }),
  );
});

test('a node estimates avg_ttl if few of its keys expire', () => {
  const { mainClient: client } = new NodeWorld();
  for (let at = 0; at < 200; at++)
    client.ask(['SET', `key${at}`, '1', ...(at % 20 === 0 ? ['EX', '1000'] : [])]);
  for (let round = 0; round < 20; round++)
    expect(client.ask(['INFO', 'keyspace'])).toMatch(/expires=10,avg_ttl=9\d{5}\r/);
});
