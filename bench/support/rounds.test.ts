import fc from 'fast-check';
import { expect, test } from 'vitest';
import { inRounds } from './rounds.ts';

test('no counted round is too short, however wrong the expected rate and the speed of the moment', async () => {
  const rate = fc.integer({ min: 100, max: 1_000_000 });
  await fc.assert(
    fc.asyncProperty(rate, fc.infiniteStream(rate), async (perSecond, rates) => {
      const samples = await inRounds({ rounds: 4, seconds: 3, perSecond }, async (requests) =>
        [0, 1].map((server) => ({ server, seconds: requests / Number(rates.next().value) })),
      );
      expect(samples.map((own) => own.map(({ server }) => server).join(''))).toEqual([
        '0000',
        '1111',
      ]);
      expect(Math.min(...samples.flat().map(({ seconds }) => seconds))).toBeGreaterThanOrEqual(3);
    }),
  );
});
