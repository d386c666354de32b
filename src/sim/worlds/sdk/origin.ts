/**
 * The database behind the services, with latency, limited concurrency and random failures. It
 * records the order of each key's writes, and every load.
 *
 * It is outside the simulated network and never dies: a request is executed even if its process has
 * died in the meantime.
 */
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { LoadRecord, OriginSettings, OriginValue, ServiceListener } from './types.ts';

/** The id of every key's initial value. */
export const FIRST_WRITE = 'first';
const FIRST: OriginValue = { write: FIRST_WRITE, load: 0, padding: '' };

const MILLION = 1_000_000;

export interface AppliedWrite {
  readonly write: string;
  readonly atUs: number;
  /** Undefined: the key was deleted. */
  readonly value: OriginValue | undefined;
}

export interface OriginWrite {
  readonly write: string;
  readonly key: string;
  readonly value: OriginValue | undefined;
}

/** Time and randomness: those of a simulation, or real ones for `sim live`. */
interface OriginHost extends Pick<Simulation, 'stream' | 'schedule'> {
  readonly queue: { readonly nowUs: number };
}

type Requester = Pick<SimProcess, 'name' | 'life' | 'enter'>;

type FirstBytes = (process: Requester, load: number) => number;

type Draft<T> = { -readonly [Name in keyof T]: T[Name] };

export class Origin {
  /** May be changed at any time; requests in progress are not affected. */
  settings: OriginSettings;
  readonly #simulation: OriginHost;
  readonly #listener: ServiceListener;
  readonly #firstBytes: FirstBytes;
  readonly #applied = new Map<string, AppliedWrite[]>();
  /** Queued requests, oldest first. */
  readonly #waiting = new Set<() => void>();
  #busy = 0;
  #requests = 0;
  #loads = 0;

  /** @param firstBytes the size of a key's initial value, by loader and load number */
  constructor(
    simulation: OriginHost,
    settings: OriginSettings,
    listener: ServiceListener = {},
    firstBytes: FirstBytes = () => 0,
  ) {
    this.#firstBytes = firstBytes;
    this.#simulation = simulation;
    this.settings = settings;
    this.#listener = listener;
  }

  /** The applied writes of a key in order, starting with its initial value. */
  history(key: string): readonly AppliedWrite[] {
    return this.#applied.get(key) ?? [{ write: FIRST.write, atUs: 0, value: FIRST }];
  }

  /** Rejects if the request fails. */
  load(process: Requester, key: string): Promise<OriginValue | undefined> {
    const { queue } = this.#simulation;
    const load: Draft<LoadRecord> = {
      load: (this.#loads += 1),
      service: process.name,
      key,
      beganUs: queue.nowUs,
      tickedUs: Infinity,
      endedUs: Infinity,
      write: undefined,
      hasFailed: false,
    };
    this.#listener.onLoad?.(load);
    return this.request(process, {
      execute: () => {
        const value = this.history(key).at(-1)?.value;
        load.tickedUs = queue.nowUs;
        load.write = value?.write;
        return this.#loaded(process, value, load.load);
      },
      ended: (hasFailed) => {
        load.endedUs = queue.nowUs;
        load.hasFailed = hasFailed;
      },
    });
  }

  /** Applies the writes atomically. They may have been applied even if it rejects. */
  save(process: Requester, writes: readonly OriginWrite[]): Promise<void> {
    return this.request(process, {
      execute: () => {
        const atUs = this.#simulation.queue.nowUs;
        for (const { write, key, value } of writes) {
          const history = this.#applied.get(key) ?? [...this.history(key)];
          history.push({ write, atUs, value });
          this.#applied.set(key, history);
        }
      },
      ended: () => {},
    });
  }

  /** Overrides the given settings. @returns a function that restores the previous ones */
  disturb(changes: {
    readonly [Name in 'latencyMs' | 'capacity' | 'failures']?: number | undefined;
  }): () => void {
    const before = this.settings;
    const {
      latencyMs = before.latencyMs,
      capacity = before.capacity,
      failures = before.failures,
    } = changes;
    this.settings = { ...before, latencyMs, capacity, failures };
    return () => (this.settings = before);
  }

  /** Returns what a load would, at once and without recording it. */
  peek(process: Requester, key: string): OriginValue | undefined {
    return this.#loaded(process, this.history(key).at(-1)?.value, (this.#loads += 1));
  }

  #loaded(process: Requester, value: OriginValue | undefined, load: number) {
    if (value === undefined) return undefined;
    const padding = value === FIRST ? 'x'.repeat(this.#firstBytes(process, load)) : value.padding;
    return { ...value, padding, load };
  }

  /** Queues any request. `execute` runs at the moment at which it takes effect. */
  request<Result>(
    process: Requester,
    request: { execute(): Result; ended(hasFailed: boolean): void },
  ): Promise<Result> {
    const { life } = process;
    return new Promise((resolve, reject) => {
      const end = (result: { readonly value: Result } | undefined): void => {
        request.ended(result === undefined);
        process.enter(life, 'origin', () => {
          if (result === undefined) reject(new Error('the origin has failed'));
          else resolve(result.value);
        });
      };
      const serve = (): void => this.#serve(request.execute, end);
      this.#waiting.add(serve);
      this.#next();
      const { timeoutMs } = this.settings;
      if (timeoutMs === undefined || !this.#waiting.has(serve)) return;
      this.#simulation.schedule(Math.round(timeoutMs * 1000), 'origin', () => {
        if (this.#waiting.delete(serve)) end(undefined);
      });
    });
  }

  #next(): void {
    for (const serve of this.#waiting) {
      if (this.#busy >= this.settings.capacity) return;
      this.#waiting.delete(serve);
      this.#busy += 1;
      serve();
    }
  }

  /** @param done receives undefined if the request failed */
  #serve<Result>(
    execute: () => Result,
    done: (result: { readonly value: Result } | undefined) => void,
  ): void {
    const { latencyMs, failures, capacity, slowdown = 1 } = this.settings;
    const factor = 1 + (slowdown - 1) * Math.min(1, this.#waiting.size / capacity);
    const draws = this.#simulation.stream('origin').sequence((this.#requests += 1));
    const latencyUs = Math.round(latencyMs * factor * (500 + draws.below(1001)));
    const beforeUs = draws.between(0, latencyUs);
    const hasFailed = draws.below(MILLION) < failures * MILLION;
    // A quarter of the failures lose the response instead of the request.
    const isDone = !hasFailed || draws.chance([1, 4]);
    this.#simulation.schedule(beforeUs, 'origin', () => {
      const value = isDone ? { value: execute() } : undefined;
      this.#simulation.schedule(latencyUs - beforeUs, 'origin', () => {
        this.#busy -= 1;
        done(hasFailed ? undefined : value);
        this.#next();
      });
    });
  }
}
