/** The most recent slow commands, newest first. */
import type { SlowRequest } from '../exec/slow-request.ts';

export interface SlowLogEntry extends SlowRequest {
  readonly id: number;
  readonly durationUs: number;
}

export class SlowLog {
  entries: SlowLogEntry[] = [];
  #nextId = 0;
  #durations = new Map<string, number>();

  add(request: SlowRequest, durationUs: number, lengthMax: number): void {
    this.entries.unshift({
      ...request,
      id: this.#nextId++,
      durationUs: Math.round(durationUs),
    });
    this.shorten(lengthMax);
    this.#durations.set(request.tenant, (this.#durations.get(request.tenant) ?? 0) + durationUs);
  }

  /** By tenant: the microseconds that slow commands have taken since the last call. */
  takeDurations(): ReadonlyMap<string, number> {
    const durations = this.#durations;
    this.#durations = new Map();
    return durations;
  }

  shorten(lengthMax: number): void {
    if (this.entries.length > lengthMax) this.entries.length = lengthMax;
  }
}
