import { expect, test } from 'vitest';
import { envelopeOf } from '../output/output.ts';
import { adviceReport } from './curve-report.ts';

test('JSON names every tenant that has too few samples for advice', () => {
  const tenants = 'a b c d e f g h i j'.split(' ');
  const { data, warnings } = envelopeOf(adviceReport([], tenants), []);
  expect(data).toEqual([]);
  expect(warnings.map((it) => /tenant '(.)': .*too few samples/.exec(it)?.[1])).toEqual(tenants);
  expect(envelopeOf(adviceReport([]), []).warnings).toEqual([]);
});
