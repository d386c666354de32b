import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { clusterWorld } from '../worlds/cluster/index.ts';
import { runScenario } from '../runner/run.ts';
import { meet, type SimTls } from './tls.ts';

const members = (tls: SimTls) => ({ tls, security: 'members' }) as const;

test('members negotiate TLS or plaintext, and fail if only one has TLS and requires it', () => {
  expect(meet(members('none'), members('none'))).toBe('plain');
  expect(meet(members('prefer'), members('none'))).toBe('late');
  expect(meet(members('none'), members('prefer'))).toBe('plain');
  expect(meet(members('prefer'), members('require'))).toBe('tls');
  expect(meet(members('none'), members('require'))).toBe('refused');
  expect(meet(members('require'), members('none'))).toBe('refused');
  expect(meet(members('prefer'), { tls: 'none', security: 'plain' })).toBe('late');
});

/** Each process start may or may not have certificates, as during a migration to TLS. */
test('a cluster in which only some processes have certificates passes all checkers @all', () => {
  const mixed: typeof clusterWorld = {
    ...clusterWorld,
    build: (simulation, scenario, hooks) => {
      const subject = clusterWorld.build(simulation, scenario, hooks);
      for (const process of simulation.processes) {
        process.tlsOf = (life) => ((process.id + life) % 2 === 0 ? 'prefer' : 'none');
      }
      return subject;
    },
  };
  for (let seed = 1; seed <= 3 * EFFORT; seed++) {
    const { failure } = runScenario(mixed, mixed.draw(seed));
    expect(failure, `seed ${seed}`).toBeUndefined();
  }
}, 120_000);
