/** Runs drills in the test's own thread. */
import { stringify } from 'yaml';
import { isRecord, Source, type Raw } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { readServiceFile } from '../service/index.ts';
import { runDrills } from './drill.ts';
import { simulateImpact, type Impacts, type Trial } from './impact.ts';
import { singlePointsOf } from './notes.ts';
import { entriesOf } from './rows.ts';

export const shop = {
  tenant: 'shop',
  client: 'plain',
  loads: true,
  rate: '30/s',
  keys: 50,
  reads: 0.5,
};

/** A small scenario with the tenant `shop`. */
export const fileOf = (fields: Raw): Raw => ({
  ...{ version: 2, title: '<b>Shop</b>', tenants: { shop: {} }, traffic: { shop } },
  ...fields,
});

const results = new Map<string, Promise<Impacts>>();
let last: Promise<unknown> = Promise.resolve();

const sorted = (_: string, value: unknown): unknown =>
  isRecord(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([one], [other]) => (one < other ? -1 : 1)))
    : value;

/** Simulations cannot overlap in one thread. They are deterministic, so none runs twice. */
async function simulate(trial: Trial): Promise<Impacts> {
  const key = JSON.stringify(trial, sorted);
  const result = results.get(key) ?? last.then(async () => simulateImpact(trial));
  if (!results.has(key)) last = result.catch(() => undefined);
  results.set(key, result);
  return result;
}

export async function drill(names: readonly DrillName[], file: Raw, seeds?: number) {
  const read = readServiceFile(new Source(stringify(file), 'shop.yaml'));
  const drilled = await runDrills(read, { names, seed: 1, seeds, simulate });
  const entries = entriesOf(drilled);
  const warnings = singlePointsOf(drilled.base.service);
  return { read, entries, rows: entries.map(({ row }) => row), warnings };
}
