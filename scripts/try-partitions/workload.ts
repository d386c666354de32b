/**
 * Clients that record a history. Each key has one writer, which follows redirects and never repeats a
 * write. Readers ask every node for every durable key, so a second primary would be seen.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress, SLOT_COUNT, slotOfKey } from '../../src/model/index.ts';
import { ReplyError, replyText, type Reply } from '../../src/base/resp/index.ts';
import type { Address } from '../../src/base/runtime/index.ts';
import { Connection, type Access } from './connection.ts';
import type { KeyHistory } from './history.ts';
import { nowMs, waitFor, within } from './tools.ts';

const KEYS_PER_TARGET = 12;
const WRITE_PAUSE_MS = 50;
const READ_PAUSE_MS = 250;
const PING_PAUSE_MS = 100;
const PING_MS = 600;
/** Shorter than a failover, so that waiting for a lost node does not lengthen the measured gap. */
const DIRECT_MS = 800;
/** Longer than a proxy holds a request. A paused primary's late answer to a read is of interest too. */
const PATIENT_MS = 8000;

/** A tenant, and the servers through which it is used. */
export interface Target {
  readonly name: string;
  readonly addresses: readonly Address[];
  readonly access: Access;
  readonly isDurable: boolean;
  readonly isProxy: boolean;
}

/**
 * An empty history for a key in the target's range of slots with this index. All targets use the same
 * hash tags, so their keys share shards, and each recording uses others.
 */
function newHistory({ name, isDurable }: Target, index: number, recording: number): KeyHistory {
  for (let number = 0; ; number++) {
    const tag = `${recording}-${number}`;
    const slot = slotOfKey(Buffer.from(tag), 0, tag.length);
    if (Math.floor((slot * KEYS_PER_TARGET) / SLOT_COUNT) !== index) continue;
    return { key: `${name}:{${tag}}`, slot, isDurable, writes: [], reads: [] };
  }
}

/** Pings one server, so that clients do not each wait for a timeout to learn that it is lost. */
class Pinger {
  readonly connection: Connection;
  #isClosed = false;

  constructor(address: Address, access: Access) {
    this.connection = new Connection(address, access);
    void this.#ping();
  }

  close(): void {
    this.#isClosed = true;
    this.connection.close();
  }

  async #ping(): Promise<void> {
    while (!this.#isClosed) {
      await this.connection.call(['PING'], PING_MS);
      await sleep(PING_PAUSE_MS);
    }
  }
}

/** The client of one key, with a connection to each server. */
class KeyClient {
  readonly connections: readonly Connection[];
  readonly #isUp: (address: Address) => boolean;
  #current: Connection;

  constructor({ addresses, access }: Target, isUp: (address: Address) => boolean) {
    this.#isUp = isUp;
    this.connections = addresses.map((address) => new Connection(address, access));
    [this.#current] = this.connections;
  }

  async call(
    request: readonly string[],
    timeoutMs: number,
  ): Promise<{ reply: Reply; host: string }> {
    const asked = this.#current;
    const reply = await asked.call(request, timeoutMs);
    if (reply instanceof ReplyError) this.#current = this.#nextAfter(asked, reply);
    return { reply, host: asked.address.host };
  }

  #nextAfter(asked: Connection, { text }: ReplyError): Connection {
    const after = this.connections.indexOf(asked) + 1;
    const ready = [...this.connections.slice(after), ...this.connections.slice(0, after)].filter(
      (it) => it.isReady && this.#isUp(it.address),
    );
    return (
      ready.find(({ address }) => text.endsWith(` ${formatAddress(address)}`)) ??
      ready.at(0) ??
      asked
    );
  }
}

interface Lane {
  readonly target: Target;
  readonly client: KeyClient;
  readonly index: number;
  history: KeyHistory;
}

export class Workload implements Disposable {
  readonly #lanes: readonly Lane[];
  readonly #readers: ReadonlyArray<{ target: Target; connection: Connection }>;
  readonly #pingers = new Map<string, Pinger>();
  #writers: Array<Promise<void>> = [];
  #isRunning = false;
  #recordings = 0;

  constructor(targets: readonly Target[]) {
    for (const { addresses, access } of targets) {
      for (const address of addresses.filter((it) => !this.#pingers.has(formatAddress(it)))) {
        this.#pingers.set(formatAddress(address), new Pinger(address, access));
      }
    }
    const isUp = (address: Address): boolean =>
      this.#pingers.get(formatAddress(address))?.connection.isReady === true;
    this.#lanes = targets.flatMap((target) =>
      Array.from({ length: KEYS_PER_TARGET }, (_, index) => ({
        target,
        index,
        client: new KeyClient(target, isUp),
        history: newHistory(target, index, 0),
      })),
    );
    this.#readers = targets
      .filter(({ isDurable }) => isDurable)
      .flatMap((target) =>
        target.addresses.map((address) => ({
          target,
          connection: new Connection(address, target.access),
        })),
      );
  }

  /** Those of the current recording, in the order of the targets. */
  get keys(): KeyHistory[] {
    return this.#lanes.map(({ history }) => history);
  }

  /** Starts a recording on new keys, and waits until all of them take writes. */
  async start(): Promise<void> {
    await waitFor('the clients to connect', () =>
      this.#lanes.every(({ client }) => client.connections.every(({ isReady }) => isReady)),
    );
    this.#recordings++;
    for (const lane of this.#lanes)
      lane.history = newHistory(lane.target, lane.index, this.#recordings);
    this.#isRunning = true;
    this.#writers = this.#lanes.map((lane) => this.#write(lane));
    for (const { target, connection } of this.#readers) void this.#read(target, connection);
    await waitFor('the first writes', () => this.hasWrittenSince(0));
  }

  /** Whether every key has taken a write that was sent after this time. */
  hasWrittenSince(sinceMs: number): boolean {
    return this.keys.every(({ writes }) =>
      writes.some(({ startMs, outcome }) => startMs >= sinceMs && typeof outcome === 'number'),
    );
  }

  /** Readers are not awaited: those of a lost node would take their whole timeout. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  /** Removes an acknowledged write of a durable key, to show that the checker notices. */
  async plantLoss(): Promise<void> {
    for (const { client, history } of this.#lanes
      .filter(({ target }) => target.isDurable)
      .slice(0, 1)) {
      await waitFor(
        'the planted loss',
        async () =>
          !((await client.call(['LPOP', history.key], PATIENT_MS)).reply instanceof ReplyError),
      );
    }
  }

  /** Reads the final lists into the histories, and deletes the keys. */
  async collect(): Promise<void> {
    const collectOne = async ({ client, history }: Lane): Promise<void> => {
      await within(PATIENT_MS, async () => {
        const { reply } = await client.call(['LRANGE', history.key, '0', '-1'], PATIENT_MS);
        if (Array.isArray(reply))
          history.final = reply.map((value: Reply) => replyText(value) ?? '');
        return history.final !== undefined;
      });
      await client.call(['DEL', history.key], PATIENT_MS);
    };
    await Promise.all(this.#lanes.map(collectOne));
  }

  [Symbol.dispose](): void {
    this.#isRunning = false;
    for (const connection of this.#lanes.flatMap(({ client }) => client.connections))
      connection.close();
    for (const { connection } of this.#readers) connection.close();
    for (const pinger of this.#pingers.values()) pinger.close();
  }

  async #write({ target, client, history }: Lane): Promise<void> {
    while (this.#isRunning) {
      const value = String(history.writes.length);
      const startMs = nowMs();
      const { reply, host } = await client.call(
        ['RPUSH', history.key, value],
        target.isProxy ? PATIENT_MS : DIRECT_MS,
      );
      const error = reply instanceof ReplyError ? reply.text : 'unexpected reply';
      history.writes.push({
        value,
        startMs,
        endMs: nowMs(),
        host,
        outcome: typeof reply === 'number' ? reply : error,
      });
      await sleep(WRITE_PAUSE_MS);
    }
  }

  async #read(target: Target, connection: Connection): Promise<void> {
    const readOne = async ({ history }: Lane): Promise<void> => {
      const startMs = nowMs();
      const length = await connection.call(['LLEN', history.key], PATIENT_MS);
      if (typeof length === 'number')
        history.reads.push({ startMs, host: connection.address.host, length });
    };
    const lanes = this.#lanes.filter((lane) => lane.target === target);
    const recording = this.#recordings;
    while (this.#isRunning && recording === this.#recordings) {
      await Promise.all(lanes.map(readOne));
      await sleep(READ_PAUSE_MS);
    }
  }
}
