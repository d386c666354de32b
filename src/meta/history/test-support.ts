/** Steps one controller loop over long periods, for tests of the history that it stores. */
import {
  METADATA_KEYS,
  nodeIdOfName,
  tenantSchema,
  type HeartbeatCall,
} from '../../model/index.ts';
import type { ControllerLoop } from '../change/index.ts';
import { ClusterState } from '../fleet/index.ts';
import { watchOf, putNode, heartbeatFrom, tenantUsage, applyTo } from '../fleet/test-support.ts';
import type { KeyChange } from '../store/index.ts';
import { put } from '../store/test-support.ts';

const id = nodeIdOfName('n1');
const STEP_MS = 5000;

/** A loop, one node, and a store in which every commit succeeds. */
export class LeaderWorld<Loop extends ControllerLoop> {
  readonly state = new ClusterState();
  loop: Loop;
  wallMs = 1_000_000_000_000;
  bootId = '0'.repeat(16);
  hits = 0;
  /** Extra fields of the node's usage report for the tenant `shop`. */
  more: Readonly<Record<string, unknown>> = {};
  /** Its usage reports for other tenants. */
  others: ReadonlyArray<Readonly<Record<string, unknown>>> = [];
  p99Us: number | null = null;
  /** The number of records written. */
  writes = 0;
  readonly #records = new Map<string, string>();

  constructor(loop: Loop) {
    this.loop = loop;
    this.apply([putNode('n1', { memoryBytes: 1 })]);
  }

  run(minutes: number, hitsAStep: number): void {
    for (let at = 0; at < minutes * 60_000; at += STEP_MS) {
      this.wallMs += STEP_MS;
      this.hits += hitsAStep;
      const heartbeat = this.#heartbeat();
      const nowUs = this.wallMs * 1000;
      const fleet = watchOf(this.state, { heartbeatOf: () => heartbeat }).tick(nowUs);
      const { commit } = this.loop.step(fleet, { nowUs, wallMs: this.wallMs });
      this.apply(commit?.transaction().changes ?? []);
    }
  }

  /** The values stored under a prefix. */
  records(prefix: string): string[] {
    return [...this.#records].flatMap(([key, value]) => (key.startsWith(prefix) ? [value] : []));
  }

  addTenants(names: readonly string[]): void {
    const settings = { policy: 'lru', ack: 'primary', replicas: 0, createdAtMs: 0 };
    this.apply(
      names.map((name, at) =>
        put(METADATA_KEYS.tenant(name), tenantSchema.parse({ ...settings, name, number: at + 1 })),
      ),
    );
  }

  apply(changes: readonly KeyChange[]): void {
    if (changes.length === 0) return;
    for (const change of changes) {
      if (change.kind === 'put') {
        this.#records.set(change.key, change.value);
        this.writes++;
      } else if (change.kind === 'delete') {
        this.#records.delete(change.key);
      }
    }
    applyTo(this.state, changes);
  }

  #heartbeat(): HeartbeatCall {
    const usage = tenantUsage({ opsPerSecond: 7, demandPerSecond: 7 });
    const shop = { ...usage, hits: this.hits, ...this.more };
    const tenants = [shop, ...this.others.map((other) => ({ ...usage, ...other }))];
    const measures = { operations: 0, errors: 0, evicted: 0, p99Us: this.p99Us };
    const memory = { usedBytes: 9, memoryBytes: 10 };
    return heartbeatFrom(id, { bootId: this.bootId, ...memory, tenants, measures });
  }
}
