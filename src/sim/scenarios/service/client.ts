/** What all client processes of a scenario have in common. */
import type { Runtime } from '../../../base/runtime/index.ts';
import type { ServiceCall } from '../../worlds/sdk/index.ts';
import type { CallOutcome } from './recorder.ts';
import type { Group } from './schema.ts';
import { keyOf, type GroupTraffic } from './traffic.ts';
import type { Route } from './transport.ts';

/** What runs in one process of a traffic group or a queue. It outlives the process's restarts. */
export interface ServiceClient {
  /** Connected, and the group's keys are there where it is to write them. */
  readonly isReady: boolean;
  /** The program of its process. */
  run(runtime: Runtime): Promise<void> | void;
  /** Traffic begins. To be called from within the process, as all that follows. */
  begin(): void;
  /** Makes so many calls at once, beside its traffic. */
  burst?(calls: number): void;
}

/** How a client reports to the recorder. Times are those of the simulation. */
export interface Reporting {
  readonly nowUs: () => number;
  readonly onCall: (call: Pick<ServiceCall, 'kind'>, atUs: number, outcome: CallOutcome) => void;
  /** Something was asked of the key's shard, since `atUs` until now; without `error` it has succeeded. */
  readonly onCommand: (key: string, atUs: number, error?: unknown) => void;
}

export interface ClientOptions extends Reporting {
  readonly name: string;
  readonly group: Group;
  readonly route: Route;
  readonly traffic: GroupTraffic;
  /** Whether it writes all keys of the group before traffic begins. */
  readonly warms: boolean;
}

/** How many calls are in flight at a time before traffic begins. */
export const WARMING_AT_ONCE = 50;
/** With this many keys there are some on each node. */
const KEYS_EVERYWHERE = 100;

/** The group's keys are written by one of its processes, and looked at by the others. */
export function firstCalls({ name, group, warms, traffic }: ClientOptions): ServiceCall[] {
  const keys = warms ? group.keys : Math.min(group.keys, KEYS_EVERYWHERE);
  return Array.from({ length: keys }, (_, i) => ({
    ...traffic.draw(),
    key: keyOf(name, i, group),
    kind: warms && group.client === 'plain' ? 'through' : 'read',
  }));
}
