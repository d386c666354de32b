/**
 * Each tenant's function libraries, by tenant number. A standalone node has only tenant 0.
 *
 * In a cluster they mirror the metadata. The node computes a change and the meta leader stores it
 * by compare-and-swap; on a conflict the node recomputes it. It takes effect when the leader pushes
 * it.
 */
import {
  bytesOfLibrary,
  librariesAfter,
  type LibraryDelta,
  formatSize,
  functionsAnswerSchema,
  hasFeature,
  readKnown,
  TENANT_LIBRARY_BYTES_MAX,
  type CachectlError,
  type FunctionLibrary,
  type LibraryFunction,
  type Push,
  type FunctionsCall,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Arguments } from '../request/request.ts';
import type { RpcOutcome } from '../../rpc/index.ts';
import type { LibraryEdit } from './library-edits.ts';
import { headingOfFlags, type Heading } from './shebang.ts';

export interface FoundFunction extends LibraryFunction {
  readonly library: FunctionLibrary;
  readonly heading: Heading;
  readonly lowerName: string;
}

export interface LibraryChange {
  readonly tenant: { readonly name: string; readonly number: number };
  /** The libraries that it affects. */
  readonly names: readonly string[];
  readonly edit: LibraryEdit;
  /** Called exactly once, possibly synchronously, with the error reply if there is one. */
  readonly done: (error: string | undefined) => void;
}

export interface FunctionLibrariesHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly scripts: { forgetLibrary(tenant: number, library: FunctionLibrary): void };
  readonly atomic: object;
  readonly suspensions: { transactionsOf(tenant: number): readonly object[] };
  readonly proxyHook: object | undefined;
  readonly cluster:
    | {
        readonly featureVersion: number;
        readonly link:
          | {
              readonly reports: {
                storeFunctions(call: FunctionsCall, done: (outcome: RpcOutcome) => void): void;
              };
            }
          | undefined;
      }
    | undefined;
}

class TenantLibraries {
  readonly byName = new Map<string, FunctionLibrary>();
  /** By name in lower case. */
  readonly functions = new Map<string, FoundFunction>();
  /** Functions that were called, by a hash of the name, so that a call need not create a string. */
  readonly called = new Map<number, FoundFunction>();
  /** As `bytesOfLibraries` counts, if there are any. */
  bytes = 1;
  /** In a cluster: the digest of the libraries, and those of the tenant's record. */
  digest = '';
  stored: readonly FunctionLibrary[] = [];

  /** The size after a change. */
  bytesAfter({ libraries, removed }: LibraryDelta): number {
    let { bytes } = this;
    for (const name of new Set([...removed, ...libraries.map((library) => library.name)])) {
      const present = this.byName.get(name);
      if (present !== undefined) bytes -= bytesOfLibrary(present) + 1;
    }
    return libraries.reduce((sum, library) => sum + bytesOfLibrary(library) + 1, bytes);
  }

  isChangedBy({ libraries, removed }: LibraryDelta): boolean {
    const added = new Set(libraries.map(({ name }) => name));
    return (
      libraries.some(({ name, code }) => this.byName.get(name)?.code !== code) ||
      removed.some((name) => this.byName.has(name) && !added.has(name))
    );
  }
}

const NONE = new TenantLibraries();
/** A change that keeps conflicting with others is abandoned after this long. */
const CHANGE_US_MAX = 10_000_000;
const UPPER_TO_LOWER = 0x20;
const RETRY_MS = 5;
const ECHOES_MAX = 10_000;

export class FunctionLibraries {
  /** For heartbeats: the digest of the last push, unless no tenant has a library. */
  report: { readonly functionsDigest?: string } = {};
  readonly #node: FunctionLibrariesHost;
  readonly #tenants = new Map<number, TenantLibraries>();
  /** Changes by tenant. The first of each is in progress. */
  readonly #queues = new Map<number, Array<LibraryChange & { readonly untilUs: number }>>();
  /** The libraries that were last changed through another node, oldest first. */
  readonly #echoes = new Set<string>();

  /** By context: the functions of a suspended transaction, if they have changed since it began. */
  readonly #earlier = new WeakMap<object, ReadonlyMap<string, FoundFunction>>();

  constructor(node: FunctionLibrariesHost) {
    this.#node = node;
  }

  librariesOf(tenant: number): readonly FunctionLibrary[] {
    return [...this.#of(tenant).byName.values()];
  }

  functionCountOf(tenant: number): number {
    return this.#of(tenant).functions.size;
  }

  /** @param name in lower case */
  find(tenant: number, name: string): FoundFunction | undefined {
    return this.#of(tenant).functions.get(name);
  }

  /** The function that an argument names, ignoring case. */
  named(tenant: number, request: Arguments, index: number): FoundFunction | undefined {
    const earlier = this.#earlier.get(this.#node.atomic);
    if (earlier !== undefined) return earlier.get(request.word(index, Infinity));
    const { called } = this.#of(tenant);
    const { bytes, starts, ends } = request;
    let hash = 0;
    for (let at = starts[index]; at < ends[index]; at++) {
      hash = (Math.imul(hash, 31) + (bytes[at] | UPPER_TO_LOWER)) | 0;
    }
    const known = called.get(hash);
    if (known !== undefined && request.is(index, known.lowerName)) return known;
    const found = this.find(tenant, request.word(index, Infinity));
    if (found !== undefined) called.set(hash, found);
    return found;
  }

  #of(tenant: number): TenantLibraries {
    return this.#tenants.get(tenant) ?? NONE;
  }

  /** Sets a tenant's libraries on this node only. */
  replace(tenant: number, libraries: readonly FunctionLibrary[]): void {
    this.#apply(tenant, {
      libraries: [...libraries],
      removed: [...this.#of(tenant).byName.keys()],
    });
  }

  #apply(tenant: number, delta: LibraryDelta): void {
    const own = this.#tenants.get(tenant) ?? new TenantLibraries();
    const { byName, functions } = own;
    // A change through another node cannot wait for the namespace lock.
    for (const context of this.#node.suspensions.transactionsOf(tenant)) {
      if (context !== this.#node.atomic && !this.#earlier.has(context))
        this.#earlier.set(context, new Map(functions));
    }
    own.bytes = own.bytesAfter(delta);
    own.called.clear();
    for (const name of [...delta.removed, ...delta.libraries.map((library) => library.name)]) {
      const present = byName.get(name);
      if (present === undefined) continue;
      this.#node.scripts.forgetLibrary(tenant, present);
      for (const one of present.functions) functions.delete(one.name.toLowerCase());
    }
    for (const name of delta.removed) byName.delete(name);
    for (const library of delta.libraries) {
      byName.set(library.name, library);
      for (const one of library.functions) {
        const heading = headingOfFlags(one.flags);
        const lowerName = one.name.toLowerCase();
        functions.set(lowerName, { library, heading, lowerName, ...one });
      }
    }
    if (byName.size === 0) this.#tenants.delete(tenant);
    else this.#tenants.set(tenant, own);
  }

  /** Applies a push of the meta leader. */
  take({ isWhole, records, recent = [], removed, digest }: Push<'functions'>): void {
    const stored = new Map(records.map((record) => [record.number, record]));
    const gone = isWhole ? [...this.#tenants.keys()].filter((it) => !stored.has(it)) : removed;
    for (const tenant of gone) this.#takeOf(tenant, '', [], undefined);
    for (const changes of recent) {
      const { number } = changes;
      const libraries = stored.get(number)?.libraries ?? this.#of(number).stored;
      this.#takeOf(number, changes.digest, libraries, changes);
      stored.delete(number);
    }
    for (const record of stored.values())
      this.#takeOf(record.number, record.digest, record.libraries, undefined);
    this.report = digest === '' ? {} : { functionsDigest: digest };
  }

  /** A library whose code is unchanged stays loaded, with its local variables. */
  #takeOf(
    tenant: number,
    digest: string,
    stored: readonly FunctionLibrary[],
    recent: LibraryDelta | undefined,
  ): void {
    const { byName } = this.#of(tenant);
    const all = librariesAfter(stored, recent);
    const libraries = all.filter(({ name, code }) => byName.get(name)?.code !== code);
    const added = libraries.filter(({ name }) => !byName.has(name)).length;
    const names =
      byName.size + added > all.length ? new Set(all.map(({ name }) => name)) : undefined;
    const removed = names === undefined ? [] : [...byName.keys()].filter((it) => !names.has(it));
    for (const name of [...libraries.map((it) => it.name), ...removed])
      this.#noteEcho(tenant, name);
    this.#apply(tenant, { libraries, removed });
    const own = this.#tenants.get(tenant);
    if (own !== undefined) Object.assign(own, { digest, stored });
  }

  #noteEcho(tenant: number, name: string): void {
    // A proxy looks like a single server, so clients send each change only once.
    if (this.#node.proxyHook !== undefined) return;
    this.#echoes.delete(echoOf(tenant, name));
    this.#echoes.add(echoOf(tenant, name));
    const [oldest] = this.#echoes;
    if (this.#echoes.size > ECHOES_MAX) this.#echoes.delete(oldest);
  }

  /** Changes a tenant's libraries on all nodes. */
  change(change: LibraryChange): void {
    const { number } = change.tenant;
    const queue = this.#queues.get(number) ?? [];
    this.#queues.set(number, queue);
    const untilUs = this.#node.runtime.clock.monotonicUs() + CHANGE_US_MAX;
    if (queue.push({ ...change, untilUs }) === 1) this.#attempt(number);
  }

  #attempt(number: number): void {
    const { cluster, runtime } = this.#node;
    const queue = this.#queues.get(number) ?? [];
    const [{ tenant, names, edit, done, untilUs }] = queue;
    const finish = (error?: string): void => {
      if (error === undefined) for (const name of names) this.#echoes.delete(echoOf(number, name));
      queue.shift();
      if (queue.length === 0) this.#queues.delete(number);
      else runtime.timers.defer(() => this.#attempt(number));
      done(error);
    };
    const current = this.#of(number);
    const delta = edit(current, (name) => this.#echoes.has(echoOf(number, name)));
    if (typeof delta === 'string') {
      finish(delta);
    } else if (current.bytesAfter(delta) > TENANT_LIBRARY_BYTES_MAX) {
      finish(LIBRARIES_TOO_LARGE);
    } else if (cluster === undefined) {
      this.#apply(number, delta);
      finish();
    } else if (!current.isChangedBy(delta)) {
      finish();
    } else if (cluster.link === undefined || !hasFeature(cluster.featureVersion, 'functions')) {
      finish('ERR functions need a newer feature version: run cachectl upgrade finalize');
    } else if (runtime.clock.monotonicUs() > untilUs) {
      finish('TRYAGAIN other changes to the libraries are pending: this one was not applied');
    } else {
      const change = hasFeature(cluster.featureVersion, 'libraryDeltas')
        ? delta
        : { libraries: librariesAfter(current.byName.values(), delta) };
      const call = { tenant: tenant.name, number, before: current.digest, ...change };
      // The leader does not wait for a member whose lease has lapsed, which may be this one.
      const finishWhenTaken = (): void => {
        const isOld = this.#of(number).digest === call.before;
        if (isOld && runtime.clock.monotonicUs() < untilUs)
          runtime.timers.after(RETRY_MS, finishWhenTaken);
        else finish();
      };
      cluster.link.reports.storeFunctions(call, (outcome) => {
        if (!outcome.ok) finish(replyTo(outcome.error));
        else if (isStored(outcome.body)) finishWhenTaken();
        else runtime.timers.after(RETRY_MS, () => this.#attempt(number));
      });
    }
  }
}

export const LIBRARIES_TOO_LARGE = `ERR the libraries would exceed ${formatSize(TENANT_LIBRARY_BYTES_MAX)}: remove some with FUNCTION DELETE`;

const echoOf = (tenant: number, library: string): string => `${tenant} ${library}`;

function isStored(body: unknown): boolean {
  const answer = readKnown(functionsAnswerSchema, body);
  return answer.success && answer.data.isStored;
}

/** Other errors name the addresses of the meta peers, which are not for tenants. */
function replyTo({ code, message }: CachectlError): string {
  const isRefusal = code === 'ERR_CACHECTL_VALUE' || code === 'ERR_CACHECTL_CONFLICT';
  return isRefusal
    ? `ERR ${message}`
    : 'ERR the meta leader did not confirm the change, which may have been applied: see FUNCTION LIST';
}
