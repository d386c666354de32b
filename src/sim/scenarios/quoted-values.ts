/**
 * Accepts quoted numbers and booleans, as some editors and converters write them: `nodes: "3"`.
 * Only the schema knows which strings are meant that way, so a value is unquoted and parsed again
 * wherever validation fails.
 */
import type { z } from 'zod';
import type { Raw } from './scenario-source.ts';

type Issues = Pick<z.ZodError, 'issues'>;
type Failure = { readonly success: false; readonly error: Issues };

type Parsed<Schema extends z.ZodType> = (z.ZodSafeParseSuccess<z.output<Schema>> | Failure) & {
  /** The input, with those values unquoted. */
  readonly raw: Raw;
};

/** Like `schema.safeParse`. Errors describe the file as it was written. */
export function parseQuoted<Schema extends z.ZodType>(schema: Schema, raw: Raw): Parsed<Schema> {
  const first = schema.safeParse(raw);
  let parsed = first;
  let read = raw;
  while (!parsed.success) {
    const next = parsed.error.issues.reduce((value, { path }) => unquoteAt(value, path), read);
    if (next === read) return { success: false, error: asWritten(parsed.error, first.error), raw };
    read = next;
    parsed = schema.safeParse(read);
  }
  return { ...parsed, raw: read };
}

/** The remaining issues, each in its original form. Those that unquoting fixed are dropped. */
function asWritten(last: Issues, first: Issues | undefined): Issues {
  const keyOf = ({ code, path }: z.core.$ZodIssue): string =>
    JSON.stringify([code === 'unrecognized_keys', ...path]);
  const original = new Map(first?.issues.toReversed().map((issue) => [keyOf(issue), issue]));
  return { issues: last.issues.map((issue) => original.get(keyOf(issue)) ?? issue) };
}

/** The number or boolean that a string spells, or `undefined`. */
export function unquoted(value: unknown): number | boolean | undefined {
  if (typeof value !== 'string') return undefined;
  if (value === 'true' || value === 'false') return value === 'true';
  return /^-?\d+(?:\.\d+)?$/.test(value) ? Number(value) : undefined;
}

/** @returns `parent` itself if there is nothing to unquote */
function unquoteAt<Parent extends object>(parent: Parent, path: readonly PropertyKey[]): Parent {
  const [key, ...rest] = path;
  if (key === undefined) return parent;
  const value: unknown = Reflect.get(parent, key);
  const isParent = rest.length > 0 && typeof value === 'object' && value !== null;
  const next = isParent ? unquoteAt(value, rest) : unquoted(value);
  if (next === undefined || next === value) return parent;
  const copy = structuredClone(parent);
  Reflect.set(copy, key, next);
  return copy;
}
