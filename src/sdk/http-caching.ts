/** Which HTTP responses a shared cache may reuse, and for which requests. Reference: RFC 9111, 3 and 4.1. */

export type HeaderValue = number | string | string[] | undefined;
export type HeaderValues = Readonly<Record<string, HeaderValue>>;

/** The request headers that a response depends on, with the values that it was made for. */
export type Variant = ReadonlyArray<readonly [name: string, value: string | undefined]>;

/** Statuses that depend on one request's credentials, conditions, range or rate. */
const PERSONAL_STATUSES: ReadonlySet<number> = new Set([206, 304, 401, 403, 407, 412, 416, 429]);
const PERSONAL_DIRECTIVES: ReadonlySet<string> = new Set(['private', 'no-store', 'no-cache']);
/** Headers that are specific to a connection or a point in time. */
const HOP_HEADERS: ReadonlySet<string> = new Set(['connection', 'date', 'transfer-encoding']);

/** The names in a comma-separated header, in lower case and without their arguments. */
function namesIn(value: HeaderValue): string[] {
  const items = String(value ?? '').split(',');
  return items.map((item) => item.split('=', 1)[0].trim().toLowerCase()).filter(Boolean);
}

/** @param headers of the response, as they are sent */
export function isShareable(status: number, headers: HeaderValues): boolean {
  return (
    status < 500 &&
    !PERSONAL_STATUSES.has(status) &&
    headers['set-cookie'] === undefined &&
    !namesIn(headers['cache-control']).some((name) => PERSONAL_DIRECTIVES.has(name)) &&
    !namesIn(headers['vary']).includes('*')
  );
}

/** @param isEncoded whether the stored payload is compressed; if not, each response is compressed again */
export function variantOf(vary: HeaderValue, request: HeaderValues, isEncoded: boolean): Variant {
  const names = namesIn(vary).filter((name) => isEncoded || name !== 'accept-encoding');
  return variantFor([...new Set(names)].toSorted(), request);
}

export function variantFor(names: readonly string[], request: HeaderValues): Variant {
  return names.map((name) => [name, request[name]?.toString()]);
}

export function matches(variant: Variant, request: HeaderValues): boolean {
  return variant.every(([name, value]) => request[name]?.toString() === value);
}

/** The headers that were set or changed between two points; undefined: it was removed. */
export function changedHeaders(before: HeaderValues, after: HeaderValues): HeaderValues {
  const names = Object.keys({ ...before, ...after }).filter(
    (name) => !HOP_HEADERS.has(name) && after[name]?.toString() !== before[name]?.toString(),
  );
  return Object.fromEntries(names.map((name) => [name, structuredClone(after[name])]));
}
