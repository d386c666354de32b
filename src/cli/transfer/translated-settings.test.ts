/** The flags that `import --check` advises, read as `node start` reads them. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { translate, TRANSLATED_PARAMETERS } from '../../tools/transfer/check/settings.ts';
import { readSettings } from '../input/settings.ts';
import { nodeSettings } from '../serve/node-settings.ts';
import { nodeOptionsOf } from '../serve/node-options.ts';

const number = fc
  .tuple(fc.nat(99), fc.nat(14))
  .map(([digits, zeros]) => `${BigInt(digits) * 10n ** BigInt(zeros)}`);
const WORDS: Readonly<Record<string, fc.Arbitrary<string>>> = {
  'maxmemory-policy': fc.constantFrom('noeviction', 'volatile-ttl', 'allkeys-lrm', 'volatile-lrm'),
  'notify-keyspace-events': fc.stringMatching(/^[Ag$lshzxeKEtdmnoc]{0,6}$/),
};

test('a node accepts every advised flag', () => {
  const parameters = Object.fromEntries(
    TRANSLATED_PARAMETERS.map((it) => [it, WORDS[it] ?? number]),
  );
  fc.assert(
    fc.property(fc.record(parameters), (values) => {
      const advised = translate(new Map(Object.entries(values))).flatMap(({ flag }) => flag ?? []);
      const pairs = advised.map((flag) => flag.slice(2).replaceAll("'", '').split(' '));
      const read = readSettings(nodeSettings, {
        flags: Object.fromEntries(pairs),
        environment: {},
      });
      expect(Object.keys(read)).toEqual(expect.arrayContaining(pairs.map(([name]) => name)));
      nodeOptionsOf(read);
    }),
  );
});

test('a value beyond the limits of a node has a note', () => {
  const parameters = { maxmemory: `${25 * 1024 ** 3}`, 'lua-time-limit': '5000' };
  expect(translate(new Map(Object.entries(parameters)))).toMatchObject([
    { flag: '--memory 15872mb', note: expect.stringContaining('2 nodes') },
    { flag: '--script-timeout 5s', note: expect.stringContaining('500 ms') },
  ]);
});
