/**
 * Meters what tenants use here, and keeps it until a leader has stored it: see
 * `model/usage-record.ts`. Pure.
 */
import {
  addUsage,
  dayOf,
  hasFeature,
  USAGE_BATCH_MAX,
  type UsageAnswer,
  type UsageCall,
} from '../../../model/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';
import type { Tenants } from '../../tenants/tenants.ts';

const PERIOD_US = 5_000_000;
const HOUR_US = 3_600_000_000;
/** If more tenants than this have usage, those that only hold memory are sent once a minute. */
const FEW_TENANTS = 200;
const IDLE_PERIOD_US = 60_000_000;
/** While so many wait to be stored, new usage is added up in place. */
const BATCHES_MAX = 100;

type Usage = UsageCall['usage'][number];
type Counts = Pick<TenantState, 'operations' | 'bytesMoved' | 'cpuUs'>;
export type UsageBatch = Omit<UsageCall, 'id' | 'bootId'>;

const NOTHING: Counts = { operations: 0, bytesMoved: 0, cpuUs: 0 };

export interface MeteredCluster {
  readonly tenants: Pick<Tenants, 'all' | 'active'>;
  readonly featureVersion: number;
  isOpenNow(): boolean;
}

export class UsageBatches {
  readonly #cluster: MeteredCluster;
  readonly #metered = new WeakMap<TenantState, Counts>();
  /** Active since the last reading. Some may have been deleted by the next. */
  readonly #active = new Set<TenantState>();
  /** Not in a batch yet, by day and tenant. */
  readonly #open = new Map<string, Usage>();
  /** The first has the number `#stored + 1`. */
  readonly #batches: Usage[][] = [];
  #stored = 0;
  #received = 0;
  #readAtUs: number;
  #idleSentAtUs: number;

  constructor(cluster: MeteredCluster, nowUs: number) {
    this.#cluster = cluster;
    this.#readAtUs = this.#idleSentAtUs = nowUs;
  }

  /** The calls to make now, in order. To be called about ten times a second. */
  due(nowUs: number, wallUs: number): UsageBatch[] | undefined {
    for (const tenant of this.#cluster.tenants.active) this.#active.add(tenant);
    if (nowUs < this.#readAtUs + PERIOD_US || !this.#read(nowUs, wallUs)) return undefined;
    if (this.#received >= this.#last && this.#batches.length < BATCHES_MAX) {
      const isIdleDue = nowUs >= this.#idleSentAtUs + IDLE_PERIOD_US;
      if (isIdleDue) this.#idleSentAtUs = nowUs;
      this.#seal(isIdleDue || this.#open.size <= FEW_TENANTS);
    }
    return this.#calls(this.#received, false);
  }

  /**
   * The calls of a process that stops. The leader may be new, so they repeat all that is not
   * stored.
   */
  final(nowUs: number, wallUs: number): UsageBatch[] {
    if (!this.#read(nowUs, wallUs)) return [];
    this.#seal(true);
    return this.#calls(this.#stored, true);
  }

  answered({ received, stored }: UsageAnswer): void {
    this.#batches.splice(0, Math.max(0, stored - this.#stored));
    this.#stored = Math.max(this.#stored, stored);
    this.#received = Math.max(this.#stored, received);
  }

  get #last(): number {
    return this.#stored + this.#batches.length;
  }

  /** @returns false if the leader still samples heartbeats, and so has counted this usage */
  #read(nowUs: number, wallUs: number): boolean {
    const { tenants, featureVersion } = this.#cluster;
    const isWanted = hasFeature(featureVersion, 'usageBatches');
    // Without a lease, another node may be counting the same shards.
    const hours = this.#cluster.isOpenNow() ? (nowUs - this.#readAtUs) / HOUR_US : 0;
    const day = dayOf(wallUs / 1000);
    this.#readAtUs = nowUs;
    for (const tenant of tenants.all()) this.#active.add(tenant);
    for (const tenant of this.#active) {
      const { operations, bytesMoved, cpuUs, account, record } = tenant;
      const before = this.#metered.get(tenant) ?? NOTHING;
      const isIdle = operations === before.operations && bytesMoved === before.bytesMoved;
      if (isIdle && account.ownBytes <= 0) continue;
      this.#metered.set(tenant, { operations, bytesMoved, cpuUs });
      if (!isWanted) continue;
      const usage: Usage = {
        day,
        tenant: record.name,
        operations: Math.max(0, operations - before.operations),
        movedBytes: Math.max(0, bytesMoved - before.bytesMoved),
        processorMs: Math.max(0, cpuUs - before.cpuUs) / 1000,
        byteHours: Math.max(0, account.ownBytes) * hours,
      };
      const key = `${day} ${record.name}`;
      const earlier = this.#open.get(key);
      this.#open.set(key, earlier === undefined ? usage : addUsage(earlier, usage));
    }
    this.#active.clear();
    return isWanted;
  }

  #seal(includesIdle: boolean): void {
    const due = [...this.#open].filter(
      ([, { operations, movedBytes }]) => includesIdle || operations + movedBytes > 0,
    );
    for (const [key] of due) this.#open.delete(key);
    for (let at = 0; at < due.length; at += USAGE_BATCH_MAX) {
      this.#batches.push(due.slice(at, at + USAGE_BATCH_MAX).map(([, usage]) => usage));
    }
  }

  /** At least one, whose answer says what is stored. */
  #calls(after: number, isFinal: boolean): UsageBatch[] {
    const [stored, last] = [this.#stored, this.#last];
    if (after >= last) return [{ stored, batch: last, usage: [], isFinal }];
    return this.#batches.slice(after - stored).map((usage, at) => {
      const batch = after + 1 + at;
      return { stored, batch, usage, isFinal: isFinal && batch === last };
    });
  }
}
