/**
 * A client of the cache: a process of its own with the SDK's router, which carries out its
 * operations one after another and remembers what it was told.
 *
 * What was surely not carried out is tried again. A write of which nobody knows what came ends the
 * use of its key: the client goes on with another one in its place. So it does when it is started
 * again after its process has ended.
 */
import type { CachectlError } from '../../../model/index.ts';
import type { Reply } from '../../../base/resp/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import { Router } from '../../../sdk/nodes/router.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { readingOf, typeOf, valueIn, writingOf, type KeyType } from './key-commands.ts';
import type { KeyRead } from './key-history.ts';
import type { QuotaJudge } from './quota-judge.ts';
import type { DataOperation } from './scenario.ts';
import { SCRIPT_STEPS_A_MS } from '../../kernel/script-time.ts';
import type { TrackedWrite } from './shard-judge.ts';
import type { Account } from './tenants.ts';

/** Deleting a missing key waits for no replica, so its success says nothing about writes. */
type CallKind = 'reads' | 'writes' | 'deletions';

export interface ClientOptions {
  readonly simulation: Simulation;
  readonly name: string;
  readonly number: number;
  /** The tenant that it is of. */
  readonly account: Account;
  readonly seeds: readonly Address[];
  readonly operations: readonly DataOperation[];
  readonly timeoutMs: number;
  /** Written before all else. */
  readonly keys: number;
  /** Whether others may have filled the nodes: then a write that is refused for that is over. */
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
  /** To be told of each call, and of what was refused for want of connections. */
  readonly quotas: Pick<QuotaJudge, 'called' | 'refusedConnection'> | undefined;
}

/** One key, with all that was asked of it. */
export interface KeyRecord {
  readonly key: string;
  readonly keyId: string;
  readonly type: KeyType;
  readonly writes: TrackedWrite[];
  readonly reads: KeyRead[];
}

interface Task {
  readonly thinkMs: number;
  /** It is tried again until it is done, or so often. */
  triesLeft: number;
  /** Calls `end` once. */
  attempt(end: (isDone: boolean) => void): void;
}

const CONNECT_TIMEOUT_MS = 1000;
/** For clients that run long scripts: a node may be silent for as long. */
const PATIENT_TIMEOUT_MS = 10_000;
const RETRY_MS = 60;
const TRIES_MAX = 4;
const CALLS_MAX = 1000;
const PADDING = 'x'.repeat(8192);

/** Writes, and then takes its time. */
const SLOW_WRITE =
  'redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3)) for _ = 1, tonumber(ARGV[1]) do end return 1';

/** The same, by a script that is given a key of another slot, too. */
const besideAnother = ([command, name, ...rest]: readonly string[]): string[] => [
  ...['EVAL', 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))', '2', name, `other ${name}`],
  ...[command, ...rest],
];

/** Errors that an answer of a node was: nothing was carried out. */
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
  /** By the key's number: the one in use. */
  readonly #current = new Map<number, KeyRecord>();
  #isBusy = false;
  #isOpen = false;
  /** The numbers of the keys that writes are under way to. */
  readonly #writing = new Set<number>();
  #runtime: Runtime | undefined;
  #router: Router | undefined;
  #timeoutMs = 0;
  #writes = 0;
  /** What the last call that failed was told. */
  lastError = 'no error yet';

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

  /** The program of its process: goes on where its life before has ended. */
  run(runtime: Runtime): void {
    this.#runtime = runtime;
    this.#isBusy = false;
    this.#isOpen = false;
    for (const key of this.#writing) this.#current.delete(key);
    this.#writing.clear();
    const { seeds, account, operations } = this.#options;
    const isPatient = operations.some(({ kind }) => kind === 'scripts');
    const connectTimeoutMs = isPatient ? PATIENT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
    this.#timeoutMs = isPatient ? PATIENT_TIMEOUT_MS : this.#options.timeoutMs;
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

  /** Adds an operation after all others, to be tried until it is done. */
  insist(operation: DataOperation): void {
    this.#add(this.#task(operation, Infinity));
  }

  /** Reads all keys that it has ever written, to be tried until it is done. */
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
      if (record === undefined || owner?.account !== this.account) end(true);
      else this.#read(record, end);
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
    this.#track(operation.key, value, isShared ? besideAnother : (args) => args, end);
  }

  /** Not waiting for one before the next is sent. */
  #runScripts(
    { key: first, count, eachMs }: Extract<DataOperation, { kind: 'scripts' }>,
    end: (isDone: boolean) => void,
  ): void {
    let left = count;
    for (let key = first; key < first + count; key += 1) {
      const value = this.#newValue(0);
      const steps = String(eachMs * SCRIPT_STEPS_A_MS);
      const argsOf = ([command, name, ...rest]: readonly string[]): string[] => [
        ...['EVAL', SLOW_WRITE, '1', name, steps],
        ...[command, ...rest],
      ];
      this.#track(key, value, argsOf, () => {
        left -= 1;
        if (left === 0) end(true);
      });
    }
  }

  #newValue(bytes: number): string {
    this.#writes += 1;
    return `${this.#options.name}.${this.#writes}.${PADDING.slice(0, bytes)}`;
  }

  /**
   * Has a key written, and remembers what came of it.
   *
   * @param argsOf what is sent, given the command that writes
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
    const call = { key, kind, calledAtUs: this.#options.simulation.queue.nowUs };
    const succeed = (reply: Reply): void => {
      this.#options.onOutcome({ ...call, error: undefined });
      done({ kind: 'reply', reply });
    };
    const fail = (error: CachectlError): void => {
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
  /** Surely not carried out. */
  | { readonly kind: 'refused'; readonly isFull: boolean }
  | { readonly kind: 'unknown' };
