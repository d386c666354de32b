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
  const members = { peers: [{ name: 'm1', isReachable: true }], nodes: [] };
  const problems = certificateProblems([{ name: 'm1', role: 'meta', ...dates }], members, 0);
  expect(Array.from(problems, ({ finding }) => finding)).toEqual(findings);
});

test('members that are down are not also reported for an unknown expiry', () => {
  const all = [
    { name: 'm1', role: 'meta' },
    { name: 'n1', role: 'node' },
    { name: 'n2', role: 'node' },
    { name: 'x1', role: 'proxy' },
  ] as const;
  const members = {
    peers: [{ name: 'm1', isReachable: false }],
    nodes: [
      { name: 'n1', isAlive: false },
      { name: 'n2', isAlive: true },
    ],
    proxies: [{ name: 'x1', isAlive: false }],
  };
  expect([...certificateProblems([...all], members, 0)]).toMatchObject([
    { finding: 'the certificate expiry of n2 is unknown' },
  ]);
});
