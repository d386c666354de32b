/**
 * Each tenant's function libraries, by tenant number. A standalone node has only tenant 0.
 *
 * In a cluster they mirror the metadata. The node computes a change and the meta leader stores it
 * by compare-and-swap; on a conflict the node recomputes it. It takes effect when the leader pushes
 * it.
 */
import {
  bytesOfLibraries,
  digestOfLibraries,
  formatSize,
  functionsAnswerSchema,
  hasFeature,
  readKnown,
  TENANT_LIBRARY_BYTES_MAX,
  type CachectlError,
  type FunctionLibrary,
  type LibraryFunction,
  type Push,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { LeaderReports } from '../observability/reports/leader-reports.ts';
import type { LibraryEdit } from './library-edits.ts';
import { headingOfFlags, type Heading } from './shebang.ts';

export interface FoundFunction extends LibraryFunction {
  readonly library: FunctionLibrary;
  readonly heading: Heading;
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
  readonly proxyHook: object | undefined;
  readonly cluster:
    | {
        readonly featureVersion: number;
        readonly link: { readonly reports: Pick<LeaderReports, 'storeFunctions'> } | undefined;
      }
    | undefined;
}

interface TenantLibraries {
  readonly libraries: readonly FunctionLibrary[];
  /** Empty on a standalone node, which does not need it. */
  readonly digest: string;
  /** By name in lower case. */
  readonly functions: Map<string, FoundFunction>;
}

const NONE: TenantLibraries = { libraries: [], digest: '', functions: new Map() };
/** A change that keeps conflicting with others is abandoned after this long. */
const CHANGE_US_MAX = 10_000_000;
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

  constructor(node: FunctionLibrariesHost) {
    this.#node = node;
  }

  librariesOf(tenant: number): readonly FunctionLibrary[] {
    return this.#of(tenant).libraries;
  }

  functionCountOf(tenant: number): number {
    return this.#of(tenant).functions.size;
  }

  /** @param name in lower case */
  find(tenant: number, name: string): FoundFunction | undefined {
    return this.#of(tenant).functions.get(name);
  }

  #of(tenant: number): TenantLibraries {
    return this.#tenants.get(tenant) ?? NONE;
  }

  /** Sets a tenant's libraries on this node only. */
  replace(tenant: number, libraries: readonly FunctionLibrary[]): void {
    const added = new Set(libraries);
    const functions = this.#tenants.get(tenant)?.functions ?? new Map<string, FoundFunction>();
    for (const library of this.librariesOf(tenant)) {
      if (added.delete(library)) continue;
      this.#node.scripts.forgetLibrary(tenant, library);
      for (const { name } of library.functions) functions.delete(name.toLowerCase());
    }
    for (const library of added) {
      for (const one of library.functions) {
        const heading = headingOfFlags(one.flags);
        functions.set(one.name.toLowerCase(), { ...one, library, heading });
      }
    }
    const digest = this.#node.cluster === undefined ? '' : digestOfLibraries(libraries);
    if (libraries.length === 0) this.#tenants.delete(tenant);
    else this.#tenants.set(tenant, { libraries, digest, functions });
  }

  /** Applies a push of the meta leader. */
  take({ isWhole, records, removed, digest }: Push<'functions'>): void {
    const listed = new Set(records.map(({ number }) => number));
    const gone = isWhole ? [...this.#tenants.keys()].filter((it) => !listed.has(it)) : removed;
    for (const tenant of gone) this.#takeOf(tenant, []);
    for (const { number, libraries } of records) this.#takeOf(number, libraries);
    this.report = digest === '' ? {} : { functionsDigest: digest };
  }

  /** A library whose code is unchanged stays loaded, with its local variables. */
  #takeOf(tenant: number, pushed: readonly FunctionLibrary[]): void {
    const before = new Map(this.librariesOf(tenant).map((library) => [library.name, library]));
    const libraries = pushed.map((library) => {
      const known = before.get(library.name);
      before.delete(library.name);
      if (known?.code === library.code) return known;
      this.#noteEcho(tenant, library.name);
      return library;
    });
    for (const name of before.keys()) this.#noteEcho(tenant, name);
    this.replace(tenant, libraries);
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
    const { libraries: current, digest: before } = this.#of(number);
    const libraries = edit(current, (name) => this.#echoes.has(echoOf(number, name)));
    if (typeof libraries === 'string') {
      finish(libraries);
    } else if (bytesOfLibraries(libraries) > TENANT_LIBRARY_BYTES_MAX) {
      finish(LIBRARIES_TOO_LARGE);
    } else if (cluster === undefined) {
      this.replace(number, libraries);
      finish();
    } else if (digestOfLibraries(libraries) === before) {
      finish();
    } else if (cluster.link === undefined || !hasFeature(cluster.featureVersion, 'functions')) {
      finish('ERR functions need a newer feature version: run cachectl upgrade finalize');
    } else if (runtime.clock.monotonicUs() > untilUs) {
      finish('TRYAGAIN other changes to the libraries are pending: this one was not applied');
    } else {
      const call = { tenant: tenant.name, number, before, libraries: [...libraries] };
      cluster.link.reports.storeFunctions(call, (outcome) => {
        if (!outcome.ok) finish(replyTo(outcome.error));
        else if (isStored(outcome.body)) finish();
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
