/**
 * A parsed reply: a plain JavaScript value if one fits, otherwise one of four small classes.
 *
 * | on the wire                     | here                                     |
 * |---------------------------------|------------------------------------------|
 * | simple string `+`               | `string`                                 |
 * | bulk string `$`                 | `Uint8Array`, the reader's own           |
 * | integer `:`                     | `number`, or `bigint` beyond 2^53        |
 * | double `,`                      | `number`                                 |
 * | boolean `#`                     | `boolean`                                |
 * | big number `(`                  | `bigint`                                 |
 * | null `_`, `$-1`, `*-1`          | `null`                                   |
 * | array `*`, push `>`             | array                                    |
 * | map `%`                         | `ReplyMap`                               |
 * | set `~`                         | `ReplySet`                               |
 * | error `-`, `!`                  | `ReplyError`                             |
 * | verbatim text `=`               | `VerbatimText`                           |
 *
 * A short bulk string shares a pooled `buffer`, so copy it if it is kept for long.
 */

export type Reply =
  | string
  | number
  | bigint
  | boolean
  | null
  | Uint8Array
  | readonly Reply[]
  | ReplyMap
  | ReplySet
  | ReplyError
  | VerbatimText;

/** An error reply. It is a value rather than an exception, so that it keeps its order. */
export class ReplyError {
  /** The full text, such as `MOVED 3999 127.0.0.1:6381`. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** The first word, such as `MOVED`. */
  get code(): string {
    const space = this.text.indexOf(' ');
    return space < 0 ? this.text : this.text.slice(0, space);
  }
}

export class ReplyMap {
  /** In the order of arrival; keys may be of any type, and may come twice. */
  readonly pairs: ReadonlyArray<readonly [key: Reply, value: Reply]>;

  constructor(pairs: ReadonlyArray<readonly [Reply, Reply]>) {
    this.pairs = pairs;
  }

  /** The value of the first key that is this text, as a bulk or a simple string. */
  get(name: string): Reply | undefined {
    return this.pairs.find(([key]) => replyText(key) === name)?.[1];
  }
}

export class ReplySet {
  readonly members: readonly Reply[];

  constructor(members: readonly Reply[]) {
    this.members = members;
  }
}

/** Text for people. */
export class VerbatimText {
  /** Three letters: `txt`, or `mkd` for Markdown. */
  readonly format: string;
  readonly text: string;

  constructor(format: string, text: string) {
    this.format = format;
    this.text = text;
  }
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** The text of a simple, bulk or verbatim string; undefined for other replies. */
export function replyText(reply: Reply): string | undefined {
  if (typeof reply === 'string') return reply;
  if (reply instanceof Uint8Array) return decoder.decode(reply);
  return reply instanceof VerbatimText ? reply.text : undefined;
}

export const isList = (reply: Reply | undefined): reply is readonly Reply[] => Array.isArray(reply);
