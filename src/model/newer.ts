/**
 * Reads data written by a newer release, during an upgrade or after a downgrade.
 *
 * Unknown fields are ignored, and some unknown enum values get a fallback. Any other mismatch is
 * still an error. User input is not read this way, because there an unknown field is a typo.
 */
import type { z } from 'zod';

/** The fallback for an unknown enum value, by field name. */
const INSTEAD: Readonly<Record<string, string>> = {
  policy: 'tinylfu',
  // The strictest known level, so that durability is not weakened.
  ack: 'quorum',
};

/** Each round removes the unknown parts that the previous parse found. */
const ROUNDS_MAX = 3;

export type Known<T> =
  | {
      readonly success: true;
      readonly data: T;
      /** A message for each part that was ignored or replaced. Usually empty. */
      readonly passedOver: readonly string[];
    }
  | { readonly success: false; readonly error: z.ZodError };

/** @param given parsed JSON, which is not modified */
export function readKnown<Schema extends z.ZodType>(
  schema: Schema,
  given: unknown,
): Known<z.output<Schema>> {
  let parsed = schema.safeParse(given);
  const ignored: string[] = [];
  let rest = given;
  for (let round = 0; !parsed.success && round < ROUNDS_MAX; round++) {
    if (round === 0) rest = structuredClone(given);
    const { error } = parsed;
    const descriptions = error.issues.map((issue) => skipUnknown(rest, issue));
    if (descriptions.includes(undefined)) return { success: false, error };
    ignored.push(...descriptions.filter((one) => one !== undefined));
    parsed = schema.safeParse(rest);
  }
  return parsed.success
    ? { success: true, data: parsed.data, passedOver: ignored }
    : { success: false, error: parsed.error };
}

/** Fixes the issue in `root` and describes it. Undefined if a newer release cannot explain it. */
function skipUnknown(root: unknown, issue: z.core.$ZodIssue): string | undefined {
  const { path } = issue;
  if (issue.code === 'unrecognized_keys') {
    const holder = at(root, path);
    if (holder === undefined) return undefined;
    for (const key of issue.keys) Reflect.deleteProperty(holder, key);
    const place = placeOf(root, path);
    return `${place}${issue.keys.join(', ')} is unknown`;
  }
  const name = path.at(-1);
  const holder = at(root, path.slice(0, -1));
  if (issue.code !== 'invalid_value' || typeof name !== 'string' || holder === undefined) {
    return undefined;
  }
  if (!Object.hasOwn(INSTEAD, name) || typeof holder[name] !== 'string') return undefined;
  const unknown = holder[name];
  holder[name] = INSTEAD[name];
  return `${placeOf(root, path.slice(0, -1))}${name} '${unknown}' is unknown; using ${INSTEAD[name]} instead`;
}

function at(root: unknown, path: readonly PropertyKey[]): Record<PropertyKey, unknown> | undefined {
  let found = root;
  for (const key of path) found = isRecord(found) ? found[key] : undefined;
  return isRecord(found) ? found : undefined;
}

function isRecord(value: unknown): value is Record<PropertyKey, unknown> {
  return typeof value === 'object' && value !== null;
}

/** A message prefix: the record's name, such as `shop: `, or else its path. */
function placeOf(root: unknown, path: readonly PropertyKey[]): string {
  if (path.length === 0) return '';
  const name = at(root, path)?.['name'];
  return `${typeof name === 'string' ? name : path.map(String).join('.')}: `;
}
