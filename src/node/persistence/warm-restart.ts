/**
 * The start and the stop of a node with warm restarts: `open` comes before `CacheNode.start`, and
 * `save` after `CacheNode.stop`.
 *
 * Data that may be stale or is damaged is discarded, and the node starts empty. Where another
 * attempt or other settings could still load it, the node does not start, and the file stays.
 */
import {
  CachectlError,
  formatSize,
  hasFeature,
  plural,
  type SavedShards,
  type WarmRestartCall,
} from '../../model/index.ts';
import { invariant, type Runtime, type SystemError } from '../../base/runtime/index.ts';
import type { Cluster } from '../cluster/index.ts';
import type { FunctionLibraries } from '../scripts/function-libraries.ts';
import { ofDatabases, ofShards } from './contents.ts';
import {
  checkWritable,
  DAMAGED,
  DATA_FILE,
  DataFileReader,
  removeDataFile,
  writeDataFile,
} from './data-file.ts';
import { decodeHead, encodeHead, keysOf, type Head } from './file-format.ts';
import { reportToLeader } from './leader-report.ts';
import { RecordSaver } from './record-saver.ts';
import { WARM_RESTART_RULES, type WarmRestartOptions, type WarmRestartRules } from './rules.ts';
import { ShardLoad } from './shard-load.ts';
import { loadStandalone, type StandaloneNode } from './standalone-load.ts';

export const DOWNTIME_MS_DEFAULT = 10 * 60_000;

/**
 * A run shorter than this, without writes, does not end the downtime: the node may be failing to
 * start.
 */
const SHORT_RUN_MS = 10_000;

/** Time for an election and a registration, and less than Docker allows for a stop. */
const OUTCOME_WAIT_MS = 5000;
const OUTCOME_POLL_MS = 50;

interface WarmNode extends StandaloneNode {
  readonly runtime: Runtime;
  /** Undefined: the node is standalone. */
  readonly cluster: Cluster | undefined;
  /** Keys changed since the start. */
  readonly changes: number;
  readonly functions: FunctionLibraries;
}
type Finished = (error: CachectlError | undefined) => void;

const DEFAULT_TENANT_NUMBER = 0;
const LOG_LEVELS = { save: 'info', 'save-failed': 'error', load: 'info', drop: 'warn' } as const;

export class WarmRestart {
  /** The saved keys that were loaded and dropped at this start. */
  readonly keys = { loaded: 0, dropped: 0 };
  /** False after `SHUTDOWN NOSAVE`. */
  isSaveWanted = true;
  readonly #node: WarmNode;
  readonly #downtimeMsMax: number;
  readonly #rules: WarmRestartRules;
  #shards: ShardLoad | undefined;
  #hasOffered = false;
  #isRemoving = false;
  /** Reports what was discarded before the node had registered. */
  #unreported: (() => void) | undefined;
  readonly #afterLoad: Array<() => void> = [];
  #load: { readonly head: Head; readonly endedAtMs: number } | undefined;
  #stoppedAtMs: number | undefined;

  constructor(node: WarmNode, { downtimeMsMax, rules }: WarmRestartOptions) {
    this.#node = node;
    this.#downtimeMsMax = downtimeMsMax;
    this.#rules = { ...WARM_RESTART_RULES, ...rules };
  }

  /** The shards that the node offers to continue when it registers. */
  offer(): SavedShards | undefined {
    this.#hasOffered = true;
    return this.#shards?.offer;
  }

  /** Whether a node in a cluster has saved shards that it may load, or is loading. */
  get isLoading(): boolean {
    return this.#shards !== undefined && this.#shards.phase !== 'over';
  }

  /** Whether clients have to wait for a load. */
  get isBlocking(): boolean {
    return this.#shards?.phase === 'loading' && this.#rules.blocksClients();
  }

  mapChanged(): void {
    const { cluster } = this.#node;
    if (cluster !== undefined && hasFeature(cluster.featureVersion, 'warmRestart')) {
      cluster.reportDetails({ savesData: true });
    }
    this.#unreported?.();
    this.#unreported = undefined;
    this.#shards?.mapChanged();
  }

  /**
   * A node that stops during a load finishes it first, because the shards' new epoch makes the file
   * unusable. That can happen once it has offered them, so it also waits for its registration.
   */
  whenLoaded(callback: () => void, waitMs = OUTCOME_WAIT_MS): void {
    if (this.#shards?.phase === 'offered' && this.#hasOffered && waitMs > 0) {
      const again = (): void => this.whenLoaded(callback, waitMs - OUTCOME_POLL_MS);
      this.#node.runtime.timers.after(OUTCOME_POLL_MS, again);
    } else if (this.#shards?.phase === 'loading' || this.#isRemoving)
      this.#afterLoad.push(callback);
    else callback();
  }

  /** Loads a standalone node's data, or prepares the offer. After an error it must not start. */
  open(done: Finished): void {
    const { disk, log } = this.#node.runtime;
    const reader = new DataFileReader(disk);
    const opened = (error: SystemError | undefined, payload: Uint8Array): void => {
      const head = error === undefined ? decodeHead(payload) : undefined;
      if (head !== undefined) this.#use(head, reader, done);
      else if (error?.code === 'ENOENT') {
        log.write('info', 'warm restart: starting empty, because no clean stop has saved any data');
        this.#removeFile(done);
      } else if (error === undefined || error.code === DAMAGED) {
        this.#discarded(0, error?.message ?? 'the file has an invalid header');
        this.#removeFile(done);
      } else done(cannotLoad(error.message));
    };
    checkWritable(disk, (error) => (error ? done(unusable(error)) : reader.open(opened)));
  }

  #use(head: Head, reader: DataFileReader, done: Finished): void {
    const { cluster, runtime } = this.#node;
    const savedBy = head.cluster === undefined ? 'a standalone node' : 'a node in a cluster';
    const isOfMode = (cluster === undefined) === (head.cluster === undefined);
    const fault = isOfMode ? this.#faultOfAge(head) : `it was saved by ${savedBy}`;
    if (fault !== undefined) {
      this.#discarded(keysOf(head), fault);
      this.#removeFile(done);
      return;
    }
    runtime.log.write('info', 'warm restart: found saved data', { keys: keysOf(head) });
    if (cluster === undefined || head.cluster === undefined) {
      this.#loadStandalone(head, reader, done);
      return;
    }
    const { unevictableBytes, ...saved } = head.cluster;
    const { memoryBytes } = this.#node.engine;
    if (memoryBytes < Math.min(head.memoryBytes, unevictableBytes)) {
      const message = `${formatSize(unevictableBytes)} of it cannot be evicted, and --memory is ${formatSize(memoryBytes)}`;
      done(cannotLoad(message));
      return;
    }
    this.#shards = this.#shardLoadOf(cluster, head, saved, reader);
    done(undefined);
  }

  #loadStandalone(head: Head, reader: DataFileReader, done: Finished): void {
    loadStandalone(this.#node, head, reader, (error, { loaded, dropped }) => {
      if (error !== undefined && error.code !== DAMAGED) {
        done(cannotLoad(error.message));
        return;
      }
      if (error === undefined) {
        this.#node.functions.replace(DEFAULT_TENANT_NUMBER, head.libraries);
        this.#loaded(head, loaded, new Map([['they do not fit in --memory', dropped]]));
      } else this.#discarded(keysOf(head), error.message);
      this.#removeFile(done);
    });
  }

  #shardLoadOf(
    cluster: Cluster,
    head: Head,
    saved: SavedShards,
    reader: DataFileReader,
  ): ShardLoad {
    // A leftover file is harmless here, because its epochs have ended.
    const end = (): void => {
      this.#isRemoving = true;
      this.#removeFile((error) => {
        this.#isRemoving = false;
        if (error !== undefined) this.#node.runtime.log.write('warn', error.message);
        for (const callback of this.#afterLoad.splice(0)) callback();
      });
    };
    const host = {
      node: this.#node,
      cluster,
      rules: this.#rules,
      head,
      faultOfAge: () => this.#faultOfAge(head),
      onDiscarded: (reason: string) => {
        this.#discarded(keysOf(head), reason);
        end();
      },
      onLoaded: (keys: number, dropped: ReadonlyMap<string, number>) => {
        this.#loaded(head, keys, dropped);
        end();
      },
    };
    return new ShardLoad(host, saved, reader);
  }

  #loaded(head: Head, keys: number, dropped: ReadonlyMap<string, number>): void {
    this.#load = { head, endedAtMs: this.#nowMs() };
    this.keys.loaded = keys;
    this.#report('load', `loaded ${plural(keys, 'key')}`);
    for (const [reason, count] of dropped) {
      this.keys.dropped += count;
      if (count > 0) this.#report('drop', `dropped ${plural(count, 'saved key')}: ${reason}`);
    }
  }

  #discarded(keys: number, reason: string): void {
    this.keys.dropped = keys;
    this.#report('drop', `the saved data is not used: ${reason}`);
  }

  /** Logs an outcome, and reports it as a cluster event. */
  #report(outcome: WarmRestartCall['outcome'], message: string, done = (): void => {}): void {
    const { runtime, cluster } = this.#node;
    runtime.log.write(LOG_LEVELS[outcome], `warm restart: ${message}`);
    if (cluster?.clusterId !== undefined) {
      reportToLeader(runtime, cluster, { outcome, words: message }, done);
      return;
    }
    this.#unreported =
      cluster && (() => reportToLeader(runtime, cluster, { outcome, words: message }));
    done();
  }

  /** Saves the data after the node has stopped serving. May be retried after an error. */
  save(done: Finished): void {
    const { engine, runtime, cluster, databases, functions } = this.#node;
    invariant(cluster?.isOpenNow() !== true, 'data is saved while the node can still take writes');
    const stoppedAtMs = (this.#stoppedAtMs ??= this.#downSinceMs());
    const contents =
      cluster === undefined ? ofDatabases(engine, databases.default) : ofShards(engine, cluster);
    if (contents === undefined) {
      if (cluster?.stopping.isOrdered === true)
        this.#report('save', 'no shard to save', () => done(undefined));
      else done(undefined);
      return;
    }
    const { spaces, cluster: shards } = contents;
    const { memoryBytes } = engine;
    const libraries = functions.librariesOf(DEFAULT_TENANT_NUMBER);
    const head: Head = { stoppedAtMs, memoryBytes, spaces, libraries, cluster: shards };
    const saver = new RecordSaver(contents);
    const payloads = function* (): Generator<Uint8Array> {
      yield encodeHead(head);
      yield* saver.payloads();
    };
    runtime.log.write('info', 'warm restart: saving', { keys: keysOf(head) });
    writeDataFile(runtime.disk, payloads(), (error) => {
      if (error === undefined) {
        this.#report('save', `saved ${plural(saver.keys, 'key')}`, () => done(undefined));
        return;
      }
      const message = `the data was not saved: ${error.message}`;
      this.#report('save-failed', message, () =>
        done(new CachectlError('ERR_CACHECTL_DATA_DIR', message)),
      );
    });
  }

  #downSinceMs(): number {
    const load = this.#load;
    const nowMs = this.#nowMs();
    const isShortRun = load !== undefined && nowMs - load.endedAtMs < SHORT_RUN_MS;
    return isShortRun && this.#node.changes === 0 ? load.head.stoppedAtMs : nowMs;
  }

  #nowMs(): number {
    return Math.floor(this.#node.runtime.clock.wallUs() / 1000);
  }

  #faultOfAge({ stoppedAtMs }: Head): string | undefined {
    return this.#rules.faultOfDowntime(this.#nowMs() - stoppedAtMs, this.#downtimeMsMax);
  }

  #removeFile(done: Finished): void {
    removeDataFile(this.#node.runtime.disk, this.#rules.syncsRemoval(), (error) =>
      done(error && unusable(error)),
    );
  }
}

function cannotLoad(reason: string): CachectlError {
  const hint = `Correct this and start again. To start empty, remove ${DATA_FILE} from the data directory.`;
  return new CachectlError('ERR_CACHECTL_DATA_DIR', `cannot load the saved data: ${reason}`, {
    hint,
  });
}

function unusable({ message }: SystemError): CachectlError {
  return new CachectlError('ERR_CACHECTL_DATA_DIR', `cannot use the data directory: ${message}`);
}
