/** One round of an operator's work: capture, drill, apply the remedies, and do it again. */
import assert from 'node:assert/strict';
import { parse, stringify } from 'yaml';
import { z } from 'zod';
import { isRecord, type Raw } from '../../src/sim/scenarios/scenario-source.ts';
import { overlay } from '../../src/sim/scenarios/service/service-file.ts';
import { cachectl } from '../../test/harness/cachectl.ts';
import type { Lab } from './lab.ts';

export interface Round {
  readonly failure: string;
  /** By tenant: the remedy that the drill must name. All other tenants must pass. */
  readonly remedies: Readonly<Record<string, RegExp>>;
  /** What the operator enters in each capture, such as the origin. */
  readonly edits?: Raw;
  /** Follows the instructions for clients, and returns further edits. */
  readonly changeClients?: (instructions: string) => Promise<Raw>;
}

const report = z.object({
  data: z.array(
    z.object({
      tenant: z.string().nullable(),
      result: z.string(),
      findings: z.array(z.string()),
      remedy: z.string().nullable(),
      remediesWithoutEffect: z.array(z.string()),
      remedyCommands: z.array(z.string()),
    }),
  ),
});

async function drill(lab: Lab, failure: string, edits: Raw) {
  const captured: unknown = parse(await lab.run('sim capture --for 13s'));
  assert(isRecord(captured));
  const text = stringify(overlay(captured, edits));
  const args = [
    'sim',
    'drill',
    lab.write('captured.yaml', text),
    '--only',
    failure,
    '--seeds',
    '1',
  ];
  const { out, stderr: message } = await cachectl([...args, '--jobs', '1', '--json']);
  assert(out.includes('DrillReport'), message);
  const rows = report.parse(JSON.parse(out)).data;
  return {
    rows,
    context: `${rows.map((row) => JSON.stringify(row)).join('\n')}\n${JSON.stringify(captured)}`,
  };
}

export async function cure(lab: Lab, { failure, remedies, edits = {}, changeClients }: Round) {
  await lab.untilHealthy();
  const before = await drill(lab, failure, edits);
  const failed = before.rows.filter(({ result }) => result === 'failed');
  const tenants = failed.map(({ tenant }) => String(tenant));
  assert.deepEqual(tenants.toSorted(), Object.keys(remedies).toSorted(), before.context);
  for (const { tenant, findings, remedy, remedyCommands } of failed) {
    console.log(`  ${failure}, ${tenant}: ${findings.join('; ')}`);
    assert.match(remedy ?? '', remedies[String(tenant)], before.context);
    for (const line of remedyCommands) {
      console.log(`    ${line}`);
      await lab.apply(line);
    }
  }
  const more = await changeClients?.(failed.flatMap((row) => row.remedyCommands).join('\n'));
  await lab.untilHealthy();
  const after = await drill(lab, failure, overlay(edits, more ?? {}));
  const results = after.rows.filter(({ tenant }) => tenants.includes(String(tenant)));
  assert.deepEqual(
    results.map(({ result }) => result),
    tenants.map(() => 'passed'),
    after.context,
  );
  assert(
    after.rows.every(({ result }) => result !== 'failed'),
    after.context,
  );
  console.log('  A new capture passes.');
}
