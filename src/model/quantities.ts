/**
 * Parses and formats sizes and durations, with the same syntax in flags, environment, files and
 * API. The unit is optional for a size and required for a duration. Size units are powers of 1024.
 */

const SIZE_UNITS: Readonly<Record<string, number>> = {
  b: 1,
  kb: 1024,
  mb: 1024 ** 2,
  gb: 1024 ** 3,
  tb: 1024 ** 4,
};

const DURATION_UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Alternative spellings, mapped to the units above: `64M`, `64Mi`, `64MiB`. */
const SIZE_SPELLINGS: Readonly<Record<string, string>> = {
  '': 'b',
  byte: 'b',
  bytes: 'b',
  ...Object.fromEntries(
    ['k', 'm', 'g', 't'].flatMap((unit) =>
      [unit, `${unit}i`, `${unit}ib`].map((each) => [each, `${unit}b`]),
    ),
  ),
};

const DURATION_SPELLINGS: Readonly<Record<string, string>> = {
  ...spellings('ms', 'msec', 'msecs', 'millisecond', 'milliseconds'),
  ...spellings('s', 'sec', 'secs', 'second', 'seconds'),
  ...spellings('m', 'min', 'mins', 'minute', 'minutes'),
  ...spellings('h', 'hr', 'hrs', 'hour', 'hours'),
  ...spellings('d', 'day', 'days'),
};

function spellings(unit: string, ...others: readonly string[]): Record<string, string> {
  return Object.fromEntries(others.map((other) => [other, unit]));
}

/** Descriptions of the accepted syntax, for error messages. */
export const SIZE_FORM = "a size such as '64mb', '1.5gb' or a plain number of bytes";
export const DURATION_FORM = "a duration such as '250ms', '1.5s', '10m' or '2h'";

const QUANTITY = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/i;

function parseQuantity(
  text: string,
  units: Readonly<Record<string, number>>,
  others: Readonly<Record<string, string>>,
): number | undefined {
  const [, amount, word] = QUANTITY.exec(text.trim()) ?? [];
  if (amount === undefined || word === undefined) return undefined;
  const typed = word.toLowerCase();
  const unit = Object.hasOwn(others, typed) ? others[typed] : typed;
  if (!Object.hasOwn(units, unit)) return undefined;
  const total = Math.round(Number(amount) * units[unit]);
  return Number.isSafeInteger(total) ? total : undefined;
}

/** Bytes, or undefined if `text` is not a size. Units are case-insensitive. */
export function parseSize(text: string): number | undefined {
  return parseQuantity(text, SIZE_UNITS, SIZE_SPELLINGS);
}

/** Milliseconds, or undefined if `text` is not a duration with a unit. */
export function parseDurationMs(text: string): number | undefined {
  return parseQuantity(text, DURATION_UNITS_MS, DURATION_SPELLINGS);
}

/** The shortest text that `parseSize` reads back exactly, in whole units: `64mb`, `1000b`. */
export function formatSize(bytes: number): string {
  for (const unit of ['tb', 'gb', 'mb', 'kb']) {
    if (bytes > 0 && bytes % SIZE_UNITS[unit] === 0) return `${bytes / SIZE_UNITS[unit]}${unit}`;
  }
  return `${bytes}b`;
}

/** The shortest text that `parseDurationMs` reads back exactly, in whole units: `90s`, `2h`. */
export function formatDuration(durationMs: number): string {
  for (const unit of ['d', 'h', 'm', 's']) {
    const unitMs = DURATION_UNITS_MS[unit];
    if (durationMs > 0 && durationMs % unitMs === 0) return `${durationMs / unitMs}${unit}`;
  }
  return `${durationMs}ms`;
}

export const CORES_FORM = "a number of cores such as '0.5', '50%' or '500m'";
const CORE_PARTS: Readonly<Record<string, number>> = { '': 1, '%': 100, m: 1000 };

/** Parses `0.5`, `50%` and `500m` as 0.5, to six decimals. */
export function parseCores(text: string): number | undefined {
  const match = /^(\d{1,9}(?:\.\d{1,9})?)(%|m|)$/.exec(text.trim());
  if (match === null) return undefined;
  return Math.round((Number(match[1]) * 1e6) / CORE_PARTS[match[2]]) / 1e6;
}

export const SHARE_FORM = "a percentage such as '99.9%'";

/** Parses `99.9%` and `99.9` as 0.999. Undefined if `text` is not a percentage up to 100. */
export function parseShare(text: string): number | undefined {
  const match = /^(\d{1,3}(?:\.\d{1,6})?)\s*%?$/.exec(text.trim());
  const percent = Number(match?.[1]);
  // Divide an integer by a power of ten, so that 99.9 gives exactly the literal 0.999.
  return percent <= 100 ? Math.round(percent * 1e6) / 1e8 : undefined;
}

export function formatShare(share: number): string {
  return `${Number((100 * share).toFixed(6))}%`;
}

/** Parses `host:port` and `[ipv6]:port`. Undefined for anything else. */
export function parseAddress(text: string): { host: string; port: number } | undefined {
  const match = /^(?:\[([0-9a-fA-F:.%\w]+)\]|([^\s:[\]]+)):(\d{1,5})$/.exec(text.trim());
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || port > 65_535 ? undefined : { host, port };
}

/** As `parseAddress` reads it: an IPv6 address is in brackets. */
export function formatAddress({ host, port }: { host: string; port: number }): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const ADDRESS_FORM = "host:port such as '127.0.0.1:7400' or '[::1]:7400'";
