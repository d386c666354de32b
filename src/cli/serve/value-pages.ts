/** How the key browser reads a value of each type, a page at a time, as text. Pure. */
import { isUtf8 } from 'node:buffer';
import type { Page, ValueRow } from '../../meta/http/key-routes.ts';
import { replyText, type Reply, isList } from '../../base/resp/index.ts';

/** The elements of a page. A page whose reply is too large is read again with the next size. */
export const PAGE_SIZES = [50, 8, 1];
const PAGE_BYTES = 8192;
/** Continuation bytes that a character can have in UTF-8. */
const CONTINUATION_MAX = 3;

export interface PageRequest {
  readonly request: ReadonlyArray<string | Uint8Array>;
  read(reply: Reply): Page<ValueRow>;
}

export const itemsOf = (reply: Reply | undefined): readonly Reply[] => (isList(reply) ? reply : []);

/** UTF-8 text is shown as it is. In binary data, non-printable bytes are escaped as `\xNN`. */
export function displayText(bytes: Uint8Array): string {
  const isText = isUtf8(bytes);
  const escape = (character: string) =>
    `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return Buffer.from(bytes)
    .toString(isText ? 'utf8' : 'latin1')
    .replaceAll(isText ? /[^\P{Cc}\n\t]/gu : /[^ -~]/g, escape);
}

/** The length of the first page, which never splits a UTF-8 character. */
function pageEnd(bytes: Uint8Array): number {
  if (bytes.length <= PAGE_BYTES) return bytes.length;
  let end = PAGE_BYTES;
  while (end > PAGE_BYTES - CONTINUATION_MAX && bytes[end] >> 6 === 2) end--;
  return end;
}

function textOf(reply: Reply): string {
  if (!(reply instanceof Uint8Array)) return replyText(reply) ?? '';
  const end = pageEnd(reply);
  const rest = end < reply.length ? ` … ${reply.length - end} more bytes` : '';
  return displayText(reply.subarray(0, end)) + rest;
}

const pairsOf = (items: readonly Reply[]): ValueRow[] =>
  items.flatMap((item, at) =>
    at % 2 === 0 ? [[textOf(item), textOf(items[at + 1])] as const] : [],
  );

/** @returns undefined for a key that does not exist */
export function pageRequest(
  type: string | undefined,
  key: Uint8Array,
  cursor: string,
  size: number,
): PageRequest | undefined {
  const from = Number.parseInt(cursor, 10) || 0;
  // One more than a page shows whether there is another. Beside a huge element, that is assumed.
  const count = size === 1 ? 1 : size + 1;
  const range = [key, `${from}`, `${from + count - 1}`];
  const paged = (rows: readonly ValueRow[], next = `${from + size}`) => ({
    items: rows.slice(0, size),
    next: rows.length === count ? next : null,
  });
  const scan = (command: string, rowsOf: (items: readonly Reply[]) => ValueRow[]): PageRequest => ({
    request: [command, key, cursor || '0', 'COUNT', `${size}`],
    read: (reply) => {
      const [next, items] = itemsOf(reply);
      return { items: rowsOf(itemsOf(items)), next: textOf(next) === '0' ? null : textOf(next) };
    },
  });
  const requests: Readonly<Record<string, PageRequest>> = {
    string: {
      request: ['GETRANGE', key, `${from}`, `${from + PAGE_BYTES}`],
      read: (reply) => {
        const bytes = reply instanceof Uint8Array ? reply : new Uint8Array(0);
        const end = pageEnd(bytes);
        const row = [`byte ${from}`, displayText(bytes.subarray(0, end))] as const;
        return { items: [row], next: end < bytes.length ? `${from + end}` : null };
      },
    },
    list: {
      request: ['LRANGE', ...range],
      read: (reply) => paged(itemsOf(reply).map((item, at) => [`${from + at}`, textOf(item)])),
    },
    zset: {
      request: ['ZRANGE', ...range, 'WITHSCORES'],
      read: (reply) => paged(pairsOf(itemsOf(reply)).map(([member, score]) => [score, member])),
    },
    hash: scan('HSCAN', pairsOf),
    set: scan('SSCAN', (members) => members.map((member) => ['member', textOf(member)])),
    stream: {
      request: ['XRANGE', key, cursor || '-', '+', 'COUNT', `${count}`],
      read: (reply) => {
        const rows = itemsOf(reply).map((entry): ValueRow => {
          const [id, fields] = itemsOf(entry);
          return [
            textOf(id),
            pairsOf(itemsOf(fields))
              .map((pair) => pair.join(': '))
              .join('\n'),
          ];
        });
        return paged(rows, `(${rows.at(size - 1)?.[0]}`);
      },
    },
  };
  return requests[type ?? 'none'];
}
