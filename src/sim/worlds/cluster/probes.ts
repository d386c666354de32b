/** What each client does once faults are over, to be tried until it is done. */
import type { DataOperation } from './scenario.ts';

/** Ids that no drawn operation has. */
const PROBE_ID = 1_000_000;
/** Nor do they write these. */
const PROBE_KEY = 1000;

export function probes(client: number): DataOperation[] {
  const common = { client, thinkMs: 10, key: PROBE_KEY };
  const id = PROBE_ID + client * 2;
  return [
    { ...common, id, kind: 'set', bytes: 10 },
    { ...common, id: id + 1, kind: 'get', owner: client },
  ];
}
