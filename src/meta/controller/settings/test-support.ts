/** Records for tests of rollouts. */
import { METADATA_KEYS, type Rollout } from '../../../model/index.ts';
import type { KeyChange } from '../../store/index.ts';
import { put } from '../../store/test-support.ts';

/** Starts a rollout of the document `main` that changes a setting from 1 to 2. */
export function putRollout(setting: string): KeyChange[] {
  const documents = [1, 2].map((version) => {
    const values = { [setting]: version };
    return { name: 'main', version, values, author: '', message: '', createdAtMs: 0 };
  });
  const rollout: Rollout = {
    document: 'main',
    version: 2,
    versionBefore: 1,
    phase: 'canary',
    isPaused: false,
    nodes: [],
    waveSinceMs: 0,
  };
  return [
    ...documents.map((one) => put(METADATA_KEYS.configVersion('main', one.version), one)),
    put(METADATA_KEYS.config('main'), documents[1]),
    put(METADATA_KEYS.rollout('main'), rollout),
  ];
}
