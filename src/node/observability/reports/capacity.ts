import type { HeartbeatCall } from '../../../model/index.ts';

/** The parts of a node that determine its capacity. */
export interface Holder {
  readonly engine: { readonly memoryBytes: number; readonly usedBytes: number };
  /** Set for a proxy, which reports no memory. */
  readonly proxyHook: unknown;
}

/** Memory for shards, as reported to the leader. */
export function memoryOf({
  engine,
  proxyHook,
}: Holder): Pick<HeartbeatCall, 'memoryBytes' | 'usedBytes'> {
  const { memoryBytes, usedBytes } = engine;
  return proxyHook === undefined ? { memoryBytes, usedBytes } : { memoryBytes: 0, usedBytes: 0 };
}
