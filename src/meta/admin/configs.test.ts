import { expect, test } from 'vitest';
import { METADATA_KEYS } from '../../model/index.ts';
import { put } from '../store/test-support.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const VERSIONS = 1200;
const IN_FORCE = 3;

test('a config document keeps its latest versions and the active one', () => {
  const world = new AdminWorld();
  const document = (version: number) => ({
    name: 'limits',
    version,
    values: { 'max-clients': version },
    author: 'ann',
    message: '',
    createdAtMs: 0,
  });
  const versions = Array.from({ length: VERSIONS }, (_, at) => document(at + 1));
  world.commit({
    compares: [],
    changes: [
      put(METADATA_KEYS.config('limits'), document(VERSIONS)),
      put(METADATA_KEYS.rollout('limits'), {
        document: 'limits',
        version: VERSIONS,
        versionBefore: IN_FORCE,
        phase: 'rolled-back',
        isPaused: false,
        nodes: [],
        waveSinceMs: 0,
      }),
      ...versions.map((one) => put(METADATA_KEYS.configVersion('limits', one.version), one)),
    ],
  });
  const { config } = world.call('config.set', { name: 'limits', set: { 'max-clients': 5 } });
  expect(config.version).toBe(VERSIONS + 1);
  const history = world.call('config.history', { name: 'limits', limit: 1000 }).versions;
  expect(history.map(({ version }) => version)).toEqual(
    Array.from({ length: 1000 }, (_, at) => VERSIONS + 1 - at),
  );
  expect(world.codeOf('config.get', { name: 'limits', version: IN_FORCE })).toBe('ok');
  expect(world.codeOf('config.get', { name: 'limits', version: 4 })).toBe('ERR_CACHECTL_NOT_FOUND');
});
