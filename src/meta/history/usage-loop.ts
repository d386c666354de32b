/**
 * Adds up the usage that nodes and proxies send, stores it every minute or few, and marks the days
 * on which some may be missing. `model/usage-record.ts` has the protocol.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  bootFingerprint,
  dayOf,
  hasFeature,
  METADATA_KEYS,
  oldestDayAt,
  USAGE_DAYS_KEPT,
  type UsageAnswer,
  type UsageCall,
  type UsageSource,
} from '../../model/index.ts';
import { Change, type ControllerLoop, type LoopStep, type LoopTime } from '../change/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';
import { SampledUsage } from './sampled-usage.ts';
import { UsageTotals } from './usage-totals.ts';

const WRITE_US = 60_000_000;
/** The same if there are more tenants than one record has. */
const WRITE_MANY_US = 300_000_000;
/** After an election, members need this long to send their batches again. */
const FIRST_WRITE_US = 15_000_000;
/** After the end of a process, which cannot send anything again. Its failover goes first. */
const ENDED_WRITE_US = 3_000_000;
/** A running member that sends no usage for this long runs an older release. */
const SILENT_US = 120_000_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** A process, as this leader knows it. */
interface Source {
  readonly name: string;
  /** The number of its last batch in the totals. */
  batch: number;
  isEnded: boolean;
  /** Batches were lost, as in a restore of the metadata. */
  hasGap: boolean;
  heardAtUs: number;
}

export class UsageLoop implements ControllerLoop {
  readonly name = 'usage';
  readonly #sampled = new SampledUsage();
  readonly #sampledTotals = new UsageTotals(false);
  readonly #totals = new UsageTotals(true);
  /** By the fingerprint of the boot id. */
  readonly #sources = new Map<string, Source>();
  /** Processes that are registered and not down. */
  #running: ReadonlySet<string> = new Set();
  #nodesSeen = -1;
  #nowUs = 0;
  #writeAtUs: number | undefined;
  #afterCommit: ((state: ClusterState) => void) | undefined;

  take({ id, bootId, stored, batch, usage, isFinal }: UsageCall, state: ClusterState): UsageAnswer {
    const boot = bootFingerprint(bootId);
    const source = this.#sourceOf(boot, state.nodes.get(id)?.name ?? id, state);
    source.heardAtUs = this.#nowUs;
    source.hasGap ||= stored > source.batch;
    source.batch = Math.max(source.batch, stored);
    if (usage.length > 0 && batch === source.batch + 1) {
      for (const { day, ...own } of usage) this.#totals.add(day, own);
      source.batch = batch;
    }
    source.isEnded = isFinal && batch === source.batch;
    if (source.isEnded) this.#writeSoon();
    return { received: source.batch, stored: state.usageSources.get(boot)?.batch ?? 0 };
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const isExact = hasFeature(state.featureVersion, 'usageBatches');
    this.#nowUs = nowUs;
    this.#writeAtUs ??= nowUs + (isExact ? FIRST_WRITE_US : WRITE_US);
    // A loop is not stepped while its commit is in flight.
    this.#afterCommit?.(state);
    this.#afterCommit = undefined;
    if (isExact) this.#followMembers(state, wallMs);
    else
      for (const it of this.#sampled.sample(fleet, nowUs))
        this.#sampledTotals.add(dayOf(wallMs), it);
    if (nowUs < this.#writeAtUs) return {};
    const isMany = this.#totals.hasManyTenants || this.#sampledTotals.hasManyTenants;
    this.#writeAtUs = nowUs + (isMany ? WRITE_MANY_US : WRITE_US);
    return { commit: this.#write(state, wallMs) };
  }

  /** Finds the processes that have ended without a final batch. */
  #followMembers(state: ClusterState, wallMs: number): void {
    if (state.changes.nodes === this.#nodesSeen) return;
    if (this.#nodesSeen === -1) {
      for (const { boot, name } of state.usageSources.values()) this.#sourceOf(boot, name, state);
    }
    this.#nodesSeen = state.changes.nodes;
    const running = new Set<string>();
    for (const { bootId, name, state: life, downSinceMs = wallMs } of state.nodes.values()) {
      const boot = bootFingerprint(bootId);
      if (life !== 'down') running.add(boot);
      // The record of one that has been down for longer is deleted.
      if (wallMs - downSinceMs < HOUR_MS) this.#sourceOf(boot, name, state);
    }
    for (const [boot, source] of this.#sources) {
      if (running.has(boot) || source.isEnded) continue;
      source.isEnded = true;
      this.#markMissing(boot, source, state, wallMs);
      this.#writeSoon();
    }
    this.#running = running;
  }

  #sourceOf(boot: string, name: string, { usageSources }: ClusterState): Source {
    const { batch = 0, isEnded = false } = usageSources.get(boot) ?? {};
    const heardAtUs = this.#nowUs;
    const source = this.#sources.get(boot) ?? { name, batch, isEnded, hasGap: false, heardAtUs };
    this.#sources.set(boot, source);
    return source;
  }

  /** Marks the days since the last record of the process. */
  #markMissing(boot: string, { name }: Source, state: ClusterState, wallMs: number): void {
    const sinceMs = (state.usageSources.get(boot)?.atMs ?? wallMs) - WRITE_US / 1000;
    const firstMs = Math.max(sinceMs, wallMs - USAGE_DAYS_KEPT * DAY_MS);
    for (let atMs = firstMs; atMs < wallMs; atMs += DAY_MS)
      this.#totals.markMissing(dayOf(atMs), name);
    this.#totals.markMissing(dayOf(wallMs), name);
  }

  #writeSoon(): void {
    this.#writeAtUs = Math.min(this.#writeAtUs ?? Infinity, this.#nowUs + ENDED_WRITE_US);
  }

  #write(state: ClusterState, wallMs: number): Change | undefined {
    const change = new Change(state, wallMs);
    const records = this.#writeSources(change, state, wallMs);
    const oldestDay = oldestDayAt(wallMs);
    const confirmations = [this.#sampledTotals, this.#totals].map((totals, at) => {
      totals.forgetBefore(oldestDay);
      return totals.write(change, `${wallMs.toString(36)}-${state.revision}-${at}`);
    });
    for (const [key, { day }] of state.usages) if (day < oldestDay) change.delete(key);
    if (change.isEmpty) return undefined;
    const { revision } = state;
    this.#afterCommit = (now) => {
      const isStored = (record: UsageSource) =>
        isDeepStrictEqual(now.usageSources.get(record.boot), record);
      if (now.revision === revision || !records.every(isStored)) this.#writeSoon();
      else for (const confirm of confirmations) confirm();
    };
    return change;
  }

  /** @returns the records that it puts */
  #writeSources(change: Change, state: ClusterState, atMs: number): UsageSource[] {
    const records: UsageSource[] = [];
    for (const [boot, source] of this.#sources) {
      const { name, batch, isEnded } = source;
      const key = METADATA_KEYS.usageSource(boot);
      const stored = state.usageSources.get(boot);
      const isMissing = source.hasGap || (!isEnded && this.#nowUs > source.heardAtUs + SILENT_US);
      if (isMissing) this.#markMissing(boot, source, state, atMs);
      source.hasGap = false;
      const isSame = batch === (stored?.batch ?? 0) && isEnded === (stored?.isEnded ?? false);
      const isOld = stored !== undefined && atMs - stored.atMs >= HOUR_MS;
      if (isSame && !isOld && !isMissing) continue;
      change.dependsOn(key);
      if (isSame && isEnded && !this.#running.has(boot)) {
        change.delete(key);
        this.#sources.delete(boot);
        continue;
      }
      records.push({ boot, name, batch, atMs, isEnded });
      change.put(key, records.at(-1));
    }
    return records;
  }
}
