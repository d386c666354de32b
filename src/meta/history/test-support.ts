/** A leader that looks at one node for long, for tests of what it keeps. */
import {
  asRevision,
  heartbeatCallSchema,
  METADATA_KEYS,
  nodeIdOfName,
  nodeRecordSchema,
  tenantSchema,
  type HeartbeatCall,
} from '../../model/index.ts';
import type { ControllerLoop } from '../change/index.ts';
import { ClusterState } from '../fleet/index.ts';
import { watchOf } from '../fleet/test-support.ts';
import type { KeyChange } from '../store/index.ts';
import { put } from '../store/test-support.ts';

const id = nodeIdOfName('n1');
const STEP_MS = 5000;

/** A leader over a store in which each of its commits goes through, and one node. */
export class LeaderWorld<Loop extends ControllerLoop> {
  readonly state = new ClusterState();
  loop: Loop;
  wallMs = 1_000_000_000_000;
  bootId = '0'.repeat(16);
  hits = 0;
  /** What the node says of the tenant `shop`, beside what it always does. */
  more: Readonly<Record<string, unknown>> = {};
  /** Other tenants that it tells of. */
  others: ReadonlyArray<Readonly<Record<string, unknown>>> = [];
  /** Records that were put. */
  writes = 0;
  readonly #records = new Map<string, string>();
  #revision = 0;

  constructor(loop: Loop) {
    this.loop = loop;
    const record = nodeRecordSchema.parse({
      id,
      name: 'n1',
      host: '127.0.0.1',
      port: 7400,
      replicationPort: 17_400,
      zone: 'z',
      machine: 'm',
      weight: 1,
      memoryBytes: 1,
      bootId: this.bootId,
      version: '1',
      state: 'up',
      isDraining: false,
      registeredAtMs: 0,
    });
    this.apply([put(METADATA_KEYS.node(id), record)]);
  }

  run(minutes: number, hitsAStep: number): void {
    for (let at = 0; at < minutes * 60_000; at += STEP_MS) {
      this.wallMs += STEP_MS;
      this.hits += hitsAStep;
      const heartbeat = this.#heartbeat();
      const nowUs = this.wallMs * 1000;
      const fleet = watchOf(this.state, { heartbeatOf: () => heartbeat }).look(nowUs);
      const { commit } = this.loop.step(fleet, { nowUs, wallMs: this.wallMs });
      this.apply(commit?.transaction().changes ?? []);
    }
  }

  /** What is written below a prefix. */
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
    const modRevision = asRevision(++this.#revision);
    const events = changes.flatMap((change) =>
      change.kind === 'deletePrefix' ? [] : [{ ...change, modRevision }],
    );
    this.state.apply(modRevision, events);
  }

  #heartbeat(): HeartbeatCall {
    const tenant = { bytes: 0, items: 0, opsPerSecond: 7, demandPerSecond: 7, connections: 0 };
    return heartbeatCallSchema.parse({
      id,
      bootId: this.bootId,
      mapEpoch: 0,
      tenantsRevision: 0,
      configVersion: '',
      shards: [],
      usedBytes: 9,
      memoryBytes: 10,
      tenants: [
        {
          ...tenant,
          tenant: 'shop',
          bandwidthPerSecond: 0,
          hits: this.hits,
          misses: 0,
          evicted: 0,
          ...this.more,
        },
        ...this.others.map((other) => ({
          ...{ ...tenant, bandwidthPerSecond: 0, hits: 0, misses: 0, evicted: 0 },
          ...other,
        })),
      ],
    });
  }
}
