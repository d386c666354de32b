/** One tenant's limits and usage on this node. Pure. */
import {
  BACKGROUND_LIBRARY,
  cpuUsPerSecondOf,
  PRIORITY_WEIGHTS,
  type Priority,
  type QuotaRefusalCounts,
  type QuotaShare,
  type Tenant,
  type TenantUsage,
} from '../../model/index.ts';
import { DomainAccount, type Domain } from '../../engine/index.ts';
import { AccessLog } from '../access/access-log.ts';
import { COMMAND_GROUPS } from '../request/groups.ts';
import { RecentRate } from '../stats/recent-rate.ts';
import { BackgroundUse } from './background-use.ts';
import { CpuQuota } from './cpu-quota.ts';
import { NO_KEY_COUNTS, sumKeyCounts, type KeyCounts } from './key-counts.ts';
import { PriorityDebt } from './priority-debt.ts';
import { QuotaRefusals } from './quota-refusals.ts';
import { RecentLoad } from './recent-load.ts';
import type { ServiceCounter } from './service-counter.ts';
import type { NamespaceState } from './tenants.ts';
import { TokenBucket } from './token-bucket.ts';
import {
  followingData,
  memoryLimitOf,
  memorySharesOf,
  type MemoryShares,
} from './memory-shares.ts';

/** Refusals allowed per second under any quota. They cost about 1% of a node's CPU. */
const REFUSALS_PER_SECOND_MIN = 1000;
/** A rate that is never reached. */
const UNLIMITED = 2 ** 50;

/**
 * The burst allowance, in seconds of the node's share, capped at its equal part of one second of
 * the whole quota. Requests come in bursts, which the leader learns of only later. If other nodes
 * use up the quota, both the share and the allowance are small.
 */
const BURST_SECONDS = 4;
/**
 * The minimum allowance, as a fraction of that equal part: clients also use nodes that lead no
 * shards yet.
 */
const BURST_MIN = 0.4;
/** A node with most of the quota allows this many seconds of its share, even above the cap. */
const BURST_SECONDS_MIN = 0.45;

/** Bandwidth debt is limited to this many seconds, so that no reply locks a tenant out for long. */
const DEBT_SECONDS_MAX = 30;
/**
 * The overdraft lets clients connect while their tenant is out of bandwidth: this many bytes at
 * once, refilled at this fraction of the share.
 */
const OVERDRAFT_BYTES = 256 * 1024;
const OVERDRAFT_RATE = 0.02;

/** Operations executed, those of them that failed, and those refused by a quota. */
export interface FamilyCounts {
  readonly operations: Float64Array;
  readonly errors: Float64Array;
  readonly refused: Float64Array;
}

export function familyCounts(families: number = COMMAND_GROUPS.length): FamilyCounts {
  const none = (): Float64Array => new Float64Array(families);
  return { operations: none(), errors: none(), refused: none() };
}

const NOTHING_DONE = familyCounts(0);
/** A refused connection counts as demand for this long, so that its retry finds a larger share. */
const REFUSED_WANTED_US = 5_000_000;
/** The leader divides a memory quota once a second. */
const MEMORY_SHARE_OLD_US = 1_500_000;
/** How long a client is paused after it was shed. */
const SHED_WAIT_MS = 250;

export const overloaded = (waitMs: number): string =>
  `OVERLOADED the node serves tenants of a higher priority first; retry-after-ms=${waitMs}`;

const opsRefusal = (waitMs: number): string => `QUOTA ops retry-after-ms=${waitMs}`;
/** By wait. A flood gets thousands of these a second, so they must not allocate. */
const OPS_REFUSALS = Array.from({ length: 16 }, (_, waitMs) => opsRefusal(waitMs));

export class TenantState {
  record: Tenant;
  readonly namespaces = new Map<string, NamespaceState>();
  /** Whether it has a rate quota or is shed. If not, those checks are skipped. */
  isLimited = false;
  /** Whether its CPU time is measured and limited: see `cpu-meter.ts`. */
  isMetered = false;
  /** Undefined without a CPU quota. */
  cpuQuota: CpuQuota | undefined;
  readonly priorityDebt: PriorityDebt = new PriorityDebt(this);
  /** When its last operation was admitted. */
  servedAtUs = -Infinity;
  #isOutranked = false;
  /** Whether its writes have an `ack` or `maxUnreplicated` requirement. */
  hasDurabilityRules = false;
  /** Operations executed, and those refused. */
  operations = 0;
  refused = 0;
  /** Undefined until a quota has refused something. */
  quotaRefusals: QuotaRefusals | undefined;
  #recentLoad: RecentLoad | undefined;
  /** Operations forwarded by a proxy or another node, which has counted them. */
  carried = 0;
  /** By `COMMAND_GROUPS`. Allocated on first use, since most tenants are idle. */
  byFamily: FamilyCounts = NOTHING_DONE;
  /** Undefined: it has no objectives. */
  service: ServiceCounter | undefined;
  /** Bytes of requests and replies. */
  bytesMoved = 0;
  /** Its measured execution time while it shared the node with others; see `TenantTurns`. */
  busyUs = 0;
  /** Its part of this process's CPU time: in total, and in the last period of `CpuTimes`. */
  cpuUs = 0;
  cpuUsPerSecond = 0;
  connections = 0;
  /** Whether its rates are sampled: from its first activity until it has been idle for a while. */
  isActive = false;
  connectionsMax = Infinity;
  /** Logins that wait for a larger share of its connection quota. */
  loginsWaiting = 0;
  /** Connections refused in the current series, and when that ends unless another is refused. */
  #connectionsRefused = 0;
  #refusalsEndUs = 0;
  readonly accessLog = new AccessLog();
  /** The memory usage and limit of all its namespaces together. */
  readonly account: DomainAccount;
  #countsOfRemoved = NO_KEY_COUNTS;
  #priority: Priority = 'normal';
  /** Its relative share of the CPU. */
  weight = PRIORITY_WEIGHTS.normal;
  #isShed = false;
  #share: QuotaShare | undefined;
  #memoryShares: MemoryShares | undefined;
  #memorySharedAtUs = -Infinity;
  /** Set while the node has just taken over shards, and the leader's shares may be too low for them. */
  #memoryFloors: MemoryShares | undefined;
  /** The share predates the takeover, when the node may have led no shards. */
  #isShareStale = false;
  #shareEndsUs = Infinity;
  #operationsAllowed: TokenBucket | undefined;
  #bytesAllowed: TokenBucket | undefined;
  #overdraft: TokenBucket | undefined;
  /** Its operations and bytes also count in `operations` and `bytesMoved`. */
  readonly background = new BackgroundUse();
  /** Rate-limits refusals. Clients pay its debt by being paused. */
  readonly #refusals = new TokenBucket(REFUSALS_PER_SECOND_MIN, 0);
  /** Rate-limits the bytes of refused requests, which still had to be read. */
  readonly #bytesRefused = new TokenBucket(UNLIMITED, 0);
  readonly #operationsRate = new RecentRate();
  readonly #demandRate = new RecentRate();
  readonly #bytesRate = new RecentRate();

  constructor(record: Tenant, account = new DomainAccount()) {
    this.record = record;
    this.account = account;
  }

  /** Allocated on first use, since most tenants are idle. */
  get recentLoad(): RecentLoad {
    return (this.#recentLoad ??= new RecentLoad());
  }

  /** Returns the recent load, if there is any, and restarts it. */
  takeRecentLoad(): RecentLoad | undefined {
    const load = this.#recentLoad;
    this.#recentLoad = undefined;
    return load;
  }

  /** The databases of all its namespaces. */
  *domains(): IterableIterator<Domain> {
    for (const { databases } of this.namespaces.values()) yield* databases.values();
  }

  /** Includes deleted namespaces, so that no counter decreases. */
  keyCounts(): KeyCounts {
    return sumKeyCounts([this.#countsOfRemoved, ...this.domains()]);
  }

  removeNamespace({ record, databases }: NamespaceState): void {
    this.#countsOfRemoved = sumKeyCounts([this.#countsOfRemoved, ...databases.values()]);
    this.namespaces.delete(record.name);
  }

  get priority(): Priority {
    return this.#priority;
  }

  set priority(priority: Priority) {
    this.#priority = priority;
    this.weight = PRIORITY_WEIGHTS[priority];
  }

  get isOutranked(): boolean {
    return this.#isOutranked;
  }

  /** Whether some other tenant has a higher priority. */
  set isOutranked(isOutranked: boolean) {
    this.#isOutranked = isOutranked;
    this.#updateIsLimited();
  }

  get isShed(): boolean {
    return this.#isShed;
  }

  /** Whether it is refused for now, because tenants of a higher priority are waiting. */
  set isShed(isShed: boolean) {
    this.#isShed = isShed;
    this.#updateIsLimited();
  }

  #updateIsLimited(): void {
    const quotas = [this.#operationsAllowed, this.#bytesAllowed];
    this.isLimited = this.#isShed || quotas.some((quota) => quota !== undefined);
    this.isMetered = this.#isOutranked || this.cpuQuota !== undefined;
  }

  /** This node's share of its quotas; undefined until the leader has sent one. */
  get share(): QuotaShare | undefined {
    return this.#share;
  }

  /** Sets this node's share of its rates and connections, which expires at `endsUs`. */
  setShare(share: QuotaShare, endsUs: number): void {
    this.#share = share;
    this.#shareEndsUs = endsUs;
    this.#isShareStale = false;
  }

  /**
   * Call `limit` afterwards.
   *
   * @param mayBeWrong whether it is taken only in place of an old one
   */
  setMemoryShares(share: QuotaShare, mayBeWrong: boolean, nowUs: number): void {
    if (mayBeWrong && nowUs < this.#memorySharedAtUs + MEMORY_SHARE_OLD_US) return;
    this.#memorySharedAtUs = nowUs;
    this.#memoryShares = memorySharesOf(share, this, this.#memoryFloors);
  }

  /** The node leads other shards than before. Call `limit` afterwards. */
  followData(): void {
    this.#memoryShares &&= followingData(this.#memoryShares);
    this.#memoryFloors &&= followingData(this.#memoryFloors);
  }

  /** Call `limit` afterwards. */
  setConnectionShare(connections: number): void {
    this.#share = { ...this.#share, tenant: this.record.name, connections };
  }

  /** Call `limit` afterwards. */
  set isSettling(isSettling: boolean) {
    // The leader has stopped dividing the quota, as it does once the tenant has no keys.
    if (isSettling && this.#shareEndsUs === Infinity) this.#memoryShares = undefined;
    this.#memoryFloors = isSettling ? (this.#memoryShares ?? new Map()) : undefined;
    this.#isShareStale ||= isSettling;
  }

  /**
   * Returns whether the share has just expired; call `limit` if so. The leader does not renew an
   * idle tenant's share, so it restarts with an equal part of each rate, like a new tenant.
   */
  expireShare(nowUs: number): boolean {
    if (this.#share === undefined || nowUs < this.#shareEndsUs) return false;
    this.#shareEndsUs = Infinity;
    const { opsPerSecond: _ops, bandwidthBytes: _bytes, cpuUs: _cpu, ...held } = this.#share;
    if (!this.isActive) this.#share = held;
    return true;
  }

  /** The share's expiry, or Infinity if it has expired or there is none. */
  get shareEndsUs(): number {
    return this.#shareEndsUs;
  }

  /**
   * Computes the limits from the leader's last share, however old. Without a share for the node's
   * current shards, it uses an equal part of each rate. Without any, it uses the whole memory quota, since
   * evictions cannot be undone. While the node settles, the whole rates apply. Connections always keep to
   * the share, because an excess would stay open.
   */
  limit(nodes: number, nowUs: number): void {
    const { maxQps, maxBandwidthBytes, maxConnections, maxCpu } = this.record;
    const share = this.#share;
    const bucketOf = (
      bucket: TokenBucket | undefined,
      quota: number | undefined,
      given: number | undefined,
    ): TokenBucket | undefined => {
      if (quota === undefined) return undefined;
      const equal = quota / nodes;
      const own = Math.max(limitOf(quota, given ?? equal), this.#isShareStale ? equal : 0);
      const rate = this.#memoryFloors === undefined ? own : quota;
      const forBursts = Math.min(equal, Math.max(rate * BURST_SECONDS, equal * BURST_MIN));
      const lent = Math.max(forBursts, own * BURST_SECONDS_MIN);
      if (bucket === undefined) return new TokenBucket(rate, nowUs, lent);
      bucket.setRate(rate, nowUs, lent);
      return bucket;
    };
    this.#operationsAllowed = bucketOf(this.#operationsAllowed, maxQps, share?.opsPerSecond);
    this.#bytesAllowed = bucketOf(this.#bytesAllowed, maxBandwidthBytes, share?.bandwidthBytes);
    this.#limitDebt((maxBandwidthBytes ?? 0) / nodes, nowUs);
    const cpu = bucketOf(this.cpuQuota?.bucket, cpuUsPerSecondOf(maxCpu), share?.cpuUs);
    this.cpuQuota = cpu && (this.cpuQuota ?? new CpuQuota(cpu, nowUs));
    const refusalsPerSecond = this.#operationsAllowed?.ratePerSecond ?? 0;
    this.#refusals.setRate(Math.max(REFUSALS_PER_SECOND_MIN, refusalsPerSecond), nowUs);
    this.#bytesRefused.setRate(this.#bytesAllowed?.ratePerSecond ?? UNLIMITED, nowUs);
    const connections = share?.connections ?? Math.ceil((maxConnections ?? 0) / nodes);
    this.connectionsMax = limitOf(maxConnections, connections);
    this.account.bytesMax = memoryLimitOf(this, this.#memoryShares);
    for (const namespace of this.namespaces.values()) this.limitNamespace(namespace);
    const { ack, maxUnreplicated: bound } = this.record;
    this.hasDurabilityRules =
      ack !== 'primary' || bound.ms !== undefined || bound.bytes !== undefined;
    this.#updateIsLimited();
  }

  /** @param equalBytes the node's equal part of the bandwidth quota */
  #limitDebt(equalBytes: number, nowUs: number): void {
    const bytes = this.#bytesAllowed;
    if (bytes === undefined) {
      this.#overdraft = undefined;
      return;
    }
    const rate = Math.max(bytes.ratePerSecond, equalBytes);
    bytes.limitDebt(rate * DEBT_SECONDS_MAX);
    this.#overdraft ??= new TokenBucket(0, nowUs, OVERDRAFT_BYTES);
    this.#overdraft.setRate(rate * OVERDRAFT_RATE, nowUs, OVERDRAFT_BYTES);
    this.#overdraft.limitDebt(rate * OVERDRAFT_RATE * DEBT_SECONDS_MAX);
  }

  /** Computes this node's share of a namespace's own memory limit. */
  limitNamespace(namespace: NamespaceState): void {
    namespace.limit(memoryLimitOf(namespace, this.#memoryShares));
  }

  /** Marks the tenant active. To be called before its activity is counted. */
  wake(nowUs: number): void {
    this.isActive = true;
    if (this.byFamily === NOTHING_DONE) this.byFamily = familyCounts();
    this.#operationsRate.restart(this.operations, nowUs);
    this.#demandRate.restart(this.#demand, nowUs);
    this.#bytesRate.restart(this.bytesMoved - this.background.bytes, nowUs);
    this.cpuUsPerSecond = 0;
    this.cpuQuota?.restart(nowUs);
  }

  /**
   * @param isOperation whether the request counts towards the quota of operations
   * @returns the error if it is refused, by a quota or by load shedding
   */
  refusal(nowUs: number, isOperation = true): string | undefined {
    if (this.#isShed) {
      this.refused++;
      return overloaded(SHED_WAIT_MS);
    }
    const bytes = this.#bytesAllowed;
    if (bytes?.isInDebt(nowUs)) {
      this.refused++;
      this.countRefusal('bandwidth', nowUs);
      return `QUOTA bandwidth retry-after-ms=${bytes.waitMs()}`;
    }
    const operations = this.#operationsAllowed;
    if (!isOperation || operations === undefined || operations.take(nowUs)) return undefined;
    this.refused++;
    this.countRefusal('operations', nowUs);
    const waitMs = operations.waitMs();
    return OPS_REFUSALS.at(waitMs) ?? opsRefusal(waitMs);
  }

  get #demand(): number {
    return this.operations + this.refused - this.background.operations;
  }

  /** Like `refusal`, for background work. Such a refusal is no sign of a quota that is too low. */
  backgroundRefusal(nowUs: number): string | undefined {
    const bytesMs = this.#bytesAllowed?.spareWaitMs(nowUs) ?? 0;
    if (bytesMs > 0) return `QUOTA bandwidth retry-after-ms=${bytesMs}`;
    const waitMs = this.#operationsAllowed?.spareWaitMs(nowUs) ?? 0;
    return waitMs === 0 ? undefined : (OPS_REFUSALS.at(waitMs) ?? opsRefusal(waitMs));
  }

  chargeBackground(nowUs: number): void {
    this.background.operations++;
    this.#operationsAllowed?.chargeSpare(1, nowUs);
  }

  /** Charges the CPU time of background work. */
  chargeBackgroundCpu(durationUs: number, nowUs: number): void {
    if (this.cpuQuota === undefined) return;
    this.background.cpuUs += durationUs;
    this.cpuQuota.bucket.chargeSpare(durationUs, nowUs);
  }

  /** How long until the bandwidth quota is out of debt. */
  bandwidthDebtMs(nowUs: number): number {
    return debtMs(this.#bytesAllowed, nowUs);
  }

  /** Records bytes that passed although the bandwidth quota was in debt. */
  overdraw(bytes: number, nowUs: number): void {
    this.#overdraft?.charge(bytes, nowUs);
  }

  /** Whether both the bandwidth quota and its overdraft are used up. */
  isOverdrawn(nowUs: number): boolean {
    return this.#overdraft?.isInDebt(nowUs) === true && this.bandwidthDebtMs(nowUs) > 0;
  }

  /** Charges an operation that cannot be refused, which may put the quota in debt. */
  charge(nowUs: number): void {
    this.#operationsAllowed?.charge(1, nowUs);
  }

  /** How long until both rate quotas are out of debt. */
  debtMs(nowUs: number, isBackground = false): number {
    if (isBackground) {
      const buckets = [this.#operationsAllowed, this.#bytesAllowed];
      return Math.max(...buckets.map((bucket) => bucket?.spareWaitMs(nowUs) ?? 0));
    }
    return Math.max(debtMs(this.#operationsAllowed, nowUs), debtMs(this.#bytesAllowed, nowUs));
  }

  countRefusal(quota: keyof QuotaRefusalCounts, nowUs: number): void {
    (this.quotaRefusals ??= new QuotaRefusals()).count(quota, nowUs);
    this.recentLoad.refused(quota);
    if (quota !== 'connections') return;
    this.#connectionsRefused++;
    this.#refusalsEndUs = nowUs + REFUSED_WANTED_US;
  }

  /** How many more connections its clients ask for than this node's share allows. */
  get connectionsWanted(): number {
    return this.loginsWaiting + this.#connectionsRefused;
  }

  /** How long to pause a client after refusing a request of this size, to rate-limit refusals. */
  waitAfterRefusalMs(requestBytes: number, nowUs: number): number {
    if (this.#isShed) return SHED_WAIT_MS;
    this.#refusals.charge(1, nowUs);
    this.#bytesRefused.charge(requestBytes, nowUs);
    return Math.max(debtMs(this.#refusals, nowUs), debtMs(this.#bytesRefused, nowUs));
  }

  /** Charges bytes received or sent. Any excess over the quota becomes debt. */
  moved(bytes: number, nowUs: number, libraryName = ''): void {
    this.bytesMoved += bytes;
    if (this.#bytesAllowed === undefined) return;
    if (libraryName === BACKGROUND_LIBRARY) {
      this.background.bytes += bytes;
      this.#bytesAllowed.chargeSpare(bytes, nowUs);
    } else this.#bytesAllowed.charge(bytes, nowUs);
  }

  /** To be called about every quarter of a second while it is active. */
  sample(nowUs: number): void {
    if (nowUs >= this.#refusalsEndUs) this.#connectionsRefused = 0;
    this.#operationsRate.sample(this.operations, nowUs);
    this.#demandRate.sample(this.#demand, nowUs);
    this.#bytesRate.sample(this.bytesMoved - this.background.bytes, nowUs);
    this.cpuQuota?.sample(nowUs);
    const owed = (bucket?: TokenBucket): number => bucket?.spareDebt(nowUs) ?? 0;
    this.background.sample(nowUs, owed(this.#bytesAllowed), owed(this.#operationsAllowed));
  }

  /** Reported as demand, so that the node keeps a share to repay it with. */
  #owedOperations(): number {
    return Math.ceil(this.#operationsAllowed?.owed ?? 0);
  }

  /** @param keysOf how many keys of a domain clients see here */
  usage(keysOf: (domain: Domain) => number): TenantUsage {
    const { hits, misses, evicted } = this.keyCounts();
    const usage = {
      tenant: this.record.name,
      bytes: this.account.ownBytes,
      keys: 0,
      items: 0,
      opsPerSecond: this.#operationsRate.perSecond,
      demandPerSecond: this.#demandRate.perSecond + this.#owedOperations(),
      connections: this.connections,
      bandwidthPerSecond: this.#bytesRate.perSecond,
      ...(this.cpuQuota && { cpuDemandUs: this.cpuQuota.demandUsPerSecond }),
      used: {
        operations: this.operations,
        movedBytes: this.bytesMoved,
        processorMs: Math.round(this.cpuUs / 1000),
        processorUsPerSecond: this.cpuUsPerSecond,
      },
      hits,
      misses,
      evicted,
    };
    for (const domain of this.domains()) {
      usage.keys += keysOf(domain);
      usage.items += domain.items;
    }
    const bounded = [...this.namespaces.values()].flatMap(({ record, ownBytes }) =>
      record.maxMemoryBytes === undefined ? [] : { name: record.name, bytes: ownBytes },
    );
    return bounded.length === 0 ? usage : { ...usage, namespaces: bounded };
  }
}

/**
 * A node's limit: its share, but at most the whole quota. A share can be larger if it predates a
 * lowered quota.
 */
function limitOf(quota: number | undefined, share: number | undefined): number {
  return quota === undefined ? Infinity : Math.min(quota, share ?? quota);
}

function debtMs(bucket: TokenBucket | undefined, nowUs: number): number {
  return bucket?.isInDebt(nowUs) === true ? bucket.waitMs() : 0;
}
