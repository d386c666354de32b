/** No argument takes more than linear time to parse. At this length, a quadratic parser would not end. */
import { expect, test } from 'vitest';
import { EXAMPLES } from '../../../test/conformance/examples.ts';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';

const LENGTH = 500_000;
const INVALID_NUMBERS = ['', '0x', '(', '1.', '1e'].map(
  (start) => `${start}${'1'.repeat(LENGTH)}x`,
);

test('each number of each command may be long and invalid', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  let count = 0;
  for (const { words } of EXAMPLES.filter(({ keys }) => keys.length > 0)) {
    for (const [at, word] of words.entries()) {
      if (!/^[-+]?[\d.]+$/.test(word)) continue;
      for (const number of [INVALID_NUMBERS[count++ % 2], INVALID_NUMBERS[2 + (count % 3)]]) {
        const [, reply] = await client.exchange([['FLUSHALL'], words.with(at, number), ['RESET']]);
        expect(String(reply), words.join(' ')).not.toContain('failed in the server');
      }
    }
  }
  expect(count).toBeGreaterThan(100);
});

test('an error may have very many line breaks', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  const text = `${'\n'.repeat(LENGTH)}x`;
  for (const script of ['return { err = ARGV[1] }', 'error(ARGV[1])'])
    expect(String(await client.ask('EVAL', script, '0', text))).toMatch(/^-[^\n]*\r\n$/);
});
