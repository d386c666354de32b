/**
 * Stores the function libraries that nodes submit for their clients.
 *
 * - A change is answered once all live nodes have it, so the client can call its functions
 *   anywhere. A node that does not confirm within `CONFIRM_MS` is not waited for.
 * - Tenants take turns, with one change at a time and a pause that grows with its size, and with
 *   the time that its commit took. So no tenant can keep the leader from its heartbeats, or fill a
 *   slow store's queue.
 */
import {
  bytesOfLibraries,
  CachectlError,
  CLUSTER_LIBRARY_BYTES_MAX,
  digestAfter,
  digestOfFunctionRecords,
  librariesAfter,
  type RecentFunctions,
  digestOfLibraries,
  formatSize,
  hasFeature,
  METADATA_KEYS,
  TENANT_LIBRARY_BYTES_MAX,
  type FunctionsAnswer,
  type FunctionsCall,
  type FunctionsRecord,
} from '../../../model/index.ts';
import type { RpcOutcome } from '../../../rpc/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import { Change, type Commits } from '../../change/index.ts';
import type { ClusterState } from '../../fleet/index.ts';
import type { Answer } from './node-calls.ts';

interface Waiting {
  readonly call: FunctionsCall;
  readonly answer: Answer;
  /** Later calls for the same tenant, which this change invalidates. */
  readonly others: Answer[];
}

export interface FunctionChangesHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly state: ClusterState;
}

const CONFIRM_MS = 2000;
const CONFIRM_POLL_MS = 5;
/** Rate limits for writes to the store, and for pushes to all nodes combined. */
const STORED_BYTES_PER_MS = 2 * 1024;
const SENT_BYTES_PER_MS = 32 * 1024;
/** Changes keep the store busy for a third of the time at most. */
const PAUSE_PER_COMMIT = 2;
/** A longer commit was delayed by an outage, and does not lengthen the pause further. */
const COMMIT_MS_MAX = 5000;
const WAITING_MAX = 256;
/** Recent changes are merged into their tenant's record at this size. */
const RECENT_BYTES_MAX = 8 * 1024;

const answered = (isStored: boolean): RpcOutcome => ({
  ok: true,
  body: { isStored } satisfies FunctionsAnswer,
});
const failed = (...error: ConstructorParameters<typeof CachectlError>): RpcOutcome => ({
  ok: false,
  error: new CachectlError(...error),
});

const bytesOfRecent = ({ libraries, removed }: RecentFunctions): number =>
  bytesOfLibraries(libraries) + JSON.stringify(removed).length;

export class FunctionChanges {
  readonly #host: FunctionChangesHost;
  readonly #commits: Commits;
  readonly #nodeDigests: () => readonly string[];
  /** By the tenant's number, in order of arrival. The first one is in progress. */
  readonly #waiting = new Map<number, Waiting>();
  #isBusy = false;
  #isStopped = false;

  /** @param nodeDigests the library digest of each live node, from its heartbeats */
  constructor(host: FunctionChangesHost, commits: Commits, nodeDigests: () => readonly string[]) {
    this.#host = host;
    this.#commits = commits;
    this.#nodeDigests = nodeDigests;
  }

  add(call: FunctionsCall, answer: Answer): void {
    const earlier = this.#waiting.get(call.number);
    if (earlier !== undefined) earlier.others.push(answer);
    else if (this.#waiting.size < WAITING_MAX) {
      this.#waiting.set(call.number, { call, answer, others: [] });
    } else answer(failed('ERR_CACHECTL_OVERLOADED', 'too many changes are pending'));
    this.#proceed();
  }

  /** Nodes resubmit their pending changes to the next leader. */
  stop(): void {
    this.#isStopped = true;
    this.#proceed();
  }

  #proceed(): void {
    for (const waiting of this.#waiting.values()) {
      if (this.#isBusy) return;
      const record = this.#recordAfter(waiting.call);
      const refusal = this.#refusalOf(record, waiting.call.before);
      if (refusal === undefined) this.#store(waiting, record);
      else this.#answer(waiting, refusal);
    }
  }

  #recordAfter({
    tenant,
    number,
    before,
    libraries: given,
    removed,
  }: FunctionsCall): FunctionsRecord {
    const { functions, recentFunctions } = this.#host.state;
    const delta = removed && { libraries: given, removed };
    const stored = functions.get(number)?.libraries ?? [];
    const libraries = delta
      ? librariesAfter(librariesAfter(stored, recentFunctions.get(number)), delta)
      : given;
    const digest =
      delta && libraries.length > 0 ? digestAfter(before, delta) : digestOfLibraries(libraries);
    return { tenant, number, digest, bytes: bytesOfLibraries(libraries), libraries };
  }

  /** The tenant's recent changes with this one; undefined if its whole record is to be written. */
  #recentAfter(
    { libraries, removed }: FunctionsCall,
    record: FunctionsRecord,
  ): RecentFunctions | undefined {
    const { functions, recentFunctions } = this.#host.state;
    if (removed === undefined || !functions.has(record.number) || record.bytes <= RECENT_BYTES_MAX)
      return undefined;
    const earlier = recentFunctions.get(record.number);
    const recent = {
      ...record,
      libraries: librariesAfter(earlier?.libraries ?? [], { libraries, removed }),
      removed: [...new Set([...(earlier?.removed ?? []), ...removed])],
    };
    return bytesOfRecent(recent) <= RECENT_BYTES_MAX ? recent : undefined;
  }

  #refusalOf({ tenant, number, bytes }: FunctionsRecord, before: string): RpcOutcome | undefined {
    const { featureVersion, tenants, functions, recentFunctions } = this.#host.state;
    const currentOf = (its: number) => recentFunctions.get(its) ?? functions.get(its);
    const current = currentOf(number);
    if (this.#isStopped || (current?.digest ?? '') !== before) return answered(false);
    if (!hasFeature(featureVersion, 'functions')) {
      const message = 'functions need a newer feature version: run cachectl upgrade finalize';
      return failed('ERR_CACHECTL_CONFLICT', message);
    }
    if (tenants.get(tenant)?.number !== number) {
      return failed('ERR_CACHECTL_NOT_FOUND', `the tenant '${tenant}' was deleted`);
    }
    const growth = bytes - (current?.bytes ?? 0);
    const total = [...functions.keys()].reduce(
      (sum, its) => sum + (currentOf(its)?.bytes ?? 0),
      growth,
    );
    const isTooLarge = bytes > TENANT_LIBRARY_BYTES_MAX || total > CLUSTER_LIBRARY_BYTES_MAX;
    if (growth <= 0 || !isTooLarge) return undefined;
    const limit = formatSize(CLUSTER_LIBRARY_BYTES_MAX);
    return failed('ERR_CACHECTL_VALUE', `the libraries of all tenants would exceed ${limit}`);
  }

  #store(waiting: Waiting, record: FunctionsRecord): void {
    const { state, runtime } = this.#host;
    const key = METADATA_KEYS.functionsOf(record.tenant);
    const change = new Change(state, Math.floor(runtime.clock.wallUs() / 1000));
    const recentKey = METADATA_KEYS.recentFunctionsOf(record.tenant);
    const recent = this.#recentAfter(waiting.call, record);
    change.dependsOn(key, recentKey, METADATA_KEYS.tenant(record.tenant));
    if (recent !== undefined) change.put(recentKey, recent);
    else if (record.libraries.length === 0) change.delete(key);
    else change.put(key, record);
    if (recent === undefined && state.recentFunctions.has(record.number)) change.delete(recentKey);
    const bytes = recent === undefined ? record.bytes : bytesOfRecent(recent);
    const begunAtUs = runtime.clock.monotonicUs();
    let commitMs = 0;
    const finish = (outcome: RpcOutcome): void => {
      this.#answer(waiting, outcome);
      const sentBytes = bytes * state.nodes.size;
      const pauseMs = bytes / STORED_BYTES_PER_MS + sentBytes / SENT_BYTES_PER_MS;
      runtime.timers.after(Math.max(pauseMs, PAUSE_PER_COMMIT * commitMs), () => {
        this.#isBusy = false;
        this.#proceed();
      });
    };
    this.#isBusy = true;
    this.#commits.commit(change, (outcome) => {
      commitMs = Math.min(COMMIT_MS_MAX, (runtime.clock.monotonicUs() - begunAtUs) / 1000);
      if (outcome === 'committed') this.#whenConfirmed(() => finish(answered(true)));
      else if (outcome === 'conflict') finish(answered(false));
      else finish(failed('ERR_CACHECTL_TIMEOUT', 'no quorum of meta peers confirmed the change'));
    });
  }

  #whenConfirmed(done: () => void): void {
    const { state, runtime } = this.#host;
    const untilUs = runtime.clock.monotonicUs() + CONFIRM_MS * 1000;
    const poll = (): void => {
      const digest = digestOfFunctionRecords(state.functions.values(), state.recentFunctions);
      const isConfirmed = this.#nodeDigests().every((one) => one === digest);
      if (isConfirmed || this.#isStopped || runtime.clock.monotonicUs() >= untilUs) done();
      else runtime.timers.after(CONFIRM_POLL_MS, poll);
    };
    poll();
  }

  #answer({ call, answer, others }: Waiting, outcome: RpcOutcome): void {
    this.#waiting.delete(call.number);
    answer(outcome);
    for (const other of others) other(answered(false));
  }
}
