/**
 * Judges what services were told by what the origin and the clocks know. A violation is kept until
 * the world asks for it, since it is found within promises of a process.
 */
import type { CacheStats } from '../../../sdk/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import { misledUntilUs } from '../cluster/misled.ts';
import type { Effect } from '../cluster/streams.ts';
import { type AppliedWrite, FIRST_WRITE, type Origin } from './origin.ts';
import type {
  CallRecord,
  LoadRecord,
  ServiceCall,
  ServiceListener,
  ServiceSettings,
} from './types.ts';

/** The near cache's promise: see `sdk/reads/near-cache.ts`. */
const NEAR_US_MAX = 3_000_000;
/** A replica that is further behind refuses: see `cacheNodeOptions`. */
const REPLICA_US_MAX = 5_000_000;
/** What timers and slow clocks of a process may add to what it measures. */
const SLACK = 1.3;
/** The client's promise: a tenth of its calls is tried again, and one in twenty reads asked twice. */
const RETRY_SHARE = 0.1;
const RETRIES_SAVED = 20;
const HEDGE_SHARE = 0.05;
const HEDGES_SAVED = 1;

export interface JudgeOptions {
  readonly simulation: Simulation;
  readonly settings: ServiceSettings;
  /** Cache nodes. */
  readonly nodes: readonly SimProcess[];
  readonly origin: () => Origin;
  /** What nodes have written to a key. */
  readonly effectsOf: (key: string) => readonly Effect[];
  /**
   * Of two services' writes behind that come closer to each other, either may be the last one: where the
   * cache was away for both, their ages are compared over a slow network.
   */
  readonly writesApartMs: number;
}

export class Judge implements ServiceListener {
  violation: OracleViolation | undefined;
  readonly #options: JudgeOptions;
  readonly #loads = new Map<number, LoadRecord>();
  /** By load: when a reader first had its value from the cache. */
  readonly #foundUs = new Map<number, number>();
  /** By key: writes whose callers were told that they are done. */
  readonly #done = new Map<string, CallRecord[]>();
  /** By key: the last write behind that was accepted, and not given up. */
  readonly #accepted = new Map<string, CallRecord>();
  /** By write: all that were written behind, accepted or not. */
  readonly #behind = new Map<string, CallRecord>();
  /** Services that have ended with what they had kept to write later. */
  readonly #forgetful = new Set<string>();
  /** A service has ended, perhaps before it could tell the cache what the origin has. */
  #hasEnded = false;
  /** When a shard went to a copy that may lack what was acknowledged. */
  readonly #failoversUs: number[] = [];
  /** How far wall clocks of nodes have ever been apart. */
  #wallsApartUs = 0;

  constructor(options: JudgeOptions) {
    this.#options = options;
  }

  onLoad(load: LoadRecord): void {
    this.#loads.set(load.load, load);
  }

  onCall(call: CallRecord): void {
    this.#options.simulation.reachable(`sdk: a call is ${call.outcome}`);
    this.#lookAtClocks();
    if (call.kind === 'read' || call.kind === 'get') {
      const isNothing = call.kind === 'get' && call.outcome === 'absent';
      if (call.outcome === 'failed' || isNothing) return;
      if (this.#accepted.has(call.key)) this.#judgeReadBehind(call);
      else this.#judgeRead(call);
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

  /** With its process ends what it has kept to write later, but for what is in its journal. */
  ended(service: string): void {
    this.#hasEnded = true;
    if (this.#options.settings.journal === true) return;
    this.#forgetful.add(service);
    for (const [key, call] of this.#accepted) {
      if (call.service === service) this.#accepted.delete(key);
    }
  }

  judgeBudgets(service: string, { calls, retries, takeovers, hedges }: CacheStats): void {
    if (retries - takeovers > RETRIES_SAVED + RETRY_SHARE * calls) {
      this.#violated('budget', `${service} retried ${retries} of ${calls} calls`);
    } else if (hedges > HEDGES_SAVED + HEDGE_SHARE * calls) {
      this.#violated('budget', `${service} hedged ${hedges} of ${calls} reads`);
    }
  }

  /** Keys that were written behind. */
  get keysBehind(): string[] {
    return [...this.#accepted.keys()];
  }

  /** Once nothing waits to be written. */
  judgeWritesBehind(): void {
    for (const [key, call] of this.#accepted) {
      const last = this.#options.origin().history(key).at(-1)?.write ?? '';
      if (!this.#isOlder(last, call)) continue;
      const message = `${call.write} was accepted from ${call.service}, but the origin has ${last}`;
      this.#violated('write-behind', `${key}: ${message}`);
    }
  }

  /** Of several services' writes the one counts that began last. */
  #accept(call: CallRecord): void {
    const before = this.#accepted.get(call.key);
    const isLater =
      before?.service === call.service
        ? numberOf(call.write ?? '') > numberOf(before.write ?? '')
        : call.atUs > (before?.atUs ?? -1);
    if (isLater) this.#accepted.set(call.key, call);
  }

  /** Whether this write was over, or made by the same service before, when the accepted one began. */
  #isOlder(write: string, accepted: CallRecord): boolean {
    const [service] = write.split('.');
    const other = this.#behind.get(write);
    // One that was started anew knows its earlier writes by their age alone.
    if (service === accepted.service && !this.#hasEnded) {
      if (numberOf(write) >= numberOf(accepted.write ?? '')) return false;
      // Another service may have taken it for the newest, and brought it in place of its own.
      const isShared = [...this.#behind.values()].some(
        (call) => call.key === accepted.key && call.service !== service,
      );
      return !(isShared && this.#mayHaveLostOrder(other ?? accepted));
    }
    // Its service has ended in the middle of it.
    if (other === undefined) return write === FIRST_WRITE;
    const { writesApartMs } = this.#options;
    const apartUs = accepted.atUs - other.endedUs;
    if (apartUs <= writesApartMs * 1000 + this.#wallsApartUs) return false;
    // What it had sent to the origin may have come there after its end.
    if (this.#forgetful.has(service)) return false;
    return !this.#mayHaveLostOrder(other);
  }

  /** Whether the cache may have lost which writes came after this one: a failover may, unless a quorum has it. */
  #mayHaveLostOrder({ atUs }: CallRecord): boolean {
    const { settings, nodes } = this.#options;
    if (misledUntilUs(nodes) > atUs) return true;
    return settings.tenant !== 'quorum' && this.#failoversUs.some((failedUs) => failedUs >= atUs);
  }

  /** What is written behind is read once the origin has it all. */
  #judgeReadBehind({ service, key, write }: CallRecord): void {
    const { settings, nodes } = this.#options;
    const last = this.#options.origin().history(key).at(-1)?.write;
    const mayLose = settings.tenant !== 'quorum' && this.#failoversUs.length > 0;
    if (write === last || mayLose || this.#hasEnded) return;
    if (misledUntilUs(nodes) > 0) return;
    this.#violated(
      'write-behind',
      `${service} read ${write} at ${key}, but the origin has ${last}`,
    );
  }

  #judgeRead(read: CallRecord): void {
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
    this.#judgeAge(read, what);
  }

  /** Whether the value may still be there though the write was done. */
  #isExcused(write: CallRecord, read: CallRecord): boolean {
    const { settings, nodes } = this.#options;
    const isNear = settings.nearTtlMs > 0;
    const nearUs = NEAR_US_MAX * SLACK + this.#missedUs(read, write.endedUs);
    if (isNear && read.askedUs < write.endedUs + nearUs) return true;
    const isOfReplica = settings.hedge && read.kind === 'get';
    if (isOfReplica && read.askedUs < write.endedUs + REPLICA_US_MAX * SLACK) return true;
    if (misledUntilUs(nodes) > write.atUs) return true;
    // What was loaded later than the write was stored later, too: that no failover brings back.
    const load = this.#loads.get(read.load);
    if (load !== undefined && load.endedUs > write.endedUs) return false;
    return this.#failoversUs.some((atUs) => atUs >= write.atUs && atUs <= read.endedUs);
  }

  #judgeAge(read: CallRecord, what: string): void {
    const storedUs =
      this.#loads.get(read.load)?.endedUs ??
      this.#done.get(read.key)?.find(({ write }) => write === read.write)?.endedUs;
    if (storedUs === undefined) return;
    const { ttlMs, graceMs, timeoutMs, nearTtlMs } = this.#options.settings;
    // It may be stored as late as the client's timeout allows.
    const livesUs = (ttlMs + graceMs + timeoutMs) * 1000 * SLACK;
    // A near cache hears that a value it got by `GET` has ended as of any other change.
    const nearUs = nearTtlMs > 0 && read.kind === 'get' ? NEAR_US_MAX * SLACK : 0;
    const ageUs = read.askedUs - storedUs;
    const lateUs = Math.max(0, this.#filledUs(read) - storedUs - timeoutMs * 1000);
    const unknownUs = this.#wallsApartUs + this.#missedUs(read, storedUs);
    if (ageUs <= lateUs + livesUs + nearUs + unknownUs) return;
    this.#violated('expired', `${what}, ${Math.round(ageUs / 1000)} ms after it was stored`);
  }

  /** For how long both clocks of the reader have stood still since then: its near cache cannot know of that. */
  #missedUs({ service, outcome }: CallRecord, sinceUs: number): number {
    if (outcome !== 'near') return 0;
    const lapses = this.#options.simulation.processNamed(service)?.clock.lapses ?? [];
    return lapses
      .filter(({ untilUs }) => untilUs > sinceUs)
      .reduce((sum, { fromUs, untilUs }) => sum + untilUs - fromUs, 0);
  }

  /**
   * When a node first stored what the read's load has brought; 0: no load has. Its time begins then, which
   * is after the client's timeout where the request was held up, or the node was. What a primary without
   * replicas writes is not seen: that was stored when it was first found, at the latest.
   */
  #filledUs({ key, load, outcome, endedUs }: CallRecord): number {
    if (load === 0) return 0;
    if (outcome !== 'loaded' && !this.#foundUs.has(load)) this.#foundUs.set(load, endedUs);
    const mark = `"load":${load},`;
    const stored = this.#options.effectsOf(key).find(({ value }) => value?.includes(mark));
    return stored?.atUs ?? this.#foundUs.get(load) ?? 0;
  }

  /** The time when a value ends goes from node to node, each with a wall clock of its own. */
  #lookAtClocks(): void {
    const walls = this.#options.nodes.map(({ clock }) => clock.wallUs());
    const apartUs = Math.max(...walls) - Math.min(...walls);
    this.#wallsApartUs = Math.max(this.#wallsApartUs, apartUs);
  }

  #violated(oracle: string, message: string): void {
    this.violation ??= new OracleViolation(oracle, message);
  }
}

/** The place of what was read in the order of writes; -1: the origin never had it. */
function placeOf({ write, endedUs }: CallRecord, history: readonly AppliedWrite[]): number {
  if (write !== undefined) return history.findLastIndex((each) => each.write === write);
  return history.findLastIndex(({ value, atUs }) => value === undefined && atUs <= endedUs);
}

/** Writes of a process are numbered: `s1.12`. */
function numberOf(write: string): number {
  return Number(write.split('.').at(1) ?? 0);
}
