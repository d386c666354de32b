/** Reads keys with `DUMP`. It asks for their sizes first, so that the replies fit the server's `ReadBudget`. */
import { CachectlError } from '../../../model/index.ts';
import { RdbEntry } from '../../../base/rdb/index.ts';
import { ReplyError, type Reply } from '../../../base/resp/index.ts';
import { withView } from '../../../base/runtime/index.ts';
import { Batch } from './batch.ts';
import { bytesOf, LOST } from './link.ts';
import { REQUESTS_PER_KEY } from './pace.ts';
import { isTransient, isUnavailableCommand, type Retry } from './retry.ts';
import type { Server } from './server.ts';

const USAGE = Batch.head('MEMORY USAGE', 2);
/** Measure all elements: a sample can miss the one large field of a hash. */
const ALL_ELEMENTS = withView(Buffer.from('$7\r\nSAMPLES\r\n$1\r\n0\r\n'));
const DUMP = Batch.head('DUMP', 0);
const PEXPIRETIME = Batch.head('PEXPIRETIME', 0);
const PTTL = Batch.head('PTTL', 0);
const NO_KEY = -2;
const NO_DEADLINE = -1;
/** Several batches, so that the server works on one while another is in flight. */
const BATCHES_IN_BUDGET = 4;
/** The size assumed for a key that cannot be measured, unless the last batch had a larger one. */
const ASSUMED_BYTES = 256 * 1024;
/** The maximum error of an expiry time that is computed from a TTL. */
const DEADLINE_ERROR_MS = 2000;
/** A TTL is likely to be refreshed during a longer `DUMP`, and a transaction would block the server. */
const LARGE_BYTES = 128 * 1024;
/** After this many refusals by `max-pipeline`, the limit is taken to be too low for a transaction. */
const GUARDED_ATTEMPTS_MAX = 10;
const TOO_LARGE =
  'too large to read without evicting keys (raise maxmemory, or pass --allow-eviction)';

/**
 * @param entry undefined: the key does not exist. It is valid until the visitor has finished.
 * @returns a promise, if the reader is to wait
 */
type Visitor = (index: number, entry: RdbEntry | undefined) => Promise<void> | undefined;

export class KeyReader {
  /** Above 0 before Redis 7.0, where expiry times are computed from `PTTL`. */
  readonly deadlineErrorMs: number;
  /** False once the server has refused `MEMORY USAGE`. */
  canMeasure = true;
  /** Whether a key's value and TTL may be from different moments. */
  hasReadApart = false;
  readonly #server: Server;
  readonly #isExact: boolean;
  #assumedBytes = ASSUMED_BYTES;
  #mayUseMulti = true;

  constructor(server: Server) {
    this.#server = server;
    this.#isExact = Number.parseInt(server.info.get('redis_version') ?? '', 10) >= 7;
    this.deadlineErrorMs = this.#isExact ? 0 : DEADLINE_ERROR_MS;
  }

  /**
   * Calls `visit` once for each key, in any order.
   *
   * @param averageBytes from `ReadBudget.averageBytes`, instead of a measurement
   */
  async read(
    database: number,
    keys: readonly Buffer[],
    visit: Visitor,
    averageBytes?: number,
  ): Promise<void> {
    const { budget } = this.#server;
    const entry = new RdbEntry();
    entry.database = database;
    let sizes =
      averageBytes === undefined
        ? await this.#measure(database, keys)
        : keys.map(() => averageBytes);
    const bytesMax = budget.valueBytesMax;
    const open: number[] = [];
    for (let index = 0; index < keys.length; index++) {
      const size = sizes[index];
      if (size === null) await visit(index, undefined);
      else if (typeof size !== 'number' || size <= bytesMax) open.push(index);
      else {
        entry.key.set(keys[index]);
        entry.deadlineMs = 0;
        entry.refuse(TOO_LARGE);
        await visit(index, entry);
      }
    }
    for (const retry = this.#server.retry(); open.length > 0;) {
      const { indexes, bytes } = this.#takeBatch(open, sizes);
      const replies = await budget.spend(bytes, () => this.#dump(database, keys, indexes));
      const lost = replies.find(
        (it): it is ReplyError => it instanceof ReplyError && it.code === LOST,
      );
      if (lost !== undefined) {
        open.unshift(...indexes);
        await this.#afterLoss(retry, lost, bytes);
        sizes = await this.#measure(database, keys);
        continue;
      }
      retry.progressed();
      if (!this.canMeasure) {
        this.#assumedBytes = Math.max(ASSUMED_BYTES, ...replies.map((it) => bytesOf(it).length));
      }
      // If they differ: a long `DUMP` of cachectl shows its start, and a `PTTL` counts from its reply.
      const timeAt = this.#isExact ? 0 : 2;
      for (let at = 0; at < indexes.length; at++) {
        entry.key.set(keys[indexes[at]]);
        const first = at * REQUESTS_PER_KEY;
        const waiting = visit(
          indexes[at],
          this.#fill(entry, replies[first + 1], replies[first + timeAt]),
        );
        if (waiting !== undefined) await waiting;
      }
    }
  }

  /** For each key: its size, null if it does not exist, and anything else if that is unknown. */
  async #measure(database: number, keys: readonly Buffer[]): Promise<readonly Reply[]> {
    if (!this.canMeasure || keys.length === 0) return [];
    const batch = new Batch(database, keys.length * 96);
    for (const key of keys) {
      batch.begin(USAGE, key);
      batch.out.append(ALL_ELEMENTS);
    }
    try {
      const sizes = await this.#server.run(batch);
      if (sizes[0] instanceof ReplyError && isUnavailableCommand(sizes[0])) this.canMeasure = false;
      return sizes;
    } catch (error) {
      if (!(error instanceof CachectlError) || error.code !== 'ERR_CACHECTL_AUTH') throw error;
      this.canMeasure = false;
      return [];
    }
  }

  /** Removes at least one key from the start of `open`. */
  #takeBatch(open: number[], sizes: readonly Reply[]): { indexes: number[]; bytes: number } {
    const bytesMax = this.#server.budget.bytesMax / BATCHES_IN_BUDGET;
    let [count, bytes] = [0, 0];
    for (; count < open.length; count++) {
      const size = sizes[open[count]];
      const next = typeof size === 'number' ? size : this.#assumedBytes;
      if (count > 0 && bytes + next > bytesMax) break;
      bytes += next;
    }
    return { indexes: open.splice(0, count), bytes };
  }

  /**
   * Returns three replies for each key: its expiry time, its value, and its expiry time again. A server
   * runs other clients' writes between any two requests of a pipeline.
   */
  async #dump(
    database: number,
    keys: readonly Buffer[],
    indexes: readonly number[],
  ): Promise<Reply[]> {
    const time = this.#isExact ? PEXPIRETIME : PTTL;
    const batch = new Batch(database, indexes.length * 144);
    for (const index of indexes) {
      batch.begin(time, keys[index]);
      batch.beginAgain(DUMP);
      batch.beginAgain(time);
    }
    const pipelines: unknown[] = [];
    const replies = await this.#server.run(batch, { returnsLost: true, pipelines });
    // One at a time, or they would compete for the quota that has separated them.
    for (let at = 0; at < replies.length; at += REQUESTS_PER_KEY) {
      const [before, dump, after] = [replies[at], replies[at + 1], replies[at + 2]];
      if (before instanceof ReplyError || dump instanceof ReplyError) continue;
      // Between retries, a key has time to change and to change back.
      const isWithBefore = pipelines[at + 1] === pipelines[at];
      const isWithAfter = pipelines[at + 1] === pipelines[at + 2];
      const [first, last] = [Number(before), Number(after)];
      if ((isWithBefore || isWithAfter) && this.#isSameDeadline(first, last)) continue;
      if (isWithBefore && first >= 0 && last >= 0 && bytesOf(dump).length > LARGE_BYTES) continue;
      const both = await this.#reread(batch.slice(at + 1, 2));
      if (both !== undefined) replies.splice(at, REQUESTS_PER_KEY, both[1], ...both);
      else if (isWithBefore === isWithAfter) this.hasReadApart = true;
      else replies[at] = replies[at + 2] = isWithBefore ? before : after;
    }
    return replies;
  }

  #isSameDeadline(before: number, after: number): boolean {
    if (this.#isExact || before < 0 || after < 0) return before === after;
    return after <= before && before - after <= DEADLINE_ERROR_MS;
  }

  /** Repeats two requests as a transaction, if the server allows that. */
  async #reread(pair: Batch): Promise<Reply[] | undefined> {
    const retry = this.#server.retry();
    for (let attempt = 1; ; attempt++) {
      if (!this.#mayUseMulti) return undefined;
      const replies = await this.#server.runInOrder(pair).catch((error: unknown) => {
        if (!(error instanceof CachectlError) || error.code !== 'ERR_CACHECTL_AUTH') throw error;
        this.#mayUseMulti = false;
        return undefined;
      });
      const error = replies?.find((it) => it instanceof ReplyError);
      if (error === undefined) return replies?.length === pair.count ? replies : undefined;
      if (error.code !== 'GUARD' || !isTransient(error)) return undefined;
      // Other batches on its connection count toward `max-pipeline` too.
      if (attempt < GUARDED_ATTEMPTS_MAX) await retry.after(error);
      else this.#mayUseMulti = false;
    }
  }

  /** A server closes the connection when the replies exceed its `client-output-buffer-limit`. */
  async #afterLoss(retry: Retry, lost: ReplyError, bytes: number): Promise<void> {
    const server = this.#server;
    const isLarge = bytes > server.budget.bytesMax;
    server.budget.shrink();
    await retry.after(lost).catch((error: unknown) => {
      if (!isLarge || !(error instanceof CachectlError)) throw error;
      const hint = `Check that it is running, and that its client-output-buffer-limit allows a reply of ${bytes} bytes.`;
      throw new CachectlError(error.code, error.message, { hint });
    });
    await server.refresh();
  }

  #fill(entry: RdbEntry, dump: Reply, time: Reply): RdbEntry | undefined {
    if (dump === null || time === NO_KEY) return undefined;
    const error = dump instanceof ReplyError ? dump : time instanceof ReplyError ? time : undefined;
    entry.deadlineMs = 0;
    if (error !== undefined) {
      if (isUnavailableCommand(error)) throw this.#server.errorOf(error);
      entry.refuse(`unreadable: ${error.text}`);
      return entry;
    }
    const bytes = bytesOf(dump);
    entry.measureDump(bytes, 0, bytes.length);
    if (time === NO_DEADLINE) return entry;
    const { clock } = this.#server.endpoint.runtime;
    const baseMs = this.#isExact ? 0 : Math.floor(clock.wallUs() / 1000);
    entry.expireAt(Number(time) + baseMs);
    return entry;
  }
}
