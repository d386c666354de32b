/**
 * Machine loss, partitions and pauses in the layout of `init`, with real processes and dropped packets.
 * Checks the clients' histories and the cluster's reports, and compares failover times with Valkey.
 *
 *     npm run try -- partitions                 both parts
 *     npm run try -- partitions faults [--seconds 120] [--seed N] [--episode 1] [--machines 4] [--replicas 2] [--plant]
 *     npm run try -- partitions failover [--times 10] [--other-times 3] [--valkey valkey-server]
 *
 * `--episode` is the first episode of the seed to run. `--plant` removes an acknowledged write, so the
 * run must fail. `--program PATH` tests the `bin/cachectl.js` of another build.
 *
 * It needs Linux, root, iproute2 and nftables. Exit code 1 means a violation or a missed target; the
 * histories and logs are then kept. Exit code 2 means that the trial could not run.
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { installed, setup as buildPackage } from './test-program.ts';
import { compareFailovers } from './try-partitions/failover-times.ts';
import { Network } from './try-partitions/network.ts';
import { runRandomFaults } from './try-partitions/random-faults.ts';
import { missingRequirement, runInSandbox, sandboxDirectory } from './try-partitions/sandbox.ts';

const whole = (min: number, max = Number.MAX_SAFE_INTEGER) =>
  z.coerce.number().int().min(min).max(max);

const optionsSchema = z.object({
  parts: z.array(z.enum(['faults', 'failover'])),
  seconds: whole(1).default(120),
  seed: whole(0).default(() => randomInt(1_000_000)),
  episode: whole(1).default(1),
  machines: whole(3, 8).default(4),
  replicas: whole(1, 2).default(2),
  plant: z.boolean().default(false),
  times: whole(0).default(10),
  'other-times': whole(0).default(3),
  valkey: z.string().default('valkey-server'),
  program: z.string().optional(),
});

function readOptions(): z.output<typeof optionsSchema> {
  const { parts: _parts, plant: _plant, ...valued } = optionsSchema.shape;
  const strings = Object.keys(valued).map((name) => [name, { type: 'string' }] as const);
  const options = { ...Object.fromEntries(strings), plant: { type: 'boolean' } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const parts = positionals.length === 0 ? ['faults', 'failover'] : positionals;
  const parsed = optionsSchema.safeParse({ ...values, parts });
  if (!parsed.success) throw new Error(z.prettifyError(parsed.error));
  return parsed.data;
}

async function main(): Promise<number> {
  const options = readOptions();
  const directory = sandboxDirectory();
  if (directory === undefined) {
    const missing = missingRequirement();
    if (missing !== undefined) throw new Error(missing);
    if (options.program === undefined) await buildPackage();
    return runInSandbox(import.meta.filename, process.argv.slice(2));
  }
  const program = options.program ?? join(installed, 'bin', 'cachectl.js');
  const site = { network: await Network.create(), directory, program };
  const problems: string[] = [];
  if (options.parts.includes('faults')) problems.push(...(await runRandomFaults(site, options)));
  if (options.parts.includes('failover')) {
    const { times, 'other-times': otherTimes, valkey } = options;
    problems.push(...(await compareFailovers(site, { times, otherTimes, valkey })));
  }
  console.log(problems.length === 0 ? '\npassed' : `\nFAILED\n${problems.join('\n')}`);
  return problems.length === 0 ? 0 : 1;
}

process.exit(
  await main().catch((error: unknown) => {
    console.error(
      `cannot run the trial: ${error instanceof Error ? error.message : String(error)}`,
    );
    return 2;
  }),
);
