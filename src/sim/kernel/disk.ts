/**
 * An in-memory `Disk` with a page cache that a power failure discards (see `disk-files.ts`).
 *
 * A call takes effect when it is executed and completes later; a sync becomes durable just before
 * it completes. Calls on one open file run one at a time, in order. The `decide` option sets the
 * latency of each call and injects errors.
 */
import { invariant, SystemError } from '../../base/runtime/index.ts';
import type { AppendFile, Disk, Done, FileLock } from '../../base/runtime/index.ts';
import { everyChoice } from './crash-states.ts';
import { FileTree, SECTOR_BYTES, type Choose, type DiskImage, type SimFile } from './disk-files.ts';

export type DiskCallKind =
  | 'openAppend'
  | 'append'
  | 'sync'
  | 'truncate'
  | 'close'
  | 'read'
  | 'size'
  | 'rename'
  | 'remove'
  | 'list'
  | 'makeDirectory'
  | 'syncDirectory'
  | 'lock'
  | 'unlock';

export interface DiskCall {
  readonly kind: DiskCallKind;
  readonly path: string;
  /** Bytes to write or read; 0 for other calls. */
  readonly bytes: number;
  /** The sequence number of the call on this disk, from 1. */
  readonly sequence: number;
}

export interface DiskOutcome {
  readonly delayUs: number;
  /** Fails with this POSIX code. An append leaves `bytesWritten` of its bytes, by default 0. */
  readonly error?: string;
  readonly bytesWritten?: number;
}

export interface SimDiskOptions {
  /** Calls back after `delayUs`, and never synchronously. */
  readonly schedule: (delayUs: number, run: () => void) => void;
  /** Called before each call is executed. Default: each takes 100 µs and succeeds. */
  readonly decide?: (call: DiskCall) => DiskOutcome;
  /** Called first. Returns false if the caller is dead; the call is then ignored. */
  readonly admit?: (call: DiskCall) => boolean;
  /** Called after each call is executed, before its callback. */
  readonly onCall?: (call: DiskCall) => void;
  /** The initial content, all of it durable. */
  readonly image?: DiskImage;
  /** Appends that would exceed it write what fits and fail with `ENOSPC`. Default: unlimited. */
  readonly capacityBytes?: number;
}

export interface SectorAddress {
  readonly path: string;
  /** The index in the file, in units of `SECTOR_BYTES`. */
  readonly sector: number;
}

const OUTCOME_DEFAULT: DiskOutcome = { delayUs: 100 };

/** The effect of a call on an open file: when it starts, or just before it completes. */
interface Effects {
  begin?(outcome: DiskOutcome): void;
  end?(outcome: DiskOutcome): void;
}

export class SimDisk implements Disk {
  capacityBytes: number;
  readonly #options: SimDiskOptions;
  #tree: FileTree;
  #sequence = 0;
  /** Incremented by each crash; calls from an earlier mount never complete. */
  #mount = 0;
  readonly #queues = new Map<SimFile, Array<() => void>>();
  readonly #locked = new Set<SimFile>();

  constructor(options: SimDiskOptions) {
    this.#options = options;
    this.#tree = new FileTree(options.image);
    this.capacityBytes = options.capacityBytes ?? Number.MAX_SAFE_INTEGER;
  }

  openAppend(path: string, done: Done<AppendFile>): void {
    this.#call('openAppend', path, 0, done, () => this.#open(path, this.#tree.openOrCreate(path)));
  }

  read(path: string, offset: number, length: number, done: Done<Uint8Array>): void {
    invariant(isCount(offset) && isCount(length), 'offset or length is not a byte count');
    this.#call('read', path, length, done, () => this.#tree.file(path).read(offset, length));
  }

  size(path: string, done: Done<number>): void {
    this.#call('size', path, 0, done, () => this.#tree.file(path).length);
  }

  rename(from: string, to: string, done: Done): void {
    this.#call('rename', from, 0, done, () => this.#tree.rename(from, to));
  }

  remove(path: string, done: Done): void {
    this.#call('remove', path, 0, done, () => this.#tree.remove(path));
  }

  list(directory: string, done: Done<readonly string[]>): void {
    this.#call('list', directory, 0, done, () => this.#tree.list(directory));
  }

  makeDirectory(directory: string, done: Done): void {
    this.#call('makeDirectory', directory, 0, done, () => this.#tree.makeDirectory(directory));
  }

  syncDirectory(directory: string, done: Done): void {
    this.#call('syncDirectory', directory, 0, done, () => this.#tree.syncDirectory(directory));
  }

  lock(path: string, done: Done<FileLock>): void {
    this.#call('lock', path, 0, done, () => {
      const file = this.#tree.openOrCreate(path);
      if (this.#locked.has(file)) {
        throw new SystemError('EBUSY', `${path} is locked by a process that is running`);
      }
      this.#locked.add(file);
      return { release: (released) => this.#release(path, file, released) };
    });
  }

  /** The current content, synced or not: what remains after a process is killed. */
  image(): DiskImage {
    return this.#tree.image();
  }

  /**
   * Enumerates up to `limit` states that a power failure could leave now. The first holds only the
   * synced data. Their number doubles with each unsynced sector.
   */
  crashStates(limit?: number): Generator<DiskImage> {
    return everyChoice((choose) => this.#tree.afterCrash(choose), limit);
  }

  /** One of `crashStates`, selected by `choose`. */
  crashState(choose: Choose): DiskImage {
    return this.#tree.afterCrash(choose);
  }

  /**
   * Simulates a power failure: calls in flight never complete, open files are closed, and `choose`
   * decides what happens to unsynced data.
   */
  crash(choose: Choose): void {
    this.restart(this.#tree.afterCrash(choose));
  }

  /** Simulates a process crash: calls in flight never complete, and all data is kept. */
  kill(): void {
    this.#mount += 1;
    this.#queues.clear();
    this.#locked.clear();
  }

  /** Replaces the disk with an empty one, or one that holds `image`. */
  restart(image?: DiskImage): void {
    this.kill();
    this.#tree = new FileTree(image);
  }

  /** Flips one bit of a file in place, durable or not. Returns false if the byte does not exist. */
  rot(path: string, offset: number, bit: number): boolean {
    const content = this.#tree.image().files.get(path);
    if (content === undefined || offset >= content.length) return false;
    this.#tree.file(path).flipBit(offset, bit);
    return true;
  }

  /** The sectors whose loss is detectable, sorted by path. */
  get settledSectors(): SectorAddress[] {
    const addresses: SectorAddress[] = [];
    for (const path of this.#tree.image().files.keys()) {
      const count = this.#tree.file(path).settledSectors;
      for (let sector = 0; sector < count; sector += 1) addresses.push({ path, sector });
    }
    return addresses;
  }

  /** A lost write: it was acknowledged, but the sector keeps its previous content. */
  loseWrite({ path, sector }: SectorAddress): void {
    this.#tree.file(path).setSector(sector);
  }

  /**
   * A misdirected write: `to` holds the data, and the intended sector keeps its previous content.
   */
  misdirectWrite(intended: SectorAddress, to: SectorAddress): void {
    const content = this.#tree
      .file(intended.path)
      .read(intended.sector * SECTOR_BYTES, SECTOR_BYTES);
    this.#tree.file(intended.path).setSector(intended.sector);
    this.#tree.file(to.path).setSector(to.sector, content);
  }

  get bytesUsed(): number {
    return this.#tree.bytesUsed;
  }

  #open(path: string, file: SimFile): AppendFile {
    let isClosed = false;
    const submit = (kind: DiskCallKind, bytes: number, effects: Effects, done: Done): void => {
      const error = isClosed ? 'EBADF' : undefined;
      if (kind === 'close') isClosed = true;
      this.#submit(file, { kind, path, bytes }, error, effects, done);
    };
    return {
      append: (bytes, done) => {
        const begin = (outcome: DiskOutcome): void => {
          const written = outcome.error === undefined ? bytes.length : (outcome.bytesWritten ?? 0);
          file.append(bytes.subarray(0, written));
        };
        submit('append', bytes.length, { begin }, done);
      },
      sync: (done) => {
        const end = (outcome: DiskOutcome): void => {
          if (outcome.error === undefined) file.sync();
          else file.failSync();
        };
        submit('sync', 0, { end }, done);
      },
      truncate: (length, done) => {
        invariant(isCount(length), 'the length is not a byte count');
        const begin = (outcome: DiskOutcome): void => {
          if (outcome.error === undefined) file.truncate(length);
        };
        submit('truncate', 0, { begin }, done);
      },
      close: (done) => submit('close', 0, {}, done),
    };
  }

  /** Queues a call on an open file behind the earlier calls on that file. */
  #submit(
    file: SimFile,
    about: Omit<DiskCall, 'sequence'>,
    refusal: string | undefined,
    effects: Effects,
    done: Done,
  ): void {
    const call = this.#admit(about);
    if (call === undefined) return;
    this.#enqueue(file, (finished) => {
      const outcome = refusal === undefined ? this.#decide(call) : refused(refusal);
      let error = outcome.error === undefined ? undefined : failure(outcome.error, call);
      const execute = (step: ((outcome: DiskOutcome) => void) | undefined): void => {
        if (refusal !== undefined) return;
        try {
          step?.(outcome);
        } catch (caught) {
          if (!(caught instanceof SystemError)) throw caught;
          error = caught;
        }
        this.#options.onCall?.(call);
      };
      if (effects.end === undefined) execute(effects.begin);
      this.#complete(outcome.delayUs, () => {
        if (effects.end !== undefined) execute(effects.end);
        finished();
        done(error);
      });
    });
  }

  #enqueue(file: SimFile, start: (finished: () => void) => void): void {
    const mount = this.#mount;
    const run = (): void => {
      start(() => {
        if (mount !== this.#mount) return;
        const queue = this.#queues.get(file);
        queue?.shift();
        if (queue === undefined || queue.length === 0) this.#queues.delete(file);
        else queue[0]();
      });
    };
    const queue = this.#queues.get(file);
    if (queue === undefined) {
      this.#queues.set(file, [run]);
      run();
    } else {
      queue.push(run);
    }
  }

  #release(path: string, file: SimFile, done: Done): void {
    this.#call('unlock', path, 0, done, () => void this.#locked.delete(file));
  }

  /** Executes a call by path at once, and completes it later. */
  #call<T>(kind: DiskCallKind, path: string, bytes: number, done: Done<T>, perform: () => T): void {
    const call = this.#admit({ kind, path, bytes });
    if (call === undefined) return;
    const outcome = this.#decide(call);
    let answer: () => void;
    try {
      if (outcome.error !== undefined) throw failure(outcome.error, call);
      const value = perform();
      answer = () => done(undefined, value);
    } catch (error) {
      if (!(error instanceof SystemError)) throw error;
      answer = () => refuse(done, error);
    }
    this.#options.onCall?.(call);
    this.#complete(outcome.delayUs, answer);
  }

  /** Numbers a call. Returns `undefined` if the caller is dead. */
  #admit(about: Omit<DiskCall, 'sequence'>): DiskCall | undefined {
    const call: DiskCall = { ...about, sequence: (this.#sequence += 1) };
    return this.#options.admit?.(call) === false ? undefined : call;
  }

  #decide(call: DiskCall): DiskOutcome {
    const outcome = this.#options.decide?.(call) ?? OUTCOME_DEFAULT;
    if (call.kind !== 'append' || outcome.error !== undefined) return outcome;
    if (this.capacityBytes === Number.MAX_SAFE_INTEGER) return outcome;
    const free = Math.max(0, this.capacityBytes - this.#tree.bytesUsed);
    if (free >= call.bytes) return outcome;
    return { delayUs: outcome.delayUs, error: 'ENOSPC', bytesWritten: free };
  }

  /** Completes a call later, unless the process or the machine dies first. */
  #complete(delayUs: number, run: () => void): void {
    const mount = this.#mount;
    this.#options.schedule(delayUs, () => {
      if (mount === this.#mount) run();
    });
  }
}

function refuse<T>(done: Done<T>, error: SystemError): void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Done` has no value with an error
  (done as (error: SystemError) => void)(error);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function refused(error: string): DiskOutcome {
  return { ...OUTCOME_DEFAULT, error };
}

function failure(code: string, call: DiskCall): SystemError {
  return new SystemError(code, `${code}: ${call.kind} '${call.path}'`);
}
