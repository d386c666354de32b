/**
 * Writes a collection or stream with many commands, to a staging key that replaces the real one when it is
 * complete. Some commands are not idempotent, and the staging key can be evicted in between, so its length is
 * checked first. After a failure the staging key is deleted, and the real one is unchanged.
 */
import {
  dumpGroups,
  idText,
  PARTS_OF_ELEMENTS,
  piecesOf,
  readStreamState,
  skipStreamNodes,
  streamNodesOf,
  type RdbEntry,
} from '../../../base/rdb/index.ts';
import { ReplyError, type Reply } from '../../../base/resp/index.ts';
import { Batch, type Request, type Server } from '../servers/index.ts';
import { stagingKeyOf } from './staging-key.ts';

const PIECE_BYTES = 256 * 1024;
/**
 * How each attempt sends the entries of a stream. `XADD` refuses an entry that is retried after a later one,
 * as happens to a pipeline at a rate quota. Transactions can be disabled, or exceed `max-pipeline`.
 */
const ATTEMPTS = ['pipelines', 'transactions', 'short transactions', 'single'] as const;
type Attempt = (typeof ATTEMPTS)[number];
const ENTRIES_MAX: Record<Attempt, number> = {
  pipelines: Infinity,
  transactions: 512,
  'short transactions': 16,
  single: 1,
};
const DAMAGED = 'damaged value';

const COMMANDS = {
  list: { add: 'RPUSH', length: 'LLEN' },
  set: { add: 'SADD', length: 'SCARD' },
  hash: { add: 'HSET', length: 'HLEN' },
  'timed hash': { add: 'HSET', length: 'HLEN' },
  'sorted set': { add: 'ZADD', length: 'ZCARD' },
} as const;

/** The value cannot be written in this attempt. */
class Refusal extends Error {}

/** Returns the reason, if the value could not be written. */
export async function writeInPieces(server: Server, entry: RdbEntry): Promise<string | undefined> {
  const value = new PiecewiseValue(server, entry);
  for (let attempt = 0; ; attempt++) {
    try {
      await value.write(ATTEMPTS[attempt]);
      return undefined;
    } catch (error) {
      const isRefusal = error instanceof Refusal;
      if (isRefusal && attempt + 1 < ATTEMPTS.length) continue;
      await value.send('DEL').catch(() => {});
      if (isRefusal) return error.message;
      throw error;
    }
  }
}

class PiecewiseValue {
  readonly #server: Server;
  readonly #entry: RdbEntry;
  readonly #staging: Buffer;

  constructor(server: Server, entry: RdbEntry) {
    this.#server = server;
    this.#entry = entry;
    this.#staging = stagingKeyOf(entry.keyBytes());
  }

  async write(attempt: Attempt): Promise<void> {
    const { deadlineMs, type } = this.#entry;
    let lastElementMs = Infinity;
    if (type === 'stream') await this.#writeStream(attempt);
    else lastElementMs = await this.#writeCollection();
    if (deadlineMs !== 0) await this.send('PEXPIREAT', [`${deadlineMs}`]);
    await this.#replaceKey(Math.min(deadlineMs || Infinity, lastElementMs));
  }

  /** @param expiryMs when the value expires */
  async #replaceKey(expiryMs: number): Promise<void> {
    const key = this.#entry.keyBytes();
    try {
      await this.send('RENAME', [key]);
    } catch (error) {
      const nowMs = this.#server.endpoint.runtime.clock.wallUs() / 1000;
      if (!(error instanceof Refusal) || nowMs < expiryMs) throw error;
      await this.#run(this.#batch().add('DEL', key));
    }
  }

  /** Executes a command on the staging key. */
  async send(command: string, rest: Request = []): Promise<Reply> {
    const [reply] = await this.#run(this.#batch().add(command, this.#staging, rest));
    return reply;
  }

  /** @returns when its last element expires */
  async #writeCollection(): Promise<number> {
    const { form } = this.#entry;
    if (form === undefined) throw new Refusal(DAMAGED);
    const { type } = form;
    await this.send('DEL');
    let count = 0;
    for (const piece of piecesOf(this.#entry.open(), form, PIECE_BYTES)) {
      if (piece === undefined) throw new Refusal(DAMAGED);
      count += piece.length / PARTS_OF_ELEMENTS[type];
      let parts = piece;
      if (type === 'sorted set') parts = piece.map((_, at) => piece[at ^ 1]);
      if (type === 'timed hash') parts = piece.filter((_, at) => at % 3 !== 2);
      if (parts.length > 0) await this.send(COMMANDS[type].add, parts);
    }
    await this.#requireLength(COMMANDS[type].length, count);
    if (type !== 'timed hash') return Infinity;
    let lastMs = 0;
    for (const piece of piecesOf(this.#entry.open(), form, PIECE_BYTES)) {
      if (piece === undefined) throw new Refusal(DAMAGED);
      const batch = this.#batch();
      for (let at = 0; at < piece.length; at += 3) {
        const deadlineMs = Number(piece[at + 2].toString('latin1'));
        lastMs = Math.max(lastMs, deadlineMs || Infinity);
        if (deadlineMs === 0) continue;
        batch.add('HPEXPIREAT', this.#staging, [piece[at + 2], 'FIELDS', '1', piece[at]]);
      }
      await this.#run(batch);
    }
    return lastMs;
  }

  async #writeStream(attempt: Attempt): Promise<void> {
    const entry = this.#entry;
    const reader = entry.open();
    const state = skipStreamNodes(reader) ? readStreamState(reader, entry.code) : undefined;
    if (state === undefined) throw new Refusal(DAMAGED);
    await this.send('RESTORE', ['0', dumpGroups(state), 'REPLACE']);
    const isOrdered = attempt.endsWith('transactions');
    let batch = this.#batch();
    for (const node of streamNodesOf(entry.open())) {
      if (node === undefined) throw new Refusal(DAMAGED);
      for (const { id, content } of node) {
        batch.add('XADD', this.#staging, [idText(id), ...content]);
        if (batch.count < ENTRIES_MAX[attempt] && batch.out.length < PIECE_BYTES) continue;
        await this.#run(batch, isOrdered);
        batch = this.#batch();
      }
    }
    if (batch.count > 0) await this.#run(batch, isOrdered);
    await this.send('XSETID', [
      idText(state.lastId),
      ...['ENTRIESADDED', `${state.added}`, 'MAXDELETEDID', idText(state.deletedIdMax)],
    ]);
    await this.#requireLength('XLEN', state.count);
  }

  async #requireLength(command: string, expected: number): Promise<void> {
    if ((await this.send(command)) === expected) return;
    throw new Refusal(
      'elements are missing: the target has no room for them, another client changed the key, or the value has duplicates',
    );
  }

  #batch(): Batch {
    return new Batch(this.#entry.database, 256);
  }

  async #run(batch: Batch, isOrdered = false): Promise<Reply[]> {
    const replies = await (isOrdered ? this.#server.runInOrder(batch) : this.#server.run(batch));
    const error = replies.find((reply) => reply instanceof ReplyError);
    if (error === undefined) return replies;
    const lacksFieldTtls = /^ERR unknown command .HPEXPIREAT/.test(error.text);
    throw new Refusal(lacksFieldTtls ? 'hash with field TTLs, which the target lacks' : error.text);
  }
}
