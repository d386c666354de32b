import { expect, test } from 'vitest';
import { certificateProblems } from './certificates.ts';

const DAY_MS = 86_400_000;

test.for([
  ['nothing', 31, 400, []],
  ['its certificate', 2, 400, ['a certificate of meta peer m1 expires in 2 days']],
  ['only the CA', 9, 9, ['a CA certificate of meta peer m1 expires in 9 days']],
  [
    'that it is unknown',
    undefined,
    undefined,
    ['the certificate expiry of meta peer m1 is unknown'],
  ],
] as const)('a warning names %s', ([, ownDays, caDays, findings]) => {
  const dates = ownDays && { certificateEndsMs: ownDays * DAY_MS, caEndsMs: caDays * DAY_MS };
  const problems = certificateProblems([{ name: 'm1', role: 'meta', ...dates }], 0);
  expect(Array.from(problems, ({ finding }) => finding)).toEqual(findings);
});
