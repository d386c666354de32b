/**
 * Validates arguments, which may come from untyped code. Each error is an `ERR_CACHECTL_VALUE` that
 * names the option and its value.
 */
import { types } from 'node:util';
import { CachectlError } from '../model/errors.ts';
import { DURATION_FORM, parseDurationMs } from '../model/quantities.ts';
import { ARGUMENT_BYTES_CEILING } from '../base/resp/limits.ts';

/** Milliseconds, or a text with a unit: `250`, `'250ms'`, `'10m'`. */
export type Duration = number | string;

/** The longest TTL that a node can store. */
export const DURATION_MS_MAX = 1_000 * 365 * 86_400_000;
const SHOWN_LENGTH_MAX = 100;

/** Rejects non-objects, and unknown options, which would otherwise be ignored. */
export function checkNames(verb: string, options: unknown, names: readonly string[]): void {
  const isObject = typeof options === 'object' && options !== null;
  // Iterables and promises are not option objects.
  if (!isObject || Symbol.iterator in options || 'then' in options) {
    throw refuse(`the argument of ${verb}`, options, `an object with ${names.join(', ')}`);
  }
  // Runs on every call, so avoid allocating a list of entries.
  for (const name in options) {
    if (names.includes(name) || !Object.hasOwn(options, name)) continue;
    if (Reflect.get(options, name) === undefined) continue;
    const message = `${verb} has no option '${name}'; it has ${names.join(', ')}`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message);
  }
}

/** Drops the options that are undefined. */
export function definedOf<Options extends object>(options: Options): Partial<Options> {
  const defined: Partial<Options> = { ...options };
  for (const name in defined) if (defined[name] === undefined) delete defined[name];
  return defined;
}

/** Text or bytes, of a length that the protocol can carry. */
export function checkBytes(name: string, value: unknown): void {
  if (typeof value !== 'string' && !types.isUint8Array(value)) {
    const hint = 'Convert it to a string, such as with String(value) or JSON.stringify(value).';
    throw refuse(name, value, 'text or a Uint8Array', hint);
  }
  if (value.length <= ARGUMENT_BYTES_CEILING) return;
  const message = `${name} has ${value.length} bytes, and the limit is ${ARGUMENT_BYTES_CEILING}`;
  throw new CachectlError('ERR_CACHECTL_VALUE', message);
}

export function checkText(name: string, value: unknown): void {
  if (typeof value !== 'string') throw refuse(name, value, 'text');
}

export function checkTexts(name: string, texts: readonly string[], one: string): void {
  const isList: boolean = Array.isArray(texts);
  if (!isList) throw refuse(name, texts, 'a list of names');
  for (const text of texts) checkText(one, text);
}

/** For text that is stored or matched as UTF-8, which cannot represent a lone surrogate. */
export function checkUnicode(name: string, value: unknown): void {
  checkText(name, value);
  if (!String(value).isWellFormed()) throw refuse(name, value, 'text without lone surrogates');
}

export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw refuse(name, value, 'a function');
}

/** Milliseconds, at least 1 and at most what a stored deadline can hold. */
export function readDuration(name: string, duration: unknown): number {
  const durationMs = typeof duration === 'string' ? parseDurationMs(duration) : duration;
  if (typeof durationMs === 'number' && durationMs >= 1 && durationMs <= DURATION_MS_MAX) {
    return Math.round(durationMs);
  }
  throw refuse(name, duration, `milliseconds, or ${DURATION_FORM}, from 1 ms to 1,000 years`);
}

export function readCount(name: string, value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 1) return value;
  throw refuse(name, value, 'an integer of at least 1');
}

/** Reads a number from 0 to 1. */
export function readFraction(name: string, value: unknown): number {
  if (typeof value === 'number' && value >= 0 && value <= 1) return value;
  throw refuse(name, value, 'a number from 0 to 1');
}

export function readChoice<Choice extends string>(
  name: string,
  value: Choice,
  choices: readonly Choice[],
): Choice {
  if (choices.includes(value)) return value;
  throw refuse(name, value, choices.map((choice) => `'${choice}'`).join(' or '));
}

export function refuse(name: string, value: unknown, form: string, hint?: string): CachectlError {
  if (types.isPromise(value)) {
    // The promise is never awaited, so avoid an unhandled rejection on top of this error.
    value.catch(() => {});
    return refusal(`${name} is a promise, which is not ${form}`, 'Await it first.');
  }
  return refusal(`${name} is ${shown(value)}, which is not ${form}`, hint);
}

function refusal(message: string, hint: string | undefined): CachectlError {
  return new CachectlError('ERR_CACHECTL_VALUE', message, hint === undefined ? {} : { hint });
}

function shown(value: unknown): string {
  if (typeof value === 'string') return `'${shortened(value)}'`;
  if (typeof value === 'function') return 'a function';
  try {
    return shortened(JSON.stringify(value) ?? String(value));
  } catch {
    return `a ${typeof value}`;
  }
}

function shortened(text: string): string {
  return text.length <= SHOWN_LENGTH_MAX ? text : `${text.slice(0, SHOWN_LENGTH_MAX)}…`;
}
