/** Parsers for the durations, sizes, rates and shares in a scenario. */
import { z } from 'zod';
import { DURATION_FORM, parseDurationMs, parseSize, SIZE_FORM } from '../../../model/quantities.ts';

/** A string or number that `parse` converts. It returns `undefined` for invalid input. */
function written<T>(form: string, parse: (text: string) => T | undefined) {
  return z
    .union([z.string(), z.number()], { error: `is ${form}` })
    .transform((given, context): T => {
      const value = parse(String(given));
      if (value !== undefined) return value;
      context.addIssue({ code: 'custom', message: `'${given}' is not ${form}` });
      return z.NEVER;
    });
}

/** Milliseconds. */
export const duration = written(DURATION_FORM, (text) =>
  text === '0' ? 0 : parseDurationMs(text),
);

/** Bytes. */
export const size = written(SIZE_FORM, parseSize);

/** A range of bytes: `100b`, or `100b to 4kb`. */
export const sizes = written(`${SIZE_FORM}, or two as in '100b to 4kb'`, (text) => {
  const [from, to = from, ...more] = text.split(' to ').map((part) => parseSize(part));
  if (from === undefined || to === undefined || to < from || more.length > 0) return undefined;
  return { from, to };
});

/** Events per second. */
export const rate = written("a rate such as '200/s' or '30/m'", (text) => {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)\s*(?:\/\s*(s|m))?$/.exec(text.trim()) ?? [];
  if (amount === undefined) return undefined;
  return Number(amount) / (unit === 'm' ? 60 : 1);
});

/** From 0 to 1. */
export const share = written("a share such as '90%' or 0.9", (text) => {
  const [, amount, percent] = /^(\d+(?:\.\d+)?)\s*(%)?$/.exec(text.trim()) ?? [];
  if (amount === undefined) return undefined;
  const value = Number(amount) / (percent === undefined ? 1 : 100);
  return value <= 1 ? value : undefined;
});
