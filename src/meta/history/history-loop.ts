/**
 * Records the load of the cluster and of its tenants.
 *
 * The cluster is sampled every five seconds. The store has the last hour of these samples, in small
 * records that are written once, and the last day with one sample per ten minutes. Below feature
 * version 3 it has only the day, and a new leader starts the hour empty.
 */
import { hasFeature, METADATA_KEYS, type LoadSample } from '../../model/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';
import { Change, type ControllerLoop, type LoopStep, type LoopTime } from '../change/index.ts';
import { LoadSampler, merged, nodeLoads } from './load-sampler.ts';
import { TenantHistory } from './tenant-history.ts';

const EVERY_US = 5_000_000;
const BASELINE_RETRY_US = 1_000_000;
/** Five minutes. */
const RECENT_MAX = 60;
const HOUR_MS = 3_600_000;
const SPAN_MS = 600_000;
/** A day. */
const SPANS_MAX = 144;
const WRITE_US = 10_000_000;
/** The same while there are no requests. */
const WRITE_IDLE_US = 60_000_000;

const spanOf = ({ atMs }: Pick<LoadSample, 'atMs'>): number => Math.floor(atMs / SPAN_MS);

export class HistoryLoop implements ControllerLoop {
  readonly name = 'history';
  readonly tenants = new TenantHistory();
  readonly #sampler = new LoadSampler();
  #hour: readonly LoadSample[] = [];
  /** The first complete sample only sets the baseline of the counters. */
  #hasBaseline = false;
  #dueAtUs = 0;
  #wroteAtUs: number | undefined;

  /** The samples of the last hour, the oldest first. */
  get hour(): readonly LoadSample[] {
    return this.#hour;
  }

  /** Those of the last minutes. */
  get recent(): readonly LoadSample[] {
    return this.#hour.slice(-RECENT_MAX);
  }

  step(fleet: Fleet, time: LoopTime): LoopStep {
    const { nowUs, wallMs } = time;
    if (nowUs < this.#dueAtUs) return { wakeAtUs: this.#dueAtUs };
    const { state } = fleet;
    if (this.#wroteAtUs === undefined) {
      this.#wroteAtUs = nowUs;
      const stored = [...state.recentLoads.values()].flatMap(({ samples }) => samples);
      this.#hour = stored.sort((one, other) => one.atMs - other.atMs);
    }
    this.#sample(fleet, wallMs);
    this.#dueAtUs = nowUs + (this.#hasBaseline ? EVERY_US : BASELINE_RETRY_US);
    this.tenants.sample(fleet, time);
    const change = new Change(state, wallMs);
    this.#writeDay(change, state, wallMs);
    if (hasFeature(state.featureVersion, 'loadHistory')) this.#writeHour(change, state, time);
    return { wakeAtUs: this.#dueAtUs, commit: change.isEmpty ? undefined : change };
  }

  #sample({ leaseholders, state }: Fleet, wallMs: number): void {
    const heartbeats = leaseholders.flatMap(({ heartbeat }) => heartbeat ?? []);
    const sample = {
      ...this.#sampler.sample(wallMs, heartbeats),
      ...(hasFeature(state.featureVersion, 'nodeHistory') ? nodeLoads(leaseholders) : {}),
    };
    // A new leader has not heard from everyone yet, and a sum without them would look like a drop.
    const isKnown = heartbeats.length > 0 && heartbeats.length === leaseholders.length;
    const kept = this.#hour.filter(({ atMs }) => atMs > wallMs - HOUR_MS && atMs < wallMs);
    this.#hour = isKnown && this.#hasBaseline ? [...kept, sample] : kept;
    this.#hasBaseline ||= isKnown;
  }

  #writeHour(change: Change, state: ClusterState, { nowUs, wallMs }: LoopTime): void {
    const elapsedUs = nowUs - (this.#wroteAtUs ?? 0);
    if (elapsedUs < WRITE_US) return;
    const times = [...state.recentLoads.keys()];
    const storedMs = Math.max(-1, ...times.filter((atMs) => atMs <= wallMs));
    const samples = this.#hour.slice(this.#hour.findLastIndex(({ atMs }) => atMs <= storedMs) + 1);
    const isIdle = samples.every(({ opsPerSecond }) => opsPerSecond === 0);
    if (isIdle && elapsedUs < WRITE_IDLE_US) return;
    this.#wroteAtUs = nowUs;
    for (const atMs of times) {
      if (Math.abs(wallMs - atMs) > HOUR_MS) change.delete(METADATA_KEYS.recentLoad(atMs));
    }
    const atMs = samples.at(-1)?.atMs;
    if (atMs !== undefined) {
      change.dependsOn(METADATA_KEYS.recentLoad(atMs));
      change.put(METADATA_KEYS.recentLoad(atMs), { atMs, samples });
    }
    this.tenants.write(change, state, wallMs);
  }

  /** Stores an interval once it has ended. A clock set back loses only the repeated time. */
  #writeDay(change: Change, state: ClusterState, wallMs: number): void {
    const known = state.loadHistory?.samples ?? [];
    const writtenSpan = spanOf(known.at(-1) ?? { atMs: -1 });
    const first = this.#hour.at(this.#hour.findLastIndex((it) => spanOf(it) <= writtenSpan) + 1);
    if (first === undefined || spanOf(first) === spanOf({ atMs: wallMs })) return;
    const over = this.#hour.filter((sample) => spanOf(sample) === spanOf(first));
    change.dependsOn(METADATA_KEYS.loadHistory);
    change.put(METADATA_KEYS.loadHistory, { samples: [...known, merged(over)].slice(-SPANS_MAX) });
  }
}
