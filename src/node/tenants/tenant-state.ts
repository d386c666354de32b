/** One tenant on this node: what it may use, and what it does use. Pure. */
import {
  PRIORITY_WEIGHTS,
  type Priority,
  type QuotaRefusalCounts,
  type QuotaShare,
  type Tenant,
  type TenantUsage,
} from '../../cluster/index.ts';
import { DomainAccount, type Domain } from '../../engine/index.ts';
import { AccessLog } from '../access/access-log.ts';
import { COMMAND_GROUPS } from '../command/groups.ts';
import { RecentRate } from '../reports/recent-rate.ts';
import { NO_KEY_COUNTS, sumKeyCounts, type KeyCounts } from './key-counts.ts';
import { QuotaRefusals } from './quota-refusals.ts';
import type { ServiceCounter } from './service-counter.ts';
import type { NamespaceState } from './tenants.ts';
import { TokenBucket } from './token-bucket.ts';

/** This many refusals cost a node about a hundredth of its processor, whatever the quota. */
const REFUSALS_PER_SECOND_MIN = 1000;
/** A rate that nothing reaches. */
const UNLIMITED = 2 ** 50;

/**
 * A node lends a tenant so many seconds' worth of its share, and at most its equal part of one second's
 * worth of the whole quota: calls come in bursts, and the leader hears of them only later. Where
 * others use up the quota the share is small, and so is what is lent.
 */
const LENT_SECONDS = 4;
/**
 * The part of that equal share that is lent at least: clients also ask nodes that lead no shards
 * yet.
 */
const LENT_MIN = 0.4;
/** A node that has most of the quota lends this much of its share, even beyond its equal part. */
const LENT_SECONDS_MIN = 0.45;

/** Operations carried out, those of them that ended with an error, and those over a quota. */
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
/** How long a client waits that was refused for want of priority. */
const SHED_WAIT_MS = 250;

export class TenantState {
  record: Tenant;
  readonly namespaces = new Map<string, NamespaceState>();
  /** Whether any of what it asks for is limited: all else is skipped while nothing is. */
  isLimited = false;
  /** Whether its writes ask more of replication than to be passed on. */
  hasDurabilityRules = false;
  /** Operations carried out, and those refused. */
  operations = 0;
  refused = 0;
  /** Undefined until a quota has refused something. */
  quotaRefusals: QuotaRefusals | undefined;
  /** Operations that a proxy has counted. */
  carried = 0;
  /** By `COMMAND_GROUPS`, from when it first did something: most tenants never do. */
  byFamily: FamilyCounts = NOTHING_DONE;
  /** Undefined: it has no objectives. */
  service: ServiceCounter | undefined;
  /** Bytes of requests and replies. */
  bytesMoved = 0;
  /** What they have taken of the processor while others shared the node; see `TenantTurns`. */
  busyUs = 0;
  /** Its part of the processor time of this process. */
  processorUs = 0;
  connections = 0;
  /** Whether its rates are followed: since it did something, until it has been still for a while. */
  isActive = false;
  connectionsMax = Infinity;
  /** Logins that wait for a larger share of its connection quota. */
  loginsWaiting = 0;
  /** Connections refused in the current series, and when that ends unless another is refused. */
  #connectionsRefused = 0;
  #refusalsEndUs = 0;
  readonly accessLog = new AccessLog();
  /** What all of its namespaces hold together, and may. */
  readonly account: DomainAccount;
  #countsOfRemoved = NO_KEY_COUNTS;
  #priority: Priority = 'normal';
  /** How much of the processor it has beside others. */
  weight = PRIORITY_WEIGHTS.normal;
  #isShed = false;
  #share: QuotaShare | undefined;
  /** Undefined: nobody has told them since the node's shards have changed. */
  #memoryShares: QuotaShare | undefined;
  /** The node has just come to lead shards: see `Tenants.mapChanged`. */
  #isSettling = false;
  /** The share was given before it came to lead them, perhaps for none at all. */
  #isShareOfBefore = false;
  #shareEndsUs = Infinity;
  #operationsAllowed: TokenBucket | undefined;
  #bytesAllowed: TokenBucket | undefined;
  /** Refusals, which its clients pay for by waiting. */
  readonly #refusals = new TokenBucket(REFUSALS_PER_SECOND_MIN, 0);
  /** Bytes of refused requests, which had to be read all the same. */
  readonly #bytesRefused = new TokenBucket(UNLIMITED, 0);
  readonly #operationsRate = new RecentRate();
  readonly #demandRate = new RecentRate();
  readonly #bytesRate = new RecentRate();
  readonly #processorRate = new RecentRate();

  constructor(record: Tenant, account = new DomainAccount()) {
    this.record = record;
    this.account = account;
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

  get isShed(): boolean {
    return this.#isShed;
  }

  /** Whether it is refused for now, since tenants of a higher priority have to wait. */
  set isShed(isShed: boolean) {
    this.#isShed = isShed;
    this.#lookLimited();
  }

  #lookLimited(): void {
    const quotas = [this.#operationsAllowed, this.#bytesAllowed];
    this.isLimited = this.#isShed || quotas.some((quota) => quota !== undefined);
  }

  /** What the leader gave this node of its quotas; undefined until it has. */
  get share(): QuotaShare | undefined {
    return this.#share;
  }

  /** This node's part of its quotas, good until then. */
  setShare(share: QuotaShare, endsUs: number): void {
    this.#share = share;
    if (!this.#isSettling) this.#memoryShares = share;
    this.#shareEndsUs = endsUs;
    this.#isShareOfBefore = false;
  }

  /** `limit` is to follow. */
  setConnectionShare(connections: number): void {
    this.#share = { ...this.#share, tenant: this.record.name, connections };
  }

  /** `limit` is to follow. */
  set isSettling(isSettling: boolean) {
    this.#isSettling = isSettling;
    if (!isSettling) return;
    this.#memoryShares = undefined;
    this.#isShareOfBefore = true;
  }

  /**
   * Whether the share has become old with this moment; `limit` is to follow then. The leader renews none for
   * a tenant that does nothing: that one begins again with an equal part of each rate, as a new one does.
   */
  ages(nowUs: number): boolean {
    if (this.#share === undefined || nowUs < this.#shareEndsUs) return false;
    this.#shareEndsUs = Infinity;
    const { opsPerSecond: _operations, bandwidthBytes: _bytes, ...held } = this.#share;
    if (!this.isActive) this.#share = held;
    return true;
  }

  /** When its share becomes old; Infinity: it is so already, or there is none. */
  get shareEndsUs(): number {
    return this.#shareEndsUs;
  }

  /**
   * Works out the limits: the share that the leader gave last, however long ago that was, and
   * an equal part of each rate among the nodes where no share has come yet for the shards that it leads.
   * Of memory it is all then, since what is evicted is gone; and of everything while the node settles.
   */
  limit(nodes: number, nowUs: number): void {
    const { maxQps, maxBandwidthBytes, maxConnections, maxMemoryBytes } = this.record;
    const share = this.#share;
    const bucketOf = (
      bucket: TokenBucket | undefined,
      quota: number | undefined,
      given: number | undefined,
    ): TokenBucket | undefined => {
      if (quota === undefined) return undefined;
      const equal = quota / nodes;
      const own = Math.max(given ?? equal, this.#isShareOfBefore ? equal : 0);
      const rate = this.#isSettling ? quota : own;
      const forBursts = Math.min(equal, Math.max(rate * LENT_SECONDS, equal * LENT_MIN));
      const lent = Math.max(forBursts, own * LENT_SECONDS_MIN);
      if (bucket === undefined) return new TokenBucket(rate, nowUs, lent);
      bucket.setRate(rate, nowUs, lent);
      return bucket;
    };
    this.#operationsAllowed = bucketOf(this.#operationsAllowed, maxQps, share?.opsPerSecond);
    this.#bytesAllowed = bucketOf(this.#bytesAllowed, maxBandwidthBytes, share?.bandwidthBytes);
    const refusalsPerSecond = this.#operationsAllowed?.ratePerSecond ?? 0;
    this.#refusals.setRate(Math.max(REFUSALS_PER_SECOND_MIN, refusalsPerSecond), nowUs);
    this.#bytesRefused.setRate(this.#bytesAllowed?.ratePerSecond ?? UNLIMITED, nowUs);
    this.connectionsMax =
      maxConnections === undefined
        ? Infinity
        : this.#isSettling
          ? maxConnections
          : (share?.connections ?? Math.ceil(maxConnections / nodes));
    this.account.bytesMax =
      maxMemoryBytes === undefined ? Infinity : (this.#memoryShares?.memoryBytes ?? maxMemoryBytes);
    for (const namespace of this.namespaces.values()) this.limitNamespace(namespace);
    const { ack, maxUnreplicated: bound } = this.record;
    this.hasDurabilityRules =
      ack !== 'primary' || bound.ms !== undefined || bound.bytes !== undefined;
    this.#lookLimited();
  }

  /** Works out what a namespace may hold here of its own bound. */
  limitNamespace(namespace: NamespaceState): void {
    const { name } = namespace.record;
    namespace.limit(this.#memoryShares?.namespaces?.find((share) => share.name === name)?.bytes);
  }

  /** It does something: to be called before that is counted. */
  wake(nowUs: number): void {
    this.isActive = true;
    if (this.byFamily === NOTHING_DONE) this.byFamily = familyCounts();
    this.#operationsRate.restart(this.operations, nowUs);
    this.#demandRate.restart(this.operations + this.refused, nowUs);
    this.#bytesRate.restart(this.bytesMoved, nowUs);
    this.#processorRate.restart(this.processorUs, nowUs);
  }

  /** @returns the error where an operation is not carried out now: it is over a quota, or others go first */
  refusal(nowUs: number): string | undefined {
    if (this.#isShed) {
      this.refused++;
      return `OVERLOADED the node serves tenants of a higher priority first; retry-after-ms=${SHED_WAIT_MS}`;
    }
    const bytes = this.#bytesAllowed;
    if (bytes?.isInDebt(nowUs)) {
      this.refused++;
      this.countRefusal('bandwidth', nowUs);
      return `QUOTA bandwidth retry-after-ms=${bytes.waitMs()}`;
    }
    const operations = this.#operationsAllowed;
    if (operations === undefined || operations.take(nowUs)) return undefined;
    this.refused++;
    this.countRefusal('operations', nowUs);
    return `QUOTA ops retry-after-ms=${operations.waitMs()}`;
  }

  /** Takes an operation that is not refused. The quota may come to owe it. */
  charge(nowUs: number): void {
    this.#operationsAllowed?.charge(1, nowUs);
  }

  /** How long until both rate quotas are out of debt. */
  debtMs(nowUs: number): number {
    return Math.max(debtMs(this.#operationsAllowed, nowUs), debtMs(this.#bytesAllowed, nowUs));
  }

  countRefusal(quota: keyof QuotaRefusalCounts, nowUs: number): void {
    (this.quotaRefusals ??= new QuotaRefusals()).count(quota, nowUs);
    if (quota !== 'connections') return;
    this.#connectionsRefused++;
    this.#refusalsEndUs = nowUs + REFUSED_WANTED_US;
  }

  /** How many more connections its clients ask for than this node's share allows. */
  get connectionsWanted(): number {
    return this.loginsWaiting + this.#connectionsRefused;
  }

  /**
   * How long a client is to wait that was refused a request of so many bytes now: no more are refused a
   * second than allowed.
   */
  waitAfterRefusalMs(requestBytes: number, nowUs: number): number {
    if (this.#isShed) return SHED_WAIT_MS;
    this.#refusals.charge(1, nowUs);
    this.#bytesRefused.charge(requestBytes, nowUs);
    return Math.max(debtMs(this.#refusals, nowUs), debtMs(this.#bytesRefused, nowUs));
  }

  /** Bytes that have come or gone: what is over the quota has to be made up for. */
  moved(bytes: number, nowUs: number): void {
    this.bytesMoved += bytes;
    this.#bytesAllowed?.charge(bytes, nowUs);
  }

  /** To be called about every quarter of a second while it is active. */
  sample(nowUs: number): void {
    if (nowUs >= this.#refusalsEndUs) this.#connectionsRefused = 0;
    this.#operationsRate.sample(this.operations, nowUs);
    this.#demandRate.sample(this.operations + this.refused, nowUs);
    this.#bytesRate.sample(this.bytesMoved, nowUs);
    this.#processorRate.sample(this.processorUs, nowUs);
  }

  /** Told as demand, so that the node keeps a share to pay it back with. */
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
      used: {
        operations: this.operations,
        movedBytes: this.bytesMoved,
        processorMs: Math.round(this.processorUs / 1000),
        processorUsPerSecond: this.#processorRate.perSecond,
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

function debtMs(bucket: TokenBucket | undefined, nowUs: number): number {
  return bucket?.isInDebt(nowUs) === true ? bucket.waitMs() : 0;
}
