/** The kinds of numeric settings: how each is parsed, formatted and described. */
import {
  DURATION_FORM,
  formatDuration,
  formatSize,
  parseDurationMs,
  parseSize,
  SIZE_FORM,
} from './quantities.ts';

export interface Kind<T> {
  /** For the help: `<size>`. */
  readonly label: string;
  /** Describes the accepted values, to follow 'which is not' in an error. */
  readonly form: string;
  readonly range?: Range;
  parse(text: string): T | undefined;
  format(value: T): string;
}

export interface Range {
  readonly min?: number;
  readonly max?: number;
}

function ranged(kind: Kind<number>, { min = 0, max = Infinity }: Range): Kind<number> {
  return {
    ...kind,
    range: { min, max },
    form: kind.form + bounds(kind.format, min, max),
    parse: (text) => {
      const value = kind.parse(text);
      return value !== undefined && value >= min && value <= max ? value : undefined;
    },
  };
}

function bounds(format: (value: number) => string, min: number, max: number): string {
  if (min > 0 && max < Infinity) return ` from ${format(min)} to ${format(max)}`;
  if (min > 0) return `, at least ${format(min)}`;
  return max < Infinity ? `, at most ${format(max)}` : '';
}

/** Bytes. */
export const size = (range: Range = {}): Kind<number> =>
  ranged({ label: '<size>', form: SIZE_FORM, parse: parseSize, format: formatSize }, range);

/** Milliseconds; 0 for none. */
export const duration = (range: Range = {}): Kind<number> => {
  const parse = (text: string) => (text === '0' ? 0 : parseDurationMs(text));
  const format = (durationMs: number) => (durationMs === 0 ? '0' : formatDuration(durationMs));
  return ranged({ label: '<duration>', form: DURATION_FORM, parse, format }, range);
};

export const count = (range: Range = {}): Kind<number> => {
  const parse = (text: string) => (/^-?\d{1,15}$/.test(text) ? Number(text) : undefined);
  return ranged({ label: '<count>', form: 'a whole number', parse, format: String }, range);
};
