/** Selects and prints the events that led to a failure. */
import type { Exchange } from './history.ts';
import type { Problem } from './sandbox/problem.ts';

/** Something other than a command, such as a fault or a failover. */
export interface Event {
  readonly atUs: number;
  readonly text: string;
}

export interface Story {
  readonly heading: string;
  readonly lines: readonly string[];
}

/** An exchange, and the identical ones that followed it. */
interface Row {
  readonly exchange: Exchange;
  repeats: number;
  /** The exchanges between this row and the next that are not shown. */
  omitted: number;
}

const ROWS_MAX = 12;
/** Rows that are shown of each instance that acts at the end. */
const OWN_ROWS = 3;
/** Rows before and after those that mention a value. */
const CONTEXT_ROWS = 2;
const TIME_WIDTH = 9;
const REQUEST_WIDTH_MAX = 72;
const REPLY_WIDTH_MAX = 60;
/** A reply that took longer shows its own time. */
const SLOW_US = 10_000;

/** @param events with times since `beganUs`; those of `exchanges` are absolute */
export function storyOf(
  exchanges: readonly Exchange[],
  events: readonly Event[],
  problem: Problem | undefined,
  beganUs: number,
): Story {
  const { subject, rows } =
    problem === undefined ? { subject: '', rows: [] } : select(exchanges, problem);
  const width = Math.max(0, ...rows.map(({ exchange }) => requestOf(exchange).length));
  const commands = rows.map((row): Event => ({
    atUs: row.exchange.atUs - beganUs,
    text:
      textOf(row, width, beganUs) +
      (row.omitted > 0 ? `\n${' '.repeat(TIME_WIDTH)}  … ${row.omitted} more` : ''),
  }));
  const lines = [...events.map(({ atUs, text }) => ({ atUs, text: `-- ${text}` })), ...commands]
    .toSorted((a, b) => a.atUs - b.atUs)
    .map(({ atUs, text }) => `${seconds(atUs).padStart(TIME_WIDTH)}  ${text}`);
  return { heading: rows.length === 0 ? 'Events' : subject, lines };
}

export const seconds = (us: number): string => `${(us / 1_000_000).toFixed(4)}s`;

function select(all: readonly Exchange[], problem: Problem): { subject: string; rows: Row[] } {
  const exchanges = all.filter(({ keys }) => keys.length > 0);
  const known = new Set(exchanges.flatMap(({ keys }) => keys));
  const words = problem.message.match(/[^\s,;'"`()[\]]*[^\s,;'"`()[\].:]/g) ?? [];
  const named = problem.keys.length > 0 ? problem.keys : words.filter((word) => known.has(word));
  // Such as `job-17`. A plain word or number would match by accident.
  const ids =
    problem.oracle === 'invariant' || problem.oracle === 'no-exception'
      ? words.filter((word) => word.length > 3 && /\d/.test(word) && /[a-z]/i.test(word))
      : [];
  const isKey = (term: string): boolean => [...known].some((key) => contains(key, term));
  const keys = [...new Set(named.filter(isKey))];
  const values = [...named, ...ids].filter((term) => !keys.includes(term));
  const hasValue = ({ request, reply }: Exchange): boolean =>
    values.some((value) => contains(request, value) || contains(reply?.text ?? '', value));
  if (keys.length === 0) {
    const found = exchanges.filter(hasValue);
    if (found.length > 0) {
      const shown = values.filter((value) =>
        found.some(({ request, reply }) => contains(`${request} ${reply?.text}`, value)),
      );
      return {
        subject: `Commands with ${[...new Set(shown)].join(', ')}`,
        rows: collapse(found).slice(-ROWS_MAX),
      };
    }
    const own = exchanges.findLast(({ instance }) => instance === problem.instance);
    keys.push(...((own ?? exchanges.at(-1))?.keys.slice(0, 1) ?? []));
  }
  const rows = collapse(
    exchanges.filter((exchange) => keys.some((key) => concerns(exchange, key))),
  );
  const note = named.some(isKey) ? '' : ', the key that was used last';
  return { subject: `Commands on ${keys.join(', ')}${note}`, rows: window(rows, hasValue) };
}

/**
 * The last rows, or, on a busy key such as a queue, those around the value concerned. An instance
 * that acts at the end may have been paused or cut off, so its previous rows are added.
 */
function window(rows: readonly Row[], hasValue: (exchange: Exchange) => boolean): Row[] {
  const marked = rows.flatMap(({ exchange }, i) => (hasValue(exchange) ? [i] : []));
  const isRecent = marked.every((i) => i >= rows.length - ROWS_MAX);
  const shown = new Set(rows.slice(isRecent ? -ROWS_MAX : -CONTEXT_ROWS));
  for (const i of marked.slice(-ROWS_MAX / 2)) {
    for (const row of rows.slice(Math.max(0, i - CONTEXT_ROWS), i + CONTEXT_ROWS + 1))
      shown.add(row);
  }
  // The first answers of a new primary show what a failover has lost.
  const last = marked.at(-1) ?? rows.length;
  const servers = new Set(['origin', rows[last]?.exchange.server]);
  const moved = rows.findIndex(({ exchange }, i) => i > last && !servers.has(exchange.server));
  for (const row of moved < 0 ? [] : rows.slice(moved, moved + CONTEXT_ROWS)) shown.add(row);
  for (const {
    exchange: { instance },
  } of isRecent ? rows.slice(-OWN_ROWS) : []) {
    const own = rows.filter(({ exchange }) => exchange.instance === instance);
    for (const row of own.slice(-OWN_ROWS)) shown.add(row);
  }
  let previous: Row | undefined;
  for (const row of rows) {
    if (shown.has(row)) previous = row;
    else if (previous !== undefined) previous.omitted += 1 + row.repeats;
  }
  return rows.filter((row) => shown.has(row));
}

/** A row of the origin concerns the cache keys that contain its key, such as `lock:KEY`. */
function concerns({ server, keys }: Exchange, key: string): boolean {
  return keys.some((own) => contains(own, key) || (server === 'origin' && contains(key, own)));
}

/** Whether `term` occurs as a whole: `job:1` does not in `job:12`. */
function contains(text: string, term: string): boolean {
  if (term === '') return false;
  for (let at = text.indexOf(term); at >= 0; at = text.indexOf(term, at + 1)) {
    if (!/[a-z\d]/i.test(text.charAt(at - 1) + text.charAt(at + term.length))) return true;
  }
  return false;
}

/** Folds polls and retries: exchanges without effect that repeat one of the rows just before. */
function collapse(exchanges: readonly Exchange[]): Row[] {
  const rows: Row[] = [];
  let recent = new Map<string, Row>();
  for (const [i, exchange] of exchanges.entries()) {
    const { server, request, reply } = exchange;
    const isRefused = /^\((?:nil|error|no reply)/.test(reply?.text ?? '');
    const what = isRefused ? request.split(' ', 2).join(' ') : request;
    const identity = `${server} ${what} ${reply?.text}`;
    const earlier = recent.get(identity);
    if (earlier !== undefined && i < exchanges.length - 1) {
      earlier.repeats += 1;
      continue;
    }
    const row = { exchange, repeats: 0, omitted: 0 };
    rows.push(row);
    if (!isRefused) recent = new Map();
    recent.set(identity, row);
  }
  return rows;
}

const clip = (text: string, width: number): string =>
  text.length > width ? `${text.slice(0, width - 1)}…` : text;

const requestOf = ({ request }: Exchange): string =>
  request === '' ? '(pushed)' : clip(request, REQUEST_WIDTH_MAX);

function textOf({ exchange, repeats }: Row, width: number, beganUs: number): string {
  const { instance, server, reply, atUs } = exchange;
  const notes = [
    ...(reply !== undefined && reply.atUs - atUs > SLOW_US
      ? [`at ${seconds(reply.atUs - beganUs)}`]
      : []),
    ...(repeats > 0 ? [`and ${repeats} more like it`] : []),
  ];
  const answer = reply === undefined ? '(no reply)' : clip(reply.text, REPLY_WIDTH_MAX);
  const route = `${instance} > ${server}`.padEnd(11);
  return `${route}  ${requestOf(exchange).padEnd(width)}  ${answer}${notes.length > 0 ? `  (${notes.join(', ')})` : ''}`;
}
