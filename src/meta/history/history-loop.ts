/**
 * Records the cluster's load: the last minutes in memory, and the last day in the store, with one
 * sample per ten minutes. A new leader continues the day, but starts the minutes empty.
 */
import { METADATA_KEYS, type LoadSample } from '../../model/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';
import { Change, type ControllerLoop, type LoopStep, type LoopTime } from '../change/index.ts';
import { LoadSampler, merged } from './load-sampler.ts';

const EVERY_US = 5_000_000;
/** Five minutes. */
const RECENT_MAX = 60;
const SPAN_MS = 600_000;
/** A day. */
const SPANS_MAX = 144;

const spanOf = ({ atMs }: Pick<LoadSample, 'atMs'>): number => Math.floor(atMs / SPAN_MS);

export class HistoryLoop implements ControllerLoop {
  readonly name = 'history';
  readonly #sampler = new LoadSampler();
  #recent: readonly LoadSample[] = [];
  /** Samples that are not stored yet. */
  #unwritten: readonly LoadSample[] = [];
  #dueAtUs = 0;

  /** The last minutes, a sample every five seconds, the oldest first. */
  get recent(): readonly LoadSample[] {
    return this.#recent;
  }

  step({ state, leaseholders }: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (nowUs < this.#dueAtUs) return { wakeAtUs: this.#dueAtUs };
    this.#dueAtUs = nowUs + EVERY_US;
    const heartbeats = leaseholders.flatMap(({ heartbeat }) => heartbeat ?? []);
    if (heartbeats.length > 0) {
      const sample = this.#sampler.sample(wallMs, heartbeats);
      this.#recent = [...this.#recent, sample].slice(-RECENT_MAX);
      this.#unwritten = [...this.#unwritten, sample];
    }
    return { wakeAtUs: this.#dueAtUs, commit: this.#write(state, wallMs) };
  }

  /** Stores an interval once it has ended. A clock set back loses only the repeated time. */
  #write(state: ClusterState, wallMs: number): LoopStep['commit'] {
    const known = state.loadHistory?.samples ?? [];
    const writtenMs = known.at(-1)?.atMs ?? -1;
    this.#unwritten = this.#unwritten.filter(({ atMs }) => atMs > writtenMs);
    const [first] = this.#unwritten;
    if (first === undefined || spanOf(first) === spanOf({ atMs: wallMs })) return undefined;
    const over = this.#unwritten.filter((sample) => spanOf(sample) === spanOf(first));
    this.#unwritten = this.#unwritten.filter((sample) => spanOf(sample) !== spanOf(first));
    const samples = [...known, merged(over)].slice(-SPANS_MAX);
    const change = new Change(state, wallMs);
    change.dependsOn(METADATA_KEYS.loadHistory);
    change.put(METADATA_KEYS.loadHistory, { samples });
    return change;
  }
}
