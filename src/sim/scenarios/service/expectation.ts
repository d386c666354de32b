/** Parses and evaluates expectations such as `hitRate of shop >= 90%`. */
import { parseDurationMs } from '../../../model/quantities.ts';
import { suggest } from '../../../model/suggest.ts';
import {
  measure,
  MEASURES,
  STATISTICS,
  type MeasureName,
  type Scope,
  type Statistic,
} from './measures.ts';
import type { Verdict } from '../../runner/world.ts';
import type { Recorder } from './recorder.ts';

const HOLDS = {
  '>=': (measured: number, limit: number) => measured >= limit,
  '<=': (measured: number, limit: number) => measured <= limit,
  '==': (measured: number, limit: number) => measured === limit,
  '>': (measured: number, limit: number) => measured > limit,
  '<': (measured: number, limit: number) => measured < limit,
} as const;

export interface Expectation {
  /** The source text. */
  readonly text: string;
  readonly measure: MeasureName;
  readonly statistic: Statistic | undefined;
  readonly who: string | undefined;
  readonly operator: keyof typeof HOLDS;
  readonly limit: number;
}

/** The name of the phase that covers the whole run. */
export const WHOLE = 'all';

const FORM = /^(\w+)(?:\.(\w+))?(?:\s+of\s+([a-z0-9][a-z0-9_-]*))?\s*(>=|<=|==|>|<)\s*(\S+)$/;

/** @returns the expectation, or an error message if the text is invalid */
export function parseExpectation(text: string): Expectation | string {
  const [, name, statistic, who, operator, number] = FORM.exec(text.trim()) ?? [];
  if (name === undefined || !isOperator(operator)) {
    return `'${text}' is not an expectation such as 'hitRate >= 0.9' or 'latencyMs.p99 of shop <= 50'`;
  }
  if (!isMeasure(name)) {
    const near = suggest(name, Object.keys(MEASURES));
    const hint =
      near === undefined
        ? `expected one of ${Object.keys(MEASURES).join(', ')}`
        : `did you mean '${near}'?`;
    return `unknown measure '${name}'; ${hint}`;
  }
  if (statistic !== undefined && !isStatistic(statistic)) {
    return `there is no '.${statistic}'; expected one of ${STATISTICS.map((each) => `.${each}`).join(', ')}`;
  }
  const limit = parseLimit(number, name);
  if (limit === undefined) return `'${number}' is not a number that '${name}' can be compared with`;
  return { text: text.trim(), measure: name, statistic, who, operator, limit };
}

function parseLimit(text: string, name: MeasureName): number | undefined {
  const [, amount, percent] = /^(\d+(?:\.\d+)?)(%?)$/.exec(text) ?? [];
  if (amount === undefined) return name.endsWith('Ms') ? parseDurationMs(text) : undefined;
  return percent === '%' ? Number(amount) / 100 : Number(amount);
}

/** Evaluates an expectation. A distribution is reduced to its worst value, unless one is named. */
export function evaluate(
  { text, measure: name, statistic, who, operator, limit }: Expectation,
  phase: string,
  recorder: Recorder,
  scope: Scope,
): Verdict {
  const worst = operator === '>=' || operator === '>' ? 'min' : 'max';
  const measured = measure(
    recorder,
    name,
    who === undefined ? scope : { ...scope, who },
    statistic ?? worst,
  );
  const holds = measured !== undefined && HOLDS[operator](measured, limit);
  return { phase, text, measured, holds };
}

const isMeasure = (name: string): name is MeasureName => Object.hasOwn(MEASURES, name);
const isStatistic = (name: string): name is Statistic => STATISTICS.some((each) => each === name);
const isOperator = (text: string | undefined): text is keyof typeof HOLDS =>
  text !== undefined && Object.hasOwn(HOLDS, text);

/** Describes a failed expectation and its measured value. */
export function toText({ phase, text, measured }: Verdict): string {
  const where = phase === WHOLE ? '' : ` in phase ${phase}`;
  const what =
    measured === undefined ? 'there was nothing to measure' : `it was ${rounded(measured)}`;
  return `expected ${text}${where}, and ${what}`;
}

/** Formats a number with three significant digits. */
export function rounded(value: number): string {
  return String(Number(value.toPrecision(3)));
}
