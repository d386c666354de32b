/** The rules for each way to handle a command, which the command's spec chooses. */
import type { ProxyHandling } from '../node/index.ts';

export interface HandlingRules {
  /** Whether it must wait for the proxy's first shard map. */
  readonly needsMap: boolean;
  /**
   * When it may start before the client's earlier requests are answered.
   *
   * - `same-space`, `after-publish`: if those take the same connections, which keep their order.
   * - `own-connection`: if the command concerns only the client's connection.
   */
  readonly pipelines: 'always' | 'same-space' | 'after-publish' | 'own-connection' | 'never';
  /**
   * Whether it may be queued after `MULTI`.
   *
   * - `by-keys`: if its keys share a slot.
   * - `one-slot`: if it is on all keys of a single-slot namespace, which one node has.
   * - `one-node`: in such a namespace, whose node answers for the cluster.
   */
  readonly queues: 'always' | 'by-keys' | 'one-slot' | 'one-node' | 'never';
}

const LOCAL: HandlingRules = { needsMap: false, pipelines: 'own-connection', queues: 'always' };
const LOCAL_BARRIER: HandlingRules = { needsMap: false, pipelines: 'never', queues: 'always' };
const LOCAL_WITH_MAP: HandlingRules = { needsMap: true, pipelines: 'never', queues: 'always' };
const SHARED: HandlingRules = { needsMap: true, pipelines: 'same-space', queues: 'by-keys' };
const DEDICATED: HandlingRules = { needsMap: true, pipelines: 'never', queues: 'by-keys' };
const FAN_OUT: HandlingRules = { needsMap: true, pipelines: 'never', queues: 'one-slot' };
const OF_PRIMARY: HandlingRules = { ...FAN_OUT, queues: 'one-node' };

export const HANDLING_RULES: Readonly<Record<ProxyHandling, HandlingRules>> = {
  ...{ local: LOCAL, select: LOCAL, functions: LOCAL_WITH_MAP },
  ...{ subscribe: LOCAL_WITH_MAP, tracking: LOCAL_WITH_MAP, monitor: LOCAL_WITH_MAP },
  // The first map may change the client's key space, so nothing may be queued before it.
  multi: { ...LOCAL, needsMap: true },
  ...{ exec: LOCAL_WITH_MAP, watch: DEDICATED, unwatch: LOCAL_BARRIER },
  ...{ key: SHARED, slot: SHARED, 'near-cache': SHARED, shards: SHARED, script: SHARED },
  ...{ blocking: DEDICATED, lease: DEDICATED },
  ...{ 'fan-out': FAN_OUT, kill: FAN_OUT, wait: OF_PRIMARY, randomkey: FAN_OUT },
  info: { ...FAN_OUT, queues: 'always' },
  'function-stats': { ...FAN_OUT, queues: 'always' },
  ...{ slowlog: FAN_OUT, channels: FAN_OUT },
  ...{ 'config-get': FAN_OUT, 'config-set': FAN_OUT, 'config-resetstat': FAN_OUT },
  ...{ 'script-load': OF_PRIMARY, 'script-exists': OF_PRIMARY, 'script-flush': FAN_OUT },
  // A node would not understand the proxy's cursor.
  scan: { ...FAN_OUT, queues: 'never' },
  publish: { ...LOCAL, pipelines: 'after-publish' },
  ...{ clients: LOCAL_BARRIER, 'client-list': LOCAL_BARRIER },
  refused: { needsMap: false, pipelines: 'always', queues: 'one-slot' },
};
