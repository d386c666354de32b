/** The operations that each client retries after the fault phase until they succeed. */
import type { DataOperation } from './scenario.ts';

/** The start of an id range that no generated operation uses. */
const PROBE_ID = 1_000_000;
/** A key number that no generated operation writes. */
const PROBE_KEY = 1000;

export function probes(client: number): DataOperation[] {
  const common = { client, thinkMs: 10, key: PROBE_KEY };
  const id = PROBE_ID + client * 2;
  return [
    { ...common, id, kind: 'set', bytes: 10 },
    { ...common, id: id + 1, kind: 'get', owner: client },
  ];
}
