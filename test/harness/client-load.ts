/**
 * Steady load from stock clients. All results are recorded, and checked afterwards.
 *
 * Each key has one writer, which writes unique values in sequence. A write with an unknown outcome
 * is the last one to its key, because it may still be in flight.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkKey, type KeyRead, type KeyWrite } from '../../src/sim/worlds/cluster/key-history.ts';

/** The client methods that the load uses. */
export interface LoadClient {
  readonly name: string;
  /** Whether its tenant uses quorum acknowledgement, so that no write may be lost. */
  readonly isQuorum: boolean;
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  close(): void;
}

export interface LoadOptions {
  /** Workers per client. Each has one operation in flight. */
  readonly workers: number;
  readonly keysAWorker: number;
  /** The pause between two operations of a worker. */
  readonly gapMs: number;
}

/** A failover may lose writes that were acknowledged between `fromUs` and `toUs`. */
export interface LossWindow {
  readonly fromUs: number;
  readonly toUs: number;
}

/** An operation that returned an error. */
export interface LoadError {
  readonly client: string;
  readonly operation: 'get' | 'set';
  readonly atMs: number;
  readonly message: string;
}

interface Key {
  readonly name: string;
  readonly owner: LoadClient;
  readonly writes: KeyWrite[];
  readonly reads: KeyRead[];
}

const READ_SHARE = 0.5;
let loads = 0;

export class ClientLoad implements AsyncDisposable {
  readonly errors: LoadError[] = [];
  /** The start time and latency of each successful operation. */
  readonly took: Array<{ readonly atMs: number; readonly ms: number }> = [];
  readonly #clients: readonly LoadClient[];
  readonly #options: LoadOptions;
  readonly #keys: Key[] = [];
  /** Keeps the keys distinct from those of other loads in this process. */
  readonly #number = loads++;
  readonly #workers: Array<Promise<void>>;
  #isStopping = false;

  constructor(clients: readonly LoadClient[], options: LoadOptions) {
    this.#clients = clients;
    this.#options = options;
    this.#workers = clients.flatMap((client) =>
      Array.from({ length: options.workers }, async (_, index) => this.#work(client, index)),
    );
  }

  /** Ends the load, and reads every key once more. */
  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    await Promise.all(this.#workers);
    await Promise.all(this.#keys.map(async (key) => this.#read(key)));
  }

  /** Describes the first consistency violation of each key. */
  faults(windows: readonly LossWindow[]): string[] {
    return this.#keys.flatMap(({ name, owner, writes, reads }) => {
      const fault = checkKey(name, writes, reads, (write, read) =>
        owner.isQuorum ? 'a majority had it' : whyKept(write, read, windows),
      );
      return fault === undefined ? [] : [fault.sentence];
    });
  }

  /** Error counts by message. */
  get errorMessages(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { client, operation, message } of this.errors) {
      const what = `${client} ${operation}: ${message}`;
      counts[what] = (counts[what] ?? 0) + 1;
    }
    return counts;
  }

  get counts(): { readonly keys: number; readonly writes: number; readonly reads: number } {
    const sum = (of: (key: Key) => number): number =>
      this.#keys.reduce((total, key) => total + of(key), 0);
    return {
      keys: this.#keys.length,
      writes: sum(({ writes }) => writes.length),
      reads: sum(({ reads }) => reads.length),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#workers);
  }

  async #work(client: LoadClient, worker: number): Promise<void> {
    const { keysAWorker, gapMs } = this.#options;
    const own: Key[] = [];
    let number = 0;
    const begin = (index: number): Key => {
      const name = `${client.name}:${this.#number}:${worker}:${number++}`;
      const key: Key = { name, owner: client, writes: [], reads: [] };
      own[index] = key;
      this.#keys.push(key);
      return key;
    };
    for (let index = 0; index < keysAWorker; index++) begin(index);
    for (let turn = 0; !this.#isStopping; turn++) {
      const index = turn % keysAWorker;
      if (Math.random() < READ_SHARE) {
        await this.#read(own[Math.floor(Math.random() * own.length)]);
      } else if (!(await this.#write(own[index], turn))) begin(index);
      await sleep(gapMs);
    }
  }

  /** @returns whether the write was acknowledged */
  async #write(key: Key, turn: number): Promise<boolean> {
    const write: KeyWrite = {
      value: `${key.name}=${turn}`,
      calledAtUs: nowUs(),
      returnedAtUs: undefined,
      isRefused: false,
    };
    key.writes.push(write);
    try {
      await key.owner.set(key.name, write.value ?? '');
    } catch (error) {
      this.#failed(key.owner, 'set', error);
      return false;
    }
    write.returnedAtUs = nowUs();
    this.#succeeded(write.calledAtUs);
    return true;
  }

  async #read(key: Key): Promise<void> {
    const calledAtUs = nowUs();
    try {
      const value = (await key.owner.get(key.name)) ?? undefined;
      key.reads.push({ calledAtUs, returnedAtUs: nowUs(), value });
      this.#succeeded(calledAtUs);
    } catch (error) {
      this.#failed(key.owner, 'get', error);
    }
  }

  #succeeded(calledAtUs: number): void {
    this.took.push({ atMs: calledAtUs / 1000, ms: (nowUs() - calledAtUs) / 1000 });
  }

  #failed({ name }: LoadClient, operation: LoadError['operation'], error: unknown): void {
    const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    this.errors.push({ client: name, operation, atMs: performance.now(), message });
  }
}

function whyKept(
  write: KeyWrite,
  read: KeyRead,
  windows: readonly LossWindow[],
): string | undefined {
  const acknowledgedAtUs = write.returnedAtUs ?? 0;
  const isCovered = windows.some(
    ({ fromUs, toUs }) =>
      acknowledgedAtUs >= fromUs && write.calledAtUs <= toUs && toUs <= read.returnedAtUs,
  );
  return isCovered ? undefined : 'there was no failover then';
}

export function nowUs(): number {
  return Math.round(performance.now() * 1000);
}
