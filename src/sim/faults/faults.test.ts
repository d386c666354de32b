import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { scenarioArbitrary } from '../runner/arbitrary.ts';
import { drawFaults } from '../runner/draw.ts';
import { Injector } from '../runner/injector.ts';
import { NEVER } from '../kernel/keyed-random.ts';
import { CALM_NETWORK } from '../kernel/network.ts';
import { Simulation } from '../kernel/simulation.ts';
import { copyWorld } from '../test-support.ts';
import { fault, FAULTS, type FaultKind } from './index.ts';

const world = copyWorld('none');
const KINDS = fault.options.map(({ shape }) => shape.kind.value);
const worldOf = (kind: FaultKind) => ({
  ...world,
  faults: { ...world.faults, kinds: [kind] },
});

test.each(KINDS)('%s is valid, whether generated from a seed or by fast-check', (kind) => {
  const { peers } = world.draw(1);
  const profile = { peers, faultsMs: 5000, ...worldOf(kind).faults };
  const bySeeds = Array.from({ length: 100 }, (_, seed) => drawFaults(seed, profile)).flat();
  expect(bySeeds.length).toBeGreaterThan(10);
  const byFastCheck = fc.sample(scenarioArbitrary(fc, worldOf(kind)), 50);
  for (const drawn of [...bySeeds, ...byFastCheck.flatMap(({ faults }) => faults)]) {
    expect(fault.parse(drawn)).toEqual(drawn);
  }
});

test.each(KINDS)('%s has no lasting effect after the world heals', (kind) => {
  fc.assert(
    fc.property(scenarioArbitrary(fc, worldOf(kind)), ({ seed, peers, faults }) => {
      const simulation = new Simulation({ seed, network: CALM_NETWORK });
      const quick = { shape: 'uniform', minUs: 10, spreadUs: 0 } as const;
      const injector = new Injector(simulation, {
        faults: faults.map((each) => ({ ...each, atMs: 0 })),
        disk: { latency: quick, syncLatency: quick, slow: NEVER },
        leader: () => simulation.processes[0],
        onCutOff: () => undefined,
      });
      for (const { name, zone } of peers) {
        const clock = { offsetUs: 0, driftPpm: 0, wallUs: 0 };
        const process = simulation.addProcess({
          name,
          zone,
          clock,
          timerLatenessUsMax: 0,
          program: () => undefined,
          decideDisk: (of, call) => injector.decideDisk(of, call),
        });
        process.start();
      }
      injector.begin();
      simulation.queue.runUntil(0);
      injector.heal(simulation.processes);
      const call = { kind: 'append', path: 'a', bytes: 1, sequence: 1 } as const;
      for (const process of simulation.processes) {
        expect(injector.decideDisk(process, call)).toEqual({ delayUs: 10 });
      }
      simulation.queue.runUntil(20_000_000);
      for (const process of simulation.processes) {
        expect(process).toMatchObject({ status: 'running', isAsleep: false, callbackUs: 0 });
        expect(process.disk.capacityBytes).toBe(Number.MAX_SAFE_INTEGER);
        for (let effects = 0; effects < 50; effects += 1) expect(process.admitEffect()).toBe(true);
        for (const other of simulation.processes) {
          const link = simulation.network.link(process, other);
          expect(link).toMatchObject({ cuts: 0, extraUs: 0, bytesPerMs: 0 });
        }
      }
    }),
    { numRuns: 20 },
  );
});

test('separately generated fault kinds have distinct id ranges', () => {
  const thousands = FAULTS.flatMap(({ firstId }) =>
    firstId === undefined ? [] : [firstId / 1000],
  );
  expect(new Set(thousands).size).toBe(thousands.length);
  for (const thousand of thousands) expect(thousand).toSatisfy(Number.isInteger);
});

test('docs/simulator.md lists all kinds with their fields', () => {
  const page = readFileSync(new URL('../../../docs/simulator.md', import.meta.url), 'utf8');
  const lines = page.split('\n').map((line) => line.replaceAll(/ +/g, ' '));
  for (const { kind, fields, about } of FAULTS) {
    const names = Object.keys(fields).map((name) => `\`${name}\``);
    expect(lines).toContain(`| \`${kind}\` | ${names.join(' ')} | ${about} |`);
  }
});
