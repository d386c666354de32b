// Checks the shop, and that the checks find three bugs. For a longer search: `SEEDS=200 npm test`.
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { scenario, simulate } from 'cachectl/sim';

const here = import.meta.dirname;
const shop = scenario(readFileSync(join(here, 'shop.yaml'), 'utf8'));
const options = { setup: join(here, 'checks.js'), jobs: availableParallelism() };

test('the shop survives random faults', async () => {
  const seeds = Number(process.env.SEEDS ?? 20);
  const { failure } = await simulate(shop, { ...options, entry: join(here, 'server.js'), seeds });
  if (failure) throw failure;
});

const BUGS = [
  ['a missing timeout', 'hung-call', 'redis.js', /\w+Timeout: \d+,/g, ''],
  [
    'giving up on the cache',
    'no-recovery',
    'redis.js',
    'Math.min(50 * attempt, 500)',
    'attempt > 3 ? null : 50',
  ],
  ['a write that is not idempotent', 'invariant', 'server.js', 'redis.hset(', 'redis.hincrby('],
];

for (const [name, oracle, file, right, wrong] of BUGS) {
  test(`finds ${name}`, async (context) => {
    const copy = mkdtempSync(join(here, 'bug-'));
    context.after(() => rmSync(copy, { recursive: true }));
    for (const own of ['server.js', 'redis.js', 'mail.js'])
      copyFileSync(join(here, own), join(copy, own));
    writeFileSync(join(copy, file), readFileSync(join(here, file), 'utf8').replace(right, wrong));
    const { failure } = await simulate(shop, {
      ...options,
      entry: join(copy, 'server.js'),
      seeds: 20,
    });
    assert.equal(failure?.oracle, oracle, failure?.message ?? 'every seed passed');
    console.log(`${failure.message}\n`);
  });
}
