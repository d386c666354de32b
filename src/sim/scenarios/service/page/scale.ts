/** The time axis and the phase bands that all charts of a run share. */
import type { ServiceFile } from '../schema.ts';
import { markup, type Markup } from './markup.ts';

export const WIDTH = 1000;
export const LEFT = 130;
const RIGHT = 60;

export class Scale {
  readonly lastsMs: number;
  readonly #phases: ReadonlyArray<{
    readonly name: string;
    readonly from: number;
    readonly to: number;
  }>;

  constructor({ lasts, phases }: Pick<ServiceFile, 'lasts' | 'phases'>) {
    this.lastsMs = lasts;
    const starts = Object.entries(phases).toSorted((a, b) => a[1] - b[1]);
    this.#phases = starts.map(([name, from], i) => ({
      name,
      from,
      to: starts.at(i + 1)?.[1] ?? lasts,
    }));
  }

  /** The horizontal position of a time. */
  x(ms: number): number {
    const within = Math.min(this.lastsMs, Math.max(0, ms));
    return round(LEFT + ((WIDTH - LEFT - RIGHT) * within) / this.lastsMs);
  }

  bands(height: number): Markup[] {
    return this.#phases.map(
      ({ from, to }, i) =>
        markup`<rect class="phase p${i % 2}" x="${this.x(from)}" y="0" width="${round(this.x(to) - this.x(from))}" height="${height}"/>`,
    );
  }

  /** The phase names and the time ticks. */
  axis(): Markup {
    const stepMs =
      [500, 1000, 2000, 5000, 10_000, 30_000, 60_000].find((ms) => this.lastsMs / ms <= 16) ??
      120_000;
    const ticks = Array.from(
      { length: Math.floor(this.lastsMs / stepMs) + 1 },
      (_, i) => i * stepMs,
    );
    return markup`<svg viewBox="0 0 ${WIDTH} 38" role="img" aria-label="time">${this.bands(38)}${this.#phases.map(
      ({ name, from }) => markup`<text class="name" x="${this.x(from) + 4}" y="14">${name}</text>`,
    )}${ticks.map(
      (ms) => markup`<text class="tick" x="${this.x(ms)}" y="32">${ms / 1000} s</text>`,
    )}</svg>`;
  }
}

export const round = (value: number): number => Math.round(value * 10) / 10;
