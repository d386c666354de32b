import { Registry } from '@prometheus-io/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MetricsText, type TextMetric } from './metrics-text.ts';

/** The output of the Prometheus client library. */
async function expected({ samples, ...about }: TextMetric, isOpen: boolean): Promise<string> {
  const isCounter = isOpen && about.type === 'counter';
  const name = isCounter ? about.name.replace(/_total$/, '') : about.name;
  const values = samples.map(({ part, ...sample }) =>
    part === undefined ? sample : { ...sample, metricName: `${about.name}_${part}` },
  );
  const registry = Registry.aggregate([[{ ...about, name, values, aggregator: 'first' }]]);
  if (isOpen) registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
  return `${await registry.getSingleMetricAsString(name)}\n`;
}

const NASTY = fc.string({
  unit: fc.constantFrom('a', 'é', '"', '\\', '\n', '{', ' '),
  maxLength: 5,
});
const number = fc.double({ noNaN: true });

/** Samples with distinct label sets, as in a real metric. */
function samplesOf(part?: string): fc.Arbitrary<TextMetric['samples']> {
  const labels = fc.dictionary(fc.constantFrom('tenant', 'le', 'code'), fc.oneof(NASTY, number));
  const sample = fc.record({ value: number, labels });
  return fc
    .uniqueArray(sample, {
      selector: ({ labels: { tenant, le, code } }) => JSON.stringify([tenant, le, code]),
    })
    .map((samples) => (part === undefined ? samples : samples.map((it) => ({ ...it, part }))));
}

const metric: fc.Arbitrary<TextMetric> = fc
  .oneof(
    fc.record({ type: fc.constantFrom('counter', 'gauge'), samples: samplesOf() }),
    fc.record({ type: fc.constant('histogram'), samples: samplesOf('bucket') }),
  )
  .chain((it) =>
    fc.record({
      type: fc.constant(it.type),
      samples: fc.constant(it.samples),
      help: NASTY,
      name: fc.constantFrom('keys', 'hits_total'),
    }),
  );

test('the output matches the Prometheus client library, in both formats', async () => {
  await fc.assert(
    fc.asyncProperty(metric, fc.boolean(), async (one, isOpen) => {
      const text = new MetricsText(isOpen);
      text.begin(one);
      for (const sample of one.samples) text.add(sample);
      expect(text.end()).toBe(`${await expected(one, isOpen)}${isOpen ? '# EOF\n' : ''}`);
    }),
  );
});
