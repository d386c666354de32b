/** Origin overload: the shipped scenarios, and each field of the model. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { Source } from '../scenario-source.ts';
import { compile } from './compile.ts';
import { measure, type MeasureName } from './measures.ts';
import { recordRun } from './record.ts';
import { readServiceFile } from './service-file.ts';
import { scenario, simulate, type ScenarioInput } from './simulate.ts';
import { coverageWarnings, loadWarnings } from './warnings.ts';

const folder = join(import.meta.dirname, '../../../../scenarios/service');

test.each([
  ['cold-cache-collapse', 'load-limit'],
  ['retry-storm', 'retry-budget'],
  ['deletion-loop', 'keep-on-error'],
])('%s recovers with its %s, and stays down without it', async (name, cure) => {
  const file = scenario(readFileSync(join(folder, `${name}.yaml`), 'utf8'));
  for (let seed = 1; seed <= EFFORT; seed += 1) {
    expect((await simulate(file, { seed })).failure).toBeUndefined();
    const { expectations } = await simulate(file, { seed, without: cure });
    const phases = new Set(expectations.map(({ phase, holds }) => `${phase} ${holds}`));
    expect(phases).toEqual(new Set(['calm true', 'after false']));
  }
});

const read = (input: ScenarioInput) =>
  readServiceFile(new Source(stringify({ version: 2, title: 'Test', ...input }), 'test'));

async function run(input: ScenarioInput) {
  const file = read({ cluster: { peers: 1, nodes: 1, replicas: 0, shards: 1 }, ...input });
  const { result, recorder } = await recordRun(compile(file, 1));
  expect(result.failure).toBeUndefined();
  const of = (name: MeasureName, who: string) =>
    measure(recorder, name, { fromUs: 0, toUs: Infinity, who });
  return { of, warnings: [...loadWarnings(file.service, recorder)] };
}

const CLIENTS = {
  plain: { client: 'plain', loads: true },
  leases: {},
  none: { reading: 'none' },
} as const;

/** One group for each kind of client. Each makes one burst of calls. */
function bursts(group: object, calls: number): Pick<ScenarioInput, 'traffic' | 'timeline'> {
  const common = { processes: 1, rate: 0, keys: 100_000, warm: false, ...group };
  const entries = Object.entries(CLIENTS);
  return {
    traffic: Object.fromEntries(entries.map(([name, own]) => [name, { ...own, ...common }])),
    timeline: entries.map(([traffic]) => ({ at: '10ms', do: 'burst', traffic, calls })),
  };
}

test('all client kinds time out, retry and fan out the same way', async () => {
  const group = { loadTimeout: '50ms', retries: 2, backoff: '100ms', fanOut: 3 };
  const { of } = await run({ lasts: '1s', origin: { latency: '200ms' }, ...bursts(group, 2) });
  for (const who of Object.keys(CLIENTS)) {
    expect([of('failedCalls', who), of('originLoads', who)], who).toEqual([2, 2 * 3 * 3]);
    // Three timeouts, and delays of 50 to 100 ms and of 100 to 200 ms.
    expect(of('latencyMs', who), who).toBeGreaterThan(300);
    expect(of('latencyMs', who), who).toBeLessThan(460);
  }
});

test('all client kinds respect the load limit and the queue limit', async () => {
  const { of } = await run({ lasts: '1s', ...bursts({ loadsMax: 2, loadQueueMax: 3 }, 8) });
  for (const who of Object.keys(CLIENTS)) {
    const measured = [of('loadsAtOnce', who), of('originLoads', who), of('failedCalls', who)];
    expect(measured, who).toEqual([2, 5, 3]);
  }
});

test('a queue slows the origin down, and a long wait without a timeout is reported', async () => {
  const flood = (slowdown: number) =>
    run({
      lasts: '5s',
      origin: { latency: '20ms', capacity: 1, slowdown },
      traffic: { shop: { ...CLIENTS.plain, rate: 0, keys: 100_000, warm: false } },
      timeline: [{ at: '10ms', do: 'burst', traffic: 'shop', calls: 40 }],
    });
  const [steady, slowed] = [await flood(1), await flood(4)];
  expect(steady.of('originLatencyMs', 'shop')).toBeLessThan(1000);
  expect(slowed.of('originLatencyMs', 'shop')).toBeGreaterThan(2500);
  expect(steady.warnings).toEqual([]);
  expect(slowed.warnings).toEqual([expect.stringMatching(/shop waited .* set loadTimeout/)]);
});

test('a key set that does not cover all shards gets a warning', () => {
  const warningsOf = (keys: number) => [
    ...coverageWarnings(read({ cluster: { shards: 12 }, traffic: { shop: { keys } } }).service),
  ];
  expect(warningsOf(30)).toEqual([expect.stringContaining('are in 8 of 12 shards')]);
  expect([...warningsOf(1), ...warningsOf(500)]).toEqual([]);
});

test.each([
  [{ client: 'plain', loadTimeout: '1s' }, "loadTimeout: needs 'loads: true'"],
  [{ loadTimeout: 0 }, 'loadTimeout: must be at least 1ms'],
  [{ loadQueueMax: 5 }, 'loadQueueMax: needs loadsMax'],
  [{ retryBudget: '10%' }, 'retryBudget: needs retries'],
  [{ retries: 20, rate: '2000/s' }, 'makes 420000 calls'],
  [{ fanOut: 1000, rate: '200/s' }, 'can fan out to 2000000 origin requests'],
] as const)('%o is refused', (shop, message) => {
  expect(() => read({ traffic: { shop } })).toThrow(message);
});
