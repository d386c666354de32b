/**
 * Writes keys to a server as an ordinary client, so its quotas, guardrails and replication apply. Each
 * write replaces a whole key. A key that the server refuses is skipped, and keeps its old value; a full
 * server is an error.
 */
import { appendDump, FOOTER_BYTES, Span, type RdbEntry } from '../../../base/rdb/index.ts';
import {
  ReplyError,
  writeBulk,
  writeBulkHeader,
  writeBulkInteger,
} from '../../../base/resp/index.ts';
import { withView } from '../../../base/runtime/index.ts';
import type { Sink } from '../contracts.ts';
import { InFlight } from '../in-flight.ts';
import { Batch, HISTOGRAM_BYTES, libraryName, loadLibrary, type Server } from '../servers/index.ts';
import { NO_DATABASE, type Tally } from '../tally.ts';
import { writeInPieces } from './large-values.ts';
import { NO_MEMORY, WriteBudget, writeCostOf } from './write-budget.ts';

/** Larger collections are written in pieces, so that no single command stalls the server. */
export const LARGE_BYTES = 1024 * 1024;
const BATCH_KEYS = 1024;
const BATCH_BYTES = 192 * 1024;
const BATCHES_IN_FLIGHT = 8;
/** Writing in pieces can be the first use of several commands. */
const PIECES_COST_BYTES = 6 * HISTOGRAM_BYTES;

const SET = Batch.head('SET', 1);
const SET_EXPIRING = Batch.head('SET', 3);
const RESTORE = Batch.head('RESTORE', 4);
const DEL = Batch.head('DEL', 0);
const PXAT = withView(Buffer.from('$4\r\nPXAT\r\n'));
const RESTORE_END = withView(Buffer.from('\r\n$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n'));

interface Options {
  /** Whether the server decides which keys have expired, instead of this machine's clock. */
  readonly keepsExpired?: boolean;
}

export class ServerWriter implements Sink {
  readonly #server: Server;
  readonly #tally: Tally;
  readonly #options: Options;
  readonly #tasks = new InFlight();
  readonly #value = new Span();
  readonly #budget: WriteBudget;
  #batch = new Batch(0);
  /** The memory cost of each request in `#batch`. */
  #costs: number[] = [];
  /** Writes in pieces, by key. A scan can return a key twice, and their pieces must not interleave. */
  readonly #piecewise = new Map<string, Promise<unknown>>();
  #hasLarge = false;
  #nowMs = 0;

  constructor(server: Server, tally: Tally, options: Options = {}) {
    this.#server = server;
    this.#tally = tally;
    this.#options = options;
    this.#budget = new WriteBudget(server);
    this.#readClock();
  }

  put(entry: RdbEntry): void {
    const { type, deadlineMs } = entry;
    if (deadlineMs !== 0 && deadlineMs <= this.#nowMs) {
      this.#tally.expired++;
    } else if (type === 'unsupported') {
      this.#tally.skipped.add(entry.description, entry.database, entry.keyBytes());
    } else if (type === 'string') {
      this.#putString(entry);
    } else if (entry.size > LARGE_BYTES || (type === 'timed hash' && !this.#server.isCachectl)) {
      // Redis and Valkey do not restore each other's encoding of field TTLs.
      this.#hasLarge ||= entry.size > LARGE_BYTES;
      this.#tasks.add(this.#putPieces(entry.keep()));
    } else {
      this.#putDump(entry);
    }
  }

  remove(database: number, key: Buffer): void {
    this.#batchFor(database).begin(DEL, key);
    this.#costs.push(0);
  }

  backPressure(): Promise<void> | undefined {
    if (!this.#hasLarge && this.#tasks.count < BATCHES_IN_FLIGHT) return undefined;
    return this.#hasLarge ? this.flush() : this.#tasks.downTo(BATCHES_IN_FLIGHT - 1);
  }

  async flush(): Promise<void> {
    this.#send(this.#batch.database);
    await this.#tasks.downTo(0);
    this.#hasLarge = false;
  }

  async putLibraries(libraries: readonly Buffer[]): Promise<void> {
    let loaded = 0;
    for (const code of libraries) {
      const error = await loadLibrary(this.#server, code);
      if (error === undefined) loaded++;
      else {
        const name = Buffer.from(libraryName(code), 'latin1');
        this.#tally.skipped.add(`function library: ${error.text}`, NO_DATABASE, name);
      }
    }
    this.#tally.libraries = loaded;
  }

  #putString(entry: RdbEntry): void {
    const { key, deadlineMs } = entry;
    const value = this.#value;
    if (!entry.open().locate(value)) {
      this.#tally.skipped.add('damaged value', entry.database, entry.keyBytes());
      return;
    }
    const batch = this.#batchFor(entry.database);
    batch.begin(deadlineMs === 0 ? SET : SET_EXPIRING, key.bytes, key.start, key.end);
    writeBulk(batch.out, value.bytes, value.start, value.end);
    this.#costs.push(writeCostOf(entry));
    this.#hasLarge ||= entry.size > LARGE_BYTES;
    if (deadlineMs === 0) return;
    batch.out.append(PXAT);
    writeBulkInteger(batch.out, deadlineMs);
  }

  #putDump(entry: RdbEntry): void {
    const { key } = entry;
    const value = this.#value;
    if (!entry.open().locateRaw(value, entry.end - entry.start)) {
      this.#tally.skipped.add('damaged value', entry.database, entry.keyBytes());
      return;
    }
    const batch = this.#batchFor(entry.database);
    const { out } = batch;
    batch.begin(RESTORE, key.bytes, key.start, key.end);
    writeBulkInteger(out, entry.deadlineMs);
    writeBulkHeader(out, 1 + value.end - value.start + FOOTER_BYTES);
    appendDump(out, entry.code, entry.isValkey, value);
    out.append(RESTORE_END);
    this.#costs.push(writeCostOf(entry));
  }

  async #putPieces(entry: RdbEntry): Promise<void> {
    const name = `${entry.database} ${entry.keyBytes().toString('latin1')}`;
    const before = this.#piecewise.get(name) ?? Promise.resolve();
    const writing = before.then(() => this.#writePieces(entry));
    this.#piecewise.set(name, writing);
    const refusal = await writing;
    if (this.#piecewise.get(name) === writing) this.#piecewise.delete(name);
    if (refusal === undefined) {
      this.#tally.wrote(1);
      this.#tally.record?.note('copied', entry.database, entry.keyBytes());
    } else this.#tally.skipped.add(refusal, entry.database, entry.keyBytes());
  }

  /** Returns the reason, if the value could not be written. */
  async #writePieces(entry: RdbEntry): Promise<string | undefined> {
    let refusal: string | undefined = NO_MEMORY;
    await this.#budget.spend([writeCostOf(entry) + PIECES_COST_BYTES], async () => {
      refusal = await writeInPieces(this.#server, entry);
    });
    return refusal;
  }

  #batchFor(database: number): Batch {
    const batch = this.#batch;
    const isFull = batch.count >= BATCH_KEYS || batch.out.length >= BATCH_BYTES;
    if (isFull || batch.database !== database) this.#send(database);
    return this.#batch;
  }

  /** @param database the database of the next batch */
  #send(database: number): void {
    const batch = this.#batch;
    if (batch.count === 0 && batch.database === database) return;
    this.#batch = new Batch(database, Math.min(batch.out.length, BATCH_BYTES) + 4096);
    this.#readClock();
    if (batch.count > 0) this.#tasks.add(this.#runWithinBudget(batch, this.#costs));
    this.#costs = [];
  }

  async #runWithinBudget(batch: Batch, costs: readonly number[]): Promise<void> {
    const refused = await this.#budget.spend(costs, (first, count) =>
      this.#run(batch.slice(first, count)),
    );
    for (const at of refused) this.#tally.skipped.add(NO_MEMORY, batch.database, batch.keyAt(at));
  }

  async #run(batch: Batch): Promise<void> {
    const replies = await this.#server.run(batch);
    let written = 0;
    for (let index = 0; index < replies.length; index++) {
      const reply = replies[index];
      if (reply instanceof ReplyError) {
        this.#tally.skipped.add(reply.text, batch.database, batch.keyAt(index));
        continue;
      }
      const isDeletion = typeof reply === 'number';
      if (isDeletion) this.#tally.deleted += reply;
      else written++;
      this.#tally.record?.note(
        isDeletion ? 'deleted' : 'copied',
        batch.database,
        batch.keyAt(index),
      );
    }
    this.#tally.wrote(written);
  }

  #readClock(): void {
    if (this.#options.keepsExpired === true) return;
    this.#nowMs = this.#server.endpoint.runtime.clock.wallUs() / 1000;
  }
}
