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
/** A message that fits more keys than this is not about any of them. */
const KEYS_MAX = 3;
/** Rows that are shown of each instance that acts at the end. */
const OWN_ROWS = 3;
/** Rows before and after those that mention a value. */
const CONTEXT_ROWS = 2;
const TIME_WIDTH = 9;
const REQUEST_WIDTH_MAX = 72;
const REPLY_WIDTH_MAX = 60;
const ERROR_WIDTH_MAX = 160;
const ERROR = '(error) ';
/** A reply that took longer shows its own time. */
const SLOW_US = 10_000;

/** @param events with times since `beganUs`; those of `exchanges` are absolute */
export function storyOf(
  exchanges: readonly Exchange[],
  events: readonly Event[],
  problem: Problem | undefined,
  beganUs: number,
): Story {
  const { subject, rows, values } =
    problem === undefined ? { subject: '', rows: [], values: [] } : select(exchanges, problem);
  const width = Math.max(0, ...rows.map(({ exchange }) => requestOf(exchange, values).length));
  const commands = rows.map((row): Event => ({
    atUs: row.exchange.atUs - beganUs,
    text:
      textOf(row, values, width, beganUs) +
      (row.omitted > 0 ? `\n${' '.repeat(TIME_WIDTH)}  … ${row.omitted} more` : ''),
  }));
  const lines = [...events.map(({ atUs, text }) => ({ atUs, text: `-- ${text}` })), ...commands]
    .toSorted((a, b) => a.atUs - b.atUs)
    .map(({ atUs, text }) => `${seconds(atUs).padStart(TIME_WIDTH)}  ${text}`);
  return { heading: rows.length === 0 ? 'Events' : subject, lines };
}

export const seconds = (us: number): string => `${(us / 1_000_000).toFixed(4)}s`;

/** What a failure is about. */
interface Subject {
  readonly keys: readonly string[];
  /** Ids, such as `job-17`. */
  readonly values: readonly string[];
  readonly numbers: readonly string[];
  /** Those of the message, each once. */
  readonly words: readonly string[];
}

/** Takes the subject from the service if it has named one, and else from the message. */
function subjectOf(
  { keys: given, message, oracle, instance }: Problem,
  known: readonly string[],
): Subject {
  const isOwnText = oracle === 'invariant' || oracle === 'no-exception';
  const words = isOwnText ? (message.match(/[^\s,;'"`()[\]]*[^\s,;'"`()[\].:]/g) ?? []) : [];
  const isId = (word: string): boolean => word.length > 3 && /\d/.test(word) && /[a-z]/i.test(word);
  const named =
    given.length > 0 ? given : words.filter((word) => known.includes(word) && word.length > 1);
  const keys = new Set(named.filter((term) => known.some((key) => isSameKey(key, term))));
  return {
    keys: [...keys],
    values: [...new Set([...given, ...words.filter(isId)])].filter((term) => !keys.has(term)),
    numbers: words.filter(isNumber),
    words: [...new Set(words)].filter((word) => oracle === 'invariant' || word !== instance),
  };
}

interface Selection {
  readonly subject: string;
  readonly rows: readonly Row[];
  /** Ids that must stay visible in a long request. */
  readonly values: readonly string[];
}

function select(all: readonly Exchange[], problem: Problem): Selection {
  const exchanges = all.filter(({ keys }) => keys.length > 0);
  const known = [...new Set(exchanges.flatMap(({ keys }) => keys))];
  const subject = subjectOf(problem, known);
  const onKeys = (keys: readonly string[], reason = ''): Selection => ({
    subject: `Commands on ${keys.join(', ')}${reason}`,
    rows: window(
      collapse(exchanges.filter((one) => keys.some((key) => concerns(one, key)))),
      subject,
    ),
    values: subject.values,
  });
  if (subject.keys.length > 0) return onKeys(subject.keys);
  const failed = exchanges.findLast((one) => isCauseOf(problem, one));
  if (failed !== undefined) return onKeys(failed.keys.slice(0, 1), ', whose error was thrown');
  const values = subject.values.filter((value) => exchanges.some((one) => mentions(one, [value])));
  if (values.length > 0) {
    const rows = collapse(exchanges.filter((one) => mentions(one, values)));
    return { subject: `Commands with ${values.join(', ')}`, rows: rows.slice(-ROWS_MAX), values };
  }
  const closest = closestKeys(known, subject.words);
  if (closest.length > 0 && closest.length <= KEYS_MAX) return onKeys(closest);
  const last =
    exchanges.findLast(({ instance }) => instance === problem.instance) ?? exchanges.at(-1);
  const hint = problem.oracle === 'invariant' ? ' (pass `key` to `invariant` for another)' : '';
  return onKeys(last?.keys.slice(0, 1) ?? [], `, the key that was used last${hint}`);
}

/** Whether the problem is an exception that carries the error reply of this exchange. */
function isCauseOf(problem: Problem, { instance, reply }: Exchange): boolean {
  if (problem.oracle !== 'no-exception' || instance !== problem.instance) return false;
  return (
    reply?.text.startsWith(ERROR) === true &&
    problem.message.includes(reply.text.slice(ERROR.length))
  );
}

/**
 * The keys that have the most parts among `words`: `login:alice` for "alice is locked out", and
 * `order:17` for "order 17 was paid twice". A number alone is no evidence.
 */
function closestKeys(known: readonly string[], words: readonly string[]): string[] {
  const byScore = Map.groupBy(known, (key) => {
    const parts = words.filter((word) => contains(key, word));
    return parts.some((part) => part.length > 1 && !isNumber(part)) ? parts.length : 0;
  });
  byScore.delete(0);
  return byScore.get(Math.max(...byScore.keys())) ?? [];
}

const isNumber = (word: string): boolean => /^\d+$/.test(word);

const mentions = ({ request, keys, reply }: Exchange, values: readonly string[]): boolean =>
  values.some((value) =>
    [request, ...keys, reply?.text ?? ''].some((text) => contains(text, value)),
  );

/**
 * The last rows, or, on a busy key such as a queue, those around the value concerned. An instance
 * that acts at the end may have been paused or cut off, so its previous rows are added.
 */
function window(rows: readonly Row[], { values, numbers }: Subject): Row[] {
  const marked = rows.flatMap(({ exchange }, i) => (mentions(exchange, values) ? [i] : []));
  const isRecent = marked.every((i) => i >= rows.length - ROWS_MAX);
  const shown = new Set(rows.slice(isRecent ? -ROWS_MAX : -CONTEXT_ROWS));
  for (const i of marked.slice(-ROWS_MAX / 2)) {
    for (const row of rows.slice(Math.max(0, i - CONTEXT_ROWS), i + CONTEXT_ROWS + 1))
      shown.add(row);
  }
  for (const number of numbers) {
    const same = rows.filter(({ exchange }) => exchange.reply?.text === number);
    for (const row of same.slice(-CONTEXT_ROWS)) shown.add(row);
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

/** Whether `key` is `name`, or has a prefix before it, such as `lock:`. */
const isSameKey = (key: string, name: string): boolean => key === name || key.endsWith(`:${name}`);

function concerns({ server, keys }: Exchange, name: string): boolean {
  return keys.some((key) => isSameKey(key, name) || (server === 'origin' && isSameKey(name, key)));
}

/** Whether `term` occurs as a whole: `job:1` does not in `job:12`. */
function contains(text: string, term: string): boolean {
  if (term === '') return false;
  for (let at = text.indexOf(term); at >= 0; at = text.indexOf(term, at + 1)) {
    if (!/[a-z\d]/i.test(text.charAt(at - 1) + text.charAt(at + term.length))) return true;
  }
  return false;
}

/** Folds polls and retries into their first row. Who has read what from the origin is kept apart. */
function collapse(exchanges: readonly Exchange[]): Row[] {
  const rows: Row[] = [];
  let recent = new Map<string, Row>();
  for (const [i, exchange] of exchanges.entries()) {
    const { instance, server, request, reply } = exchange;
    const isRefused = /^\((?:nil|error|no reply)/.test(reply?.text ?? '');
    const what = isRefused ? request.split(' ', 2).join(' ') : request;
    // A call that has hung must not vanish among quick ones.
    const waitedS = Math.floor(((reply?.atUs ?? Infinity) - exchange.atUs) / 1_000_000);
    const identity = `${server === 'origin' ? instance : server} ${what} ${reply?.text} ${waitedS > 0}`;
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

/** A long request loses its end, or its middle if the end has one of `values`. */
function requestOf({ request }: Exchange, values: readonly string[]): string {
  if (request === '') return '(pushed)';
  const start = clip(request, REQUEST_WIDTH_MAX);
  const hidden = values.find((value) => contains(request, value) && !contains(start, value));
  if (hidden === undefined) return start;
  const half = REQUEST_WIDTH_MAX / 2;
  const from = Math.max(half, request.lastIndexOf(hidden) - half / 4);
  return clip(request, half) + clip(request.slice(from), Math.max(half, half / 2 + hidden.length));
}

const replyOf = (text: string): string =>
  clip(text, text.startsWith(ERROR) ? ERROR_WIDTH_MAX : REPLY_WIDTH_MAX);

function textOf(
  { exchange, repeats }: Row,
  values: readonly string[],
  width: number,
  beganUs: number,
): string {
  const { instance, server, reply, atUs } = exchange;
  const notes = [
    ...(reply !== undefined && reply.atUs - atUs > SLOW_US
      ? [`at ${seconds(reply.atUs - beganUs)}`]
      : []),
    ...(repeats > 0 ? [`and ${repeats} more like it`] : []),
  ];
  const answer = reply === undefined ? '(no reply)' : replyOf(reply.text);
  const route = `${instance} > ${server}`.padEnd(11);
  return `${route}  ${requestOf(exchange, values).padEnd(width)}  ${answer}${notes.length > 0 ? `  (${notes.join(', ')})` : ''}`;
}
