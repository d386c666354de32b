/**
 * Numbers and booleans that stand in quotes, as some editors and converters write them: `nodes: "3"`.
 * Only the schema knows which texts are meant as such, so they are read anew where it complains.
 */
import type { z } from 'zod';
import type { Raw } from './scenario-source.ts';

type Issues = Pick<z.ZodError, 'issues'>;
type Failure = { readonly success: false; readonly error: Issues };

type Parsed<Schema extends z.ZodType> = (z.ZodSafeParseSuccess<z.output<Schema>> | Failure) & {
  /** The text, with what was in quotes as it is meant. */
  readonly raw: Raw;
};

/** As `schema.safeParse`; a complaint is about the file as it was written. */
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

/** The issues that remain, each as it was first found. Those that were only about quotes are gone. */
function asWritten(last: Issues, first: Issues | undefined): Issues {
  const keyOf = ({ code, path }: z.core.$ZodIssue): string =>
    JSON.stringify([code === 'unrecognized_keys', ...path]);
  const original = new Map(first?.issues.toReversed().map((issue) => [keyOf(issue), issue]));
  return { issues: last.issues.map((issue) => original.get(keyOf(issue)) ?? issue) };
}

/** What a text in quotes would be without them; undefined where that is a text, too. */
export function unquoted(value: unknown): number | boolean | undefined {
  if (typeof value !== 'string') return undefined;
  if (value === 'true' || value === 'false') return value === 'true';
  return /^-?\d+(?:\.\d+)?$/.test(value) ? Number(value) : undefined;
}

/** @returns the same object where there is nothing to read anew */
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
