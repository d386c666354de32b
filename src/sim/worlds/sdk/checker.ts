/**
 * Checks the results of services' calls against the origin's history and the clocks. A violation is
 * found inside a process's promises, so it is stored until the world asks for it.
 */
import type { CacheStats } from '../../../sdk/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import { uncoveredUntilUs } from '../cluster/suspended-clocks.ts';
import type { Effect } from '../cluster/streams.ts';
import { type AppliedWrite, FIRST_WRITE, type Origin } from './origin.ts';
import type {
  CallRecord,
  LoadRecord,
  ServiceCall,
  ServiceListener,
  ServiceSettings,
} from './types.ts';

/** The near cache's limit on staleness: see `sdk/reads/near-cache.ts`. */
const NEAR_US_MAX = 3_000_000;
/** A replica with more lag refuses reads: see `cacheNodeOptions`. */
const REPLICA_US_MAX = 5_000_000;
/** The allowance for late timers and slow clocks in what a process measures. */
const SLACK = 1.3;
/** The client's budgets: it retries at most one call in ten, and hedges one read in twenty. */
const RETRY_SHARE = 0.1;
const RETRIES_SAVED = 20;
const HEDGE_SHARE = 0.05;
const HEDGES_SAVED = 1;

export interface CheckerOptions {
  readonly simulation: Simulation;
  readonly settings: ServiceSettings;
  /** Cache nodes. */
  readonly nodes: readonly SimProcess[];
  readonly origin: () => Origin;
  /** The writes that nodes have applied to a key. */
  readonly effectsOf: (key: string) => readonly Effect[];
  /**
   * If two services' write-behinds are closer than this, either may win: when neither could reach
   * the cache, their ages are compared over a slow network.
   */
  readonly writesApartMs: number;
}

export class Checker implements ServiceListener {
  violation: OracleViolation | undefined;
  readonly #options: CheckerOptions;
  readonly #loads = new Map<number, LoadRecord>();
  /** By load: when a reader first got its value from the cache. */
  readonly #foundUs = new Map<number, number>();
  /** By key: the acknowledged writes. */
  readonly #done = new Map<string, CallRecord[]>();
  /** By key: the last write-behind that was accepted, and not abandoned. */
  readonly #accepted = new Map<string, CallRecord>();
  /** By write id: all write-behinds, accepted or not. */
  readonly #behind = new Map<string, CallRecord>();
  /** Services that have died without a journal, and so lost their pending writes. */
  readonly #forgetful = new Set<string>();
  /**
   * Whether a service has died, perhaps before it updated the cache after a write to the origin.
   */
  #hasEnded = false;
  /** The times of failovers, which may lose acknowledged writes. */
  readonly #failoversUs: number[] = [];
  /** The largest skew so far between the nodes' wall clocks. */
  #wallsApartUs = 0;

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  onLoad(load: LoadRecord): void {
    this.#loads.set(load.load, load);
  }

  onCall(call: CallRecord): void {
    this.#options.simulation.reachable(`sdk: a call is ${call.outcome}`);
    this.#recordClockSkew();
    if (call.kind === 'read' || call.kind === 'get') {
      const isNothing = call.kind === 'get' && call.outcome === 'absent';
      if (call.outcome === 'failed' || isNothing) return;
      if (this.#accepted.has(call.key)) this.#checkReadBehind(call);
      else this.#checkRead(call);
    } else if (call.kind === 'behind') {
      if (call.write !== undefined) this.#behind.set(call.write, call);
      if (call.outcome === 'written') this.#accept(call);
    } else if (call.outcome === 'written') {
      this.#done.set(call.key, [...(this.#done.get(call.key) ?? []), call]);
    }
  }

  onGivenUp(_service: string, write: string): void {
    for (const [key, call] of this.#accepted) {
      if (call.write === write) this.#accepted.delete(key);
    }
  }

  onOverdue(service: string, { kind, key }: ServiceCall): void {
    this.#violated('overdue', `the call ${kind} ${key} of ${service} exceeded its timeout`);
  }

  failedOver(): void {
    this.#failoversUs.push(this.#options.simulation.queue.nowUs);
  }

  /** A service that dies loses its pending write-behinds, unless it has a journal. */
  ended(service: string): void {
    this.#hasEnded = true;
    if (this.#options.settings.journal === true) return;
    this.#forgetful.add(service);
    for (const [key, call] of this.#accepted) {
      if (call.service === service) this.#accepted.delete(key);
    }
  }

  checkBudgets(service: string, { calls, retries, takeovers, hedges }: CacheStats): void {
    if (retries - takeovers > RETRIES_SAVED + RETRY_SHARE * calls) {
      this.#violated('budget', `${service} retried ${retries} of ${calls} calls`);
    } else if (hedges > HEDGES_SAVED + HEDGE_SHARE * calls) {
      this.#violated('budget', `${service} hedged ${hedges} of ${calls} reads`);
    }
  }

  /** The keys that have an accepted write-behind. */
  get keysBehind(): string[] {
    return [...this.#accepted.keys()];
  }

  /** Call once no write is pending. */
  checkWritesBehind(): void {
    for (const [key, call] of this.#accepted) {
      const last = this.#options.origin().history(key).at(-1)?.write ?? '';
      if (!this.#isOlder(last, call)) continue;
      const message = `${call.write} was accepted from ${call.service}, but the origin has ${last}`;
      this.#violated('write-behind', `${key}: ${message}`);
    }
  }

  /** Among writes of several services, the one that began last wins. */
  #accept(call: CallRecord): void {
    const before = this.#accepted.get(call.key);
    const isLater =
      before?.service === call.service
        ? numberOf(call.write ?? '') > numberOf(before.write ?? '')
        : call.atUs > (before?.atUs ?? -1);
    if (isLater) this.#accepted.set(call.key, call);
  }

  /** Whether `write` had ended, or the same service had made it, before the accepted one began. */
  #isOlder(write: string, accepted: CallRecord): boolean {
    const [service] = write.split('.');
    const other = this.#behind.get(write);
    // After a restart, a service can order its earlier writes only by their age.
    if (service === accepted.service && !this.#hasEnded) {
      if (numberOf(write) >= numberOf(accepted.write ?? '')) return false;
      // Another service may have taken it for the newest, and saved it instead of its own.
      const isShared = [...this.#behind.values()].some(
        (call) => call.key === accepted.key && call.service !== service,
      );
      return !(isShared && this.#mayHaveLostOrder(other ?? accepted));
    }
    // Unless it is the initial value, its service died during the call.
    if (other === undefined) return write === FIRST_WRITE;
    const { writesApartMs } = this.#options;
    const apartUs = accepted.atUs - other.endedUs;
    if (apartUs <= writesApartMs * 1000 + this.#wallsApartUs) return false;
    // A save that the service had sent may have reached the origin after its death.
    if (this.#forgetful.has(service)) return false;
    return !this.#mayHaveLostOrder(other);
  }

  /**
   * Whether the cache may have lost the order of later writes, as in a failover without quorum
   * acks.
   */
  #mayHaveLostOrder({ atUs }: CallRecord): boolean {
    const { settings, nodes } = this.#options;
    if (uncoveredUntilUs(nodes) > atUs) return true;
    return settings.tenant !== 'quorum' && this.#failoversUs.some((failedUs) => failedUs >= atUs);
  }

  /** Write-behind keys are read only after the origin has all writes. */
  #checkReadBehind({ service, key, write }: CallRecord): void {
    const { settings, nodes } = this.#options;
    const last = this.#options.origin().history(key).at(-1)?.write;
    const mayLose = settings.tenant !== 'quorum' && this.#failoversUs.length > 0;
    if (write === last || mayLose || this.#hasEnded) return;
    if (uncoveredUntilUs(nodes) > 0) return;
    this.#violated(
      'write-behind',
      `${service} read ${write} at ${key}, but the origin has ${last}`,
    );
  }

  #checkRead(read: CallRecord): void {
    const history = this.#options.origin().history(read.key);
    const seen = placeOf(read, history);
    const what = `${read.service} read ${read.write ?? 'nothing'} (${read.outcome}) at ${read.key}`;
    if (seen === -1) {
      this.#violated('old-value', `${what}, which the key never held`);
      return;
    }
    for (const write of this.#done.get(read.key) ?? []) {
      const isLater = history.findLastIndex((each) => each.write === write.write) > seen;
      if (!isLater || write.endedUs >= read.askedUs || this.#isExcused(write, read)) continue;
      const agoMs = Math.round((read.askedUs - write.endedUs) / 1000);
      const message = `though ${write.write} (${write.kind}) of ${write.service} completed`;
      this.#violated('old-value', `${what}, ${message} ${agoMs} ms before`);
      return;
    }
    this.#checkAge(read, what);
  }

  /** Whether the read may return the older value although the write was acknowledged. */
  #isExcused(write: CallRecord, read: CallRecord): boolean {
    const { settings, nodes } = this.#options;
    const isNear = settings.nearTtlMs > 0;
    const nearUs = NEAR_US_MAX * SLACK + this.#missedUs(read, write.endedUs);
    if (isNear && read.askedUs < write.endedUs + nearUs) return true;
    const isOfReplica = settings.hedge && read.kind === 'get';
    if (isOfReplica && read.askedUs < write.endedUs + REPLICA_US_MAX * SLACK) return true;
    if (uncoveredUntilUs(nodes) > write.atUs) return true;
    // A value loaded after the write was also stored after it, so a failover cannot explain it.
    const load = this.#loads.get(read.load);
    if (load !== undefined && load.endedUs > write.endedUs) return false;
    return this.#failoversUs.some((atUs) => atUs >= write.atUs && atUs <= read.endedUs);
  }

  #checkAge(read: CallRecord, what: string): void {
    const storedUs =
      this.#loads.get(read.load)?.endedUs ??
      this.#done.get(read.key)?.find(({ write }) => write === read.write)?.endedUs;
    if (storedUs === undefined) return;
    const { ttlMs, graceMs, timeoutMs, nearTtlMs } = this.#options.settings;
    // It may be stored as late as the client's timeout allows.
    const livesUs = (ttlMs + graceMs + timeoutMs) * 1000 * SLACK;
    // A near cache learns that a value from `GET` has expired only by an invalidation.
    const nearUs = nearTtlMs > 0 && read.kind === 'get' ? NEAR_US_MAX * SLACK : 0;
    const ageUs = read.askedUs - storedUs;
    const lateUs = Math.max(0, this.#filledUs(read) - storedUs - timeoutMs * 1000);
    const unknownUs = this.#wallsApartUs + this.#missedUs(read, storedUs);
    if (ageUs <= lateUs + livesUs + nearUs + unknownUs) return;
    this.#violated('expired', `${what}, ${Math.round(ageUs / 1000)} ms after it was stored`);
  }

  /**
   * How long both of the reader's clocks were stopped since then, which its near cache cannot see.
   */
  #missedUs({ service, outcome }: CallRecord, sinceUs: number): number {
    if (outcome !== 'near') return 0;
    const lapses = this.#options.simulation.processNamed(service)?.clock.lapses ?? [];
    return lapses
      .filter(({ untilUs }) => untilUs > sinceUs)
      .reduce((sum, { fromUs, untilUs }) => sum + untilUs - fromUs, 0);
  }

  /**
   * When a node first stored the value of the read's load; 0 if there was no load. The TTL starts
   * then, which can be after the client's timeout if the request or the node stalled. Writes of a
   * primary without replicas are not observed, so the first hit serves as an upper bound.
   */
  #filledUs({ key, load, outcome, endedUs }: CallRecord): number {
    if (load === 0) return 0;
    if (outcome !== 'loaded' && !this.#foundUs.has(load)) this.#foundUs.set(load, endedUs);
    const mark = `"load":${load},`;
    const stored = this.#options.effectsOf(key).find(({ value }) => value?.includes(mark));
    return stored?.atUs ?? this.#foundUs.get(load) ?? 0;
  }

  /** Expiry times are replicated as wall times, so clock skew between nodes can extend a TTL. */
  #recordClockSkew(): void {
    const walls = this.#options.nodes.map(({ clock }) => clock.wallUs());
    const apartUs = Math.max(...walls) - Math.min(...walls);
    this.#wallsApartUs = Math.max(this.#wallsApartUs, apartUs);
  }

  #violated(oracle: string, message: string): void {
    this.violation ??= new OracleViolation(oracle, message);
  }
}

/** The index of the value read in the key's history; -1 if the origin never had it. */
function placeOf({ write, endedUs }: CallRecord, history: readonly AppliedWrite[]): number {
  if (write !== undefined) return history.findLastIndex((each) => each.write === write);
  return history.findLastIndex(({ value, atUs }) => value === undefined && atUs <= endedUs);
}

/** Writes of a process are numbered: `s1.12`. */
function numberOf(write: string): number {
  return Number(write.split('.').at(1) ?? 0);
}
