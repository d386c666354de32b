/**
 * A simulated cache client: a process that runs its operations one at a time through the SDK's
 * router, and records each outcome.
 *
 * Calls that were definitely not executed are retried. A write with an unknown outcome retires its
 * key, and the client continues with a fresh one. A restart does the same for writes in flight.
 */
import type { CachectlError } from '../../../model/index.ts';
import type { Reply } from '../../../base/resp/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import { Router } from '../../../sdk/nodes/router.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { readingOf, typeOf, valueIn, writingOf, type KeyType } from './key-commands.ts';
import type { KeyRead } from './key-history.ts';
import type { QuotaChecker } from './quota-checker.ts';
import type { DataOperation } from './scenario.ts';
import { SCRIPT_STEPS_A_MS } from '../../kernel/script-time.ts';
import type { TrackedWrite } from './shard-checker.ts';
import type { Account } from './tenants.ts';

/** Deleting a missing key waits for no replica, so its success says nothing about writes. */
type CallKind = 'reads' | 'writes' | 'deletions';

export interface ClientOptions {
  readonly simulation: Simulation;
  readonly name: string;
  readonly number: number;
  /** The client's tenant. */
  readonly account: Account;
  readonly seeds: readonly Address[];
  readonly operations: readonly DataOperation[];
  readonly timeoutMs: number;
  /** How many keys to write before the first operation. */
  readonly keys: number;
  /** Whether other clients may fill the nodes. If so, a write refused with OOM is not retried. */
  readonly mayBeFull: boolean;
  /** All clients, by number. */
  readonly clients: readonly DataClient[];
  onAcknowledged(write: TrackedWrite, key: string): void;
  /** Each call when it ends; `error` is undefined if it has succeeded. */
  onOutcome(call: {
    key: string;
    kind: CallKind;
    calledAtUs: number;
    error: string | undefined;
  }): void;
  /** Notified of each call, and of connections refused by a quota. */
  readonly quotas: Pick<QuotaChecker, 'called' | 'refusedConnection'> | undefined;
}

/** The history of one key. */
export interface KeyRecord {
  readonly key: string;
  readonly keyId: string;
  readonly type: KeyType;
  readonly writes: TrackedWrite[];
  readonly reads: KeyRead[];
}

interface Task {
  readonly thinkMs: number;
  /** Remaining attempts. */
  triesLeft: number;
  /** Calls `end` once. */
  attempt(end: (isDone: boolean) => void): void;
}

const CONNECT_TIMEOUT_MS = 1000;
/** For clients that run long scripts, during which a node does not respond. */
const SCRIPT_TIMEOUT_MS = 10_000;
const RETRY_MS = 60;
const TRIES_MAX = 4;
const CALLS_MAX = 1000;
const PADDING = 'x'.repeat(8192);

/** Writes, then spins for a given number of iterations. */
const SLOW_WRITE =
  'redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3)) for _ = 1, tonumber(ARGV[1]) do end return 1';

/** Wraps a write in a script that also declares a key of another slot. */
const inCrossSlotScript = ([command, name, ...rest]: readonly string[]): string[] => [
  ...['EVAL', 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))', '2', name, `other ${name}`],
  ...[command, ...rest],
];

/** Errors that a node replied with, so the command was not executed. */
const REFUSALS: ReadonlySet<string> = new Set([
  'ERR_CACHECTL_SERVER',
  'ERR_CACHECTL_AUTH',
  'ERR_CACHECTL_OVERLOADED',
]);

export const isRefused = ({ code }: CachectlError): boolean => REFUSALS.has(code);

export class DataClient {
  readonly name: string;
  readonly account: Account;
  /** All keys that this client has ever written. */
  readonly records: KeyRecord[] = [];
  readonly #options: ClientOptions;
  readonly #waiting: Task[];
  /** The key currently in use for each key number. */
  readonly #current = new Map<number, KeyRecord>();
  #isBusy = false;
  #isOpen = false;
  /** The numbers of the keys with a write in flight. */
  readonly #writing = new Set<number>();
  #runtime: Runtime | undefined;
  #router: Router | undefined;
  #timeoutMs = 0;
  #writes = 0;
  /** The error of the last failed call. */
  lastError = 'no error yet';
  /** When its last long scripts ended; Infinity while they are in flight. */
  scriptsEndUs = -Infinity;

  constructor(options: ClientOptions) {
    this.name = options.name;
    this.account = options.account;
    this.#options = options;
    this.#waiting = [
      ...Array.from({ length: options.keys }, (_, key): Task => {
        const common = { id: 0, client: options.number, thinkMs: 0 };
        return this.#task({ ...common, kind: 'set', key, bytes: 30 }, Infinity);
      }),
      ...options.operations.map((operation) => this.#task(operation, TRIES_MAX)),
    ];
  }

  /** Operations that have no outcome yet. */
  get left(): number {
    return this.#waiting.length + (this.#isBusy ? 1 : 0);
  }

  /** Whether all its keys have been written once. */
  get isWarm(): boolean {
    return this.left <= this.#options.operations.length;
  }

  /** The process's entry point. After a restart it continues with the remaining operations. */
  run(runtime: Runtime): void {
    this.#runtime = runtime;
    this.#isBusy = false;
    this.#isOpen = false;
    this.#endScripts();
    for (const key of this.#writing) this.#current.delete(key);
    this.#writing.clear();
    const { seeds, account, operations } = this.#options;
    const runsScripts = operations.some(({ kind }) => kind === 'scripts');
    const connectTimeoutMs = runsScripts ? SCRIPT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
    this.#timeoutMs = runsScripts ? SCRIPT_TIMEOUT_MS : this.#options.timeoutMs;
    this.#router = new Router(runtime, {
      seeds,
      connectTimeoutMs,
      callsPerNodeMax: CALLS_MAX,
      credentials: account.number === 0 ? undefined : { tenant: account.name, secret: 'any' },
    });
    this.#open(runtime, this.#router);
  }

  #open(runtime: Runtime, router: Router): void {
    router.open((error) => {
      if (error === undefined) {
        this.#isOpen = true;
        this.#next(runtime);
      } else {
        this.#failed(error.message);
        runtime.timers.after(RETRY_MS, () => this.#open(runtime, router));
      }
    });
  }

  /** Appends an operation that is retried until it succeeds. */
  insist(operation: DataOperation): void {
    this.#add(this.#task(operation, Infinity));
  }

  /** Reads every key that it has ever written, retrying each read until it succeeds. */
  readAll(): void {
    for (const record of this.records) {
      const attempt: Task['attempt'] = (end) => this.#read(record, end);
      this.#add({ thinkMs: 1, triesLeft: Infinity, attempt });
    }
  }

  #add(task: Task): void {
    this.#waiting.push(task);
    if (this.#runtime !== undefined) this.#next(this.#runtime);
  }

  #task(operation: DataOperation, triesLeft: number): Task {
    const { thinkMs } = operation;
    if (operation.kind === 'scripts') {
      return { thinkMs, triesLeft: 1, attempt: (end) => this.#runScripts(operation, end) };
    }
    if (operation.kind !== 'get') {
      return { thinkMs, triesLeft, attempt: (end) => this.#write(operation, end) };
    }
    const attempt: Task['attempt'] = (end) => {
      const owner = this.#options.clients.at(operation.owner);
      const record = owner?.recordOf(operation.key);
      if (record === undefined || owner?.account.name !== this.account.name) return end(true);
      this.#options.simulation.sometimes(owner !== this, "cluster: a client reads another's key");
      this.#read(record, end);
    };
    return { thinkMs, triesLeft, attempt };
  }

  recordOf(key: number): KeyRecord | undefined {
    return this.#current.get(key);
  }

  #next(runtime: Runtime): void {
    if (this.#isBusy || !this.#isOpen) return;
    const task = this.#waiting.shift();
    if (task === undefined) return;
    this.#isBusy = true;
    runtime.timers.after(task.thinkMs, () => this.#attempt(runtime, task));
  }

  #attempt(runtime: Runtime, task: Task): void {
    task.triesLeft -= 1;
    task.attempt((isDone) => {
      if (!isDone && task.triesLeft > 0) {
        runtime.timers.after(RETRY_MS, () => this.#attempt(runtime, task));
        return;
      }
      this.#isBusy = false;
      this.#next(runtime);
    });
  }

  #read(record: KeyRecord, end: (isDone: boolean) => void): void {
    const { queue } = this.#options.simulation;
    const calledAtUs = queue.nowUs;
    this.#call(record.key, readingOf(record.key, record.type), 'reads', (outcome) => {
      if (outcome.kind === 'reply') {
        const value = valueIn(outcome.reply);
        record.reads.push({ calledAtUs, returnedAtUs: queue.nowUs, value });
      }
      end(outcome.kind === 'reply');
    });
  }

  #write(
    operation: Extract<DataOperation, { kind: 'set' | 'delete' }>,
    end: (isDone: boolean) => void,
  ): void {
    const value = operation.kind === 'delete' ? undefined : this.#newValue(operation.bytes);
    const isShared = this.account.slot !== undefined && operation.key % 2 === 1;
    this.#track(operation.key, value, isShared ? inCrossSlotScript : (args) => args, end);
  }

  /** Sends all scripts without waiting for replies. */
  #runScripts(
    { key: first, count, eachMs }: Extract<DataOperation, { kind: 'scripts' }>,
    end: (isDone: boolean) => void,
  ): void {
    let left = count;
    this.scriptsEndUs = Infinity;
    for (let key = first; key < first + count; key += 1) {
      const value = this.#newValue(0);
      const steps = String(eachMs * SCRIPT_STEPS_A_MS);
      const argsOf = ([command, name, ...rest]: readonly string[]): string[] => [
        ...['EVAL', SLOW_WRITE, '1', name, steps],
        ...[command, ...rest],
      ];
      this.#track(key, value, argsOf, () => {
        left -= 1;
        if (left > 0) return;
        this.#endScripts();
        end(true);
      });
    }
  }

  #endScripts(): void {
    this.scriptsEndUs = Math.min(this.scriptsEndUs, this.#options.simulation.queue.nowUs);
  }

  #newValue(bytes: number): string {
    this.#writes += 1;
    return `${this.#options.name}.${this.#writes}.${PADDING.slice(0, bytes)}`;
  }

  /**
   * Writes a key and records the outcome.
   *
   * @param argsOf turns the write command into the request to send
   */
  #track(
    number: number,
    value: string | undefined,
    argsOf: (writing: readonly string[]) => readonly string[],
    end: (isDone: boolean) => void,
  ): void {
    const { queue } = this.#options.simulation;
    const record = this.#recordToWrite(number);
    const { key, keyId, type } = record;
    const write: TrackedWrite = {
      value,
      calledAtUs: queue.nowUs,
      returnedAtUs: undefined,
      isRefused: false,
      promised: this.account.promised,
      keyId,
      place: undefined,
      loss: undefined,
    };
    record.writes.push(write);
    this.#writing.add(number);
    const kind = value === undefined ? 'deletions' : 'writes';
    this.#call(key, argsOf(writingOf(key, type, value)), kind, (outcome) => {
      this.#writing.delete(number);
      if (outcome.kind === 'reply') {
        write.returnedAtUs = queue.nowUs;
        this.#options.onAcknowledged(write, key);
      } else if (outcome.kind === 'refused') {
        write.isRefused = true;
      } else {
        this.#current.delete(number);
      }
      const isFull = outcome.kind === 'refused' && outcome.isFull;
      end(outcome.kind === 'reply' || (isFull && this.#options.mayBeFull));
    });
  }

  #recordToWrite(number: number): KeyRecord {
    let record = this.#current.get(number);
    if (record === undefined) {
      const key = `${this.#options.name}:${number}:${this.records.length}`;
      const keyId = `${this.account.number}/${key}`;
      record = { key, keyId, type: typeOf(number), writes: [], reads: [] };
      this.#current.set(number, record);
      this.records.push(record);
    }
    return record;
  }

  #failed(message: string): void {
    this.lastError = message;
    if (message.includes('QUOTA connections')) {
      this.#options.quotas?.refusedConnection(this.account.name);
    }
  }

  #call(
    key: string,
    args: readonly string[],
    kind: CallKind,
    done: (outcome: Outcome) => void,
  ): void {
    const { queue } = this.#options.simulation;
    const call = { key, kind, calledAtUs: queue.nowUs };
    const succeed = (reply: Reply): void => {
      this.#options.onOutcome({ ...call, error: undefined });
      done({ kind: 'reply', reply });
    };
    const fail = (error: CachectlError): void => {
      // The time that the client's own slow scripts take is not an outage, unless they time out.
      const isCutOff = args[1] === SLOW_WRITE && error.code !== 'ERR_CACHECTL_TIMEOUT';
      if (isCutOff) call.calledAtUs = queue.nowUs;
      this.#options.onOutcome({ ...call, error: error.message });
      this.#failed(`${key}: ${error.message}`);
      this.#options.simulation.sometimes(
        error.message.includes('NOREPLICAS'),
        'cluster: a write is refused for want of replicas',
      );
      const isFull = error.message.includes('OOM ');
      done(isRefused(error) ? { kind: 'refused', isFull } : { kind: 'unknown' });
    };
    this.#options.quotas?.called(this.account.name);
    this.#router?.call(key, args, this.#timeoutMs, succeed, fail);
  }
}

type Outcome =
  | { readonly kind: 'reply'; readonly reply: Reply }
  /** Definitely not executed. */
  | { readonly kind: 'refused'; readonly isFull: boolean }
  | { readonly kind: 'unknown' };
