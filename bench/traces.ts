/**
 * Hit ratios of the eviction policies on request traces, compared with published ones.
 *
 *     npm run bench -- traces --trace FILE[,FILE] [--policy lru,lfu,tinylfu]
 *                             [--capacity 250,500 | 128mb,1gb] [--seed N] [--curve]
 *
 * A trace is gzip or plain text with one request a line, `KEY` or `KEY BYTES`. A capacity is a
 * number of entries, or with a unit (`512b`, `128mb`) of object bytes, without overhead.
 *
 * `--curve` compares a node's estimated hit ratios at other sizes (`tenant show --curve`) with the
 * real ones. Without published results, capacities are fractions of the number of keys.
 */
import { curveOf } from './support/trace-curves.ts';
import { readTrace, type Trace } from './support/trace-file.ts';
import type { PolicyName } from '../src/engine/policy/index.ts';
import {
  capacityText,
  parseOptions,
  USAGE,
  UsageError,
  type Capacity,
} from './support/trace-options.ts';
import { PUBLISHED, publishedHitPercent } from './support/trace-published.ts';
import { missesOf } from './support/trace-replay.ts';

try {
  const { files, policies, capacities, seed, isCurve } = parseOptions(process.argv.slice(2));
  for (const file of files) {
    const trace = readTrace(file);
    const requests = trace.hashes.length;
    const sizes = capacities ?? publishedCapacities(trace) ?? (isCurve ? partsOf(trace) : []);
    if (sizes.length === 0) {
      throw new UsageError(`--capacity is missing, and nothing is published for '${trace.name}'`);
    }
    checkUnits(trace, sizes);
    console.log(`${trace.name}: ${requests} requests of ${trace.keys} keys`);
    if (isCurve) {
      printCurves(trace, sizes, policies, seed);
      continue;
    }
    printRow('capacity', 'policy', 'hit %', 'misses', 'published', 'difference');
    for (const capacity of sizes) {
      for (const policy of policies) {
        const misses = missesOf(trace, policy, capacity, seed);
        const hits = 100 * (1 - misses / requests);
        const published = publishedHitPercent(trace.name, requests, policy, capacity);
        printRow(
          capacityText(capacity),
          policy,
          hits.toFixed(2),
          String(misses),
          published?.toFixed(2) ?? '',
          published === undefined ? '' : signed(hits - published),
        );
      }
      const optimal = publishedHitPercent(trace.name, requests, 'optimal', capacity);
      if (optimal !== undefined) {
        printRow(capacityText(capacity), 'optimal', '', '', optimal.toFixed(2), '');
      }
    }
    console.log('');
  }
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`bench traces: ${error.message}\n${USAGE}\n`);
  process.exit(2);
}

function printCurves(
  trace: Trace,
  capacities: readonly Capacity[],
  policies: readonly PolicyName[],
  seed: number,
): void {
  printRow('capacity', 'policy', 'of', 'estimate', 'hit %', 'difference');
  let furthest = 0;
  for (const capacity of capacities) {
    for (const policy of policies) {
      for (const point of curveOf(trace, policy, capacity, seed)) {
        const { capacityFactor, estimatedPercent, hitPercent } = point;
        const numbers = [estimatedPercent, hitPercent].map((percent) => percent.toFixed(2));
        const difference = estimatedPercent - hitPercent;
        furthest = Math.max(furthest, Math.abs(difference));
        printRow(
          ...[capacityText(capacity), policy, `x ${capacityFactor}`],
          ...[...numbers, signed(difference)],
        );
      }
    }
  }
  console.log(`furthest off: ${furthest.toFixed(2)} points\n`);
}

function publishedCapacities(trace: Trace): Capacity[] | undefined {
  const table = PUBLISHED[trace.name];
  return table?.capacities.map((amount) => ({ amount, unit: table.unit }));
}

function partsOf({ keys }: Trace): Capacity[] {
  return [8, 4, 2].map((part) => ({ amount: Math.ceil(keys / part), unit: 'entries' }));
}

function checkUnits(trace: Trace, capacities: readonly Capacity[]): void {
  const inBytes = capacities.find(({ unit }) => unit === 'bytes');
  if (trace.hasSizes || inBytes === undefined) return;
  throw new UsageError(
    `--capacity '${capacityText(inBytes)}' is in bytes, and '${trace.name}' has no sizes`,
  );
}

/** Formats a difference with its sign, except if it rounds to 0.00. */
function signed(difference: number): string {
  const text = difference.toFixed(2);
  if (Number(text) === 0) return '0.00';
  return difference > 0 ? `+${text}` : text;
}

function printRow(...cells: readonly string[]): void {
  console.log(cells.map((cell, at) => (at === 1 ? cell.padEnd(8) : cell.padStart(10))).join('  '));
}
