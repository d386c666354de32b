import { expect, test } from 'vitest';
import { startCachectl } from './cachectl.ts';
import { until } from './until.ts';

const SOON = { timeoutMs: 20 };

test('a timeout reports the last state, and the output of running processes', async () => {
  await using node = startCachectl(['node', 'start', '--listen', '127.0.0.1:0']);
  await node.line(/ serves /);
  const waited = until('it is full', () => ({ keys: 3 }), { ...SOON, isDone: () => false });
  await expect(waited).rejects.toThrow(/until it is full\nLast state: \{ keys: 3 \}\n.* serves /s);
});

test('a probe that throws or hangs also times out', async () => {
  const refused = until('it answers', () => expect.fail('refused'), SOON);
  await expect(refused).rejects.toThrow(/Last state: .*refused/);
  const hanging = until('it answers', async () => new Promise(() => {}), SOON);
  await expect(hanging).rejects.toThrow('the first probe has not returned');
});
