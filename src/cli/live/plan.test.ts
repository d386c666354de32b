import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Source } from '../../sim/scenarios/scenario-source.ts';
import { readServiceFile } from '../../sim/scenarios/service/service-file.ts';
import { rulesOf } from './link-faults.ts';
import { planTimeline } from './plan.ts';
import { checkVariableNames } from './variables.ts';

const folder = join(import.meta.dirname, '../../../scenarios/service');
const read = (text: string) => readServiceFile(new Source(text, 'test.yaml')).service;
const withStep = (step: string) =>
  read(
    `{ version: 2, title: T, traffic: { web: { zones: [a] } }, timeline: [{ at: 1s, ${step} }] }`,
  );

test('every step of every shipped scenario either has an action or is rejected', () => {
  let played = 0;
  for (const name of readdirSync(folder)) {
    const service = read(readFileSync(join(folder, name), 'utf8'));
    let actions: number[];
    try {
      actions = planTimeline(service, true).map(
        (step) => step.faults.length + step.operations.length,
      );
    } catch (error) {
      expect(String(error), name).toMatch(/cannot be played.*\n {2}timeline\[\d+\]/);
      continue;
    }
    expect(
      actions.filter((count) => count > 0),
      name,
    ).toHaveLength(service.timeline.length);
    played += 1;
  }
  expect(played).toBeGreaterThan(20);
});

test.each([
  ['do: sleep, who: n1, for: 1s', 'use pause'],
  ['do: slow-node, who: n1, for: 1s', 'CPU time'],
  ['do: full-disk, who: m1, for: 1s', 'without root'],
  ["do: crash, who: [n1, 'traffic:web']", "'traffic:web' selects clients"],
  ["do: partition, between: 'traffic:web', and: n1, for: 1s", "'traffic:web' selects clients"],
  ['do: expire, traffic: web', 'needs --traffic'],
])('{ %s } is refused', (step, reason) => {
  expect(() => planTimeline(withStep(step), false)).toThrow(reason);
});

test("a zone's clients matter only if their traffic is generated", () => {
  const service = withStep("do: crash, who: 'zone:a'");
  expect(planTimeline(service, false)).toMatchObject([
    { atMs: 1000, label: 'crash zone:a', faults: [{ peers: ['m1', 'n1'] }] },
  ]);
  expect(() => planTimeline(service, true)).toThrow('selects clients');
});

test('tenants whose variables would collide are refused', () => {
  const service = read('{ version: 2, title: T, instances: 1, tenants: { a-b: {}, a_b: {} } }');
  expect(() => checkVariableNames(service)).toThrow('CACHECTL_TENANT_A_B_SECRET');
});

test('a one-way fault applies whichever member opened the connection', () => {
  const portsOf = (name: string): number[] => [Number(name.slice(1))];
  const rules = (from: string | undefined, to: string | undefined) =>
    ['n1', 'n2', 'n3'].map((name) =>
      rulesOf(name, [{ from, to }], portsOf)
        .map(({ direction, ports }) => `${direction} ${ports?.join() ?? 'all'}`)
        .join(),
    );
  expect(rules('n1', 'n2')).toEqual(['out 2', 'in 1', '']);
  expect(rules('n1', undefined)).toEqual(['out all', 'in 1', 'in 1']);
  expect(rules(undefined, 'n1')).toEqual(['in all', 'out 1', 'out 1']);
});
