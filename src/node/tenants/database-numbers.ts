/**
 * Numbers key spaces between nodes. Database 0 has its namespace's number, and other databases have
 * negative numbers. A node of an earlier release treats those as deleted namespaces, and ignores
 * their data.
 */

/** The databases per namespace that this numbering supports. */
export const DATABASES_MAX = 1024;
const OTHERS = DATABASES_MAX - 1;
const INT32_MIN = -(2 ** 31);

export interface DatabasePlace {
  readonly namespace: number;
  readonly database: number;
}

/** Undefined if the number does not fit in 32 bits. */
export function spaceNumberOf({ namespace, database }: DatabasePlace): number | undefined {
  if (database === 0) return namespace;
  const number = -(namespace * OTHERS + database);
  return number >= INT32_MIN ? number : undefined;
}

export function placeOfSpace(number: number): DatabasePlace {
  if (number >= 0) return { namespace: number, database: 0 };
  const place = -number - 1;
  return { namespace: Math.floor(place / OTHERS), database: (place % OTHERS) + 1 };
}
