/** Reads keys with `DUMP`, in batches whose size follows the size of the values. */
import { RdbEntry } from '../../rdb/index.ts';
import { ReplyError, type Reply } from '../../resp/index.ts';
import { Batch, indexesBelow } from './batch.ts';
import { bytesOf, DISCARDED } from './link.ts';
import type { Server } from './server.ts';

const DUMP = Batch.head('DUMP', 0);
const PEXPIRETIME = Batch.head('PEXPIRETIME', 0);
const PTTL = Batch.head('PTTL', 0);
const NO_KEY = -2;
const NO_DEADLINE = -1;
const KEYS_FIRST = 8;
const KEYS_MAX = 1024;
const BATCH_BYTES = 1024 * 1024;
/** Sizes are not known in advance. Values beyond this are discarded, and requested again. */
const BATCH_BYTES_MAX = 4 * BATCH_BYTES;

/**
 * @param entry undefined: the key does not exist. It is valid until the visitor has finished.
 * @returns a promise, if the reader is to wait
 */
type Visitor = (index: number, entry: RdbEntry | undefined) => Promise<void> | undefined;

export class KeyReader {
  /** False before Redis 7.0, where deadlines are computed from `PTTL`. */
  readonly hasExactDeadlines: boolean;
  readonly #server: Server;
  #keysMax = KEYS_FIRST;

  constructor(server: Server) {
    this.#server = server;
    this.hasExactDeadlines = Number.parseInt(server.info.get('redis_version') ?? '', 10) >= 7;
  }

  /** Calls `visit` once for each key, in any order. */
  async read(database: number, keys: readonly Buffer[], visit: Visitor): Promise<void> {
    const entry = new RdbEntry();
    entry.database = database;
    const open = indexesBelow(keys.length);
    while (open.length > 0) {
      const indexes = open.splice(0, this.#keysMax);
      const batch = new Batch(database, indexes.length * 96);
      for (const index of indexes) {
        batch.begin(DUMP, keys[index]);
        batch.beginAgain(this.hasExactDeadlines ? PEXPIRETIME : PTTL);
      }
      const replies = await this.#server.run(batch, BATCH_BYTES_MAX);
      let bytes = 0;
      for (let at = 0; at < indexes.length; at++) {
        const index = indexes[at];
        const dump = replies[2 * at];
        if (dump instanceof ReplyError && dump.code === DISCARDED) {
          bytes += Number(dump.text.slice(DISCARDED.length));
          open.push(index);
          continue;
        }
        if (dump instanceof Uint8Array) bytes += dump.length;
        entry.key.set(keys[index]);
        const waiting = visit(index, this.#fill(entry, dump, replies[2 * at + 1]));
        if (waiting !== undefined) await waiting;
      }
      const fitting = Math.ceil((indexes.length * BATCH_BYTES) / (bytes + 1));
      this.#keysMax = Math.min(fitting, this.#keysMax * 2, KEYS_MAX);
    }
  }

  #fill(entry: RdbEntry, dump: Reply, time: Reply): RdbEntry | undefined {
    if (dump === null || time === NO_KEY) return undefined;
    const error = dump instanceof ReplyError ? dump : time instanceof ReplyError ? time : undefined;
    entry.deadlineMs = 0;
    if (error !== undefined) {
      if (/^ERR unknown command|^GUARD denied/.test(error.text)) throw this.#server.errorOf(error);
      entry.refuse(`unreadable: ${error.text}`);
      return entry;
    }
    const bytes = bytesOf(dump);
    entry.measureDump(bytes, 0, bytes.length);
    if (time === NO_DEADLINE) return entry;
    const { clock } = this.#server.endpoint.runtime;
    entry.expireAt(Number(time) + (this.hasExactDeadlines ? 0 : Math.floor(clock.wallUs() / 1000)));
    return entry;
  }
}
