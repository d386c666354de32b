/** The interface and helpers shared by a scenario's client processes. */
import type { Runtime } from '../../../base/runtime/index.ts';
import type { ServiceCall } from '../../worlds/sdk/index.ts';
import type { CallOutcome } from './recorder.ts';
import type { RetryPolicy } from './retries.ts';
import type { Group } from './schema.ts';
import { keyOf, type GroupTraffic } from './traffic.ts';
import type { Route } from './transport.ts';

/** One process of a traffic group or a queue. The object survives restarts of the process. */
export interface ServiceClient {
  /** Whether it is connected and has finished its warm-up. */
  readonly isReady: boolean;
  /** The entry point of the process. */
  run(runtime: Runtime): Promise<void> | void;
  /** Starts the traffic. This and `burst` must be called from within the process. */
  begin(): void;
  /** Makes this many concurrent calls, in addition to its regular traffic. */
  burst?(calls: number): void;
}

/** Callbacks to the recorder. Times are simulation times. */
export interface Reporting {
  readonly nowUs: () => number;
  readonly onCall: (call: Pick<ServiceCall, 'kind'>, atUs: number, outcome: CallOutcome) => void;
  /**
   * A command to the key's shard, sent at `atUs`, has ended: successfully unless `error` is set.
   */
  readonly onCommand: (key: string, atUs: number, error?: unknown) => void;
}

export interface ClientOptions extends Reporting {
  readonly name: string;
  readonly group: Group;
  readonly route: Route;
  readonly traffic: GroupTraffic;
  readonly retries: RetryPolicy;
  /** Whether it writes all keys of the group before traffic begins. */
  readonly warms: boolean;
}

/** Concurrent calls during the warm-up. */
export const WARMING_AT_ONCE = 50;
/** Enough keys to reach every node. */
const KEYS_EVERYWHERE = 100;

/** The warm-up calls: one process writes the group's keys, and the others read some of them. */
export function firstCalls({ name, group, warms, traffic }: ClientOptions): ServiceCall[] {
  const keys = warms ? group.keys : Math.min(group.keys, KEYS_EVERYWHERE);
  return Array.from({ length: keys }, (_, i) => ({
    ...traffic.draw(),
    key: keyOf(name, i, group),
    kind: warms && group.client === 'plain' ? 'through' : 'read',
  }));
}
