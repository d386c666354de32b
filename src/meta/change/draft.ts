/**
 * A change that also tracks its reads, for admin calls. It sees a view of the store plus the writes
 * of earlier calls in its batch.
 *
 * It depends on every key that it reads, so it commits only if those reads are still current.
 */
import type { z } from 'zod';
import { invariant } from '../../base/runtime/index.ts';
import {
  asRevision,
  countersSchema,
  FIRST_COUNTERS,
  METADATA_KEYS,
  readKnown,
  type Revision,
} from '../../model/index.ts';
import { Change, THIS_COMMIT } from './change.ts';

/** A record, with the revision of its last change. */
export interface Stored<T> {
  readonly value: T;
  /** `THIS_COMMIT` if this draft has changed the record. */
  readonly revision: Revision;
}

/** Records that many calls change, and whose revisions are never returned to callers. */
const SHARED: ReadonlySet<string> = new Set([METADATA_KEYS.counters, METADATA_KEYS.epoch]);

/** Replaces `THIS_COMMIT` with the commit's actual revision. */
export function settled<T>(stored: Stored<T>, revision: Revision): Stored<T> {
  return stored.revision === THIS_COMMIT ? { value: stored.value, revision } : stored;
}

interface Found {
  readonly key: string;
  readonly value: string;
  readonly modRevision: Revision;
}

interface Source {
  get(key: string): Found | undefined;
  list(prefix: string): readonly Found[];
}

/**
 * Cache of parsed entries. The store never modifies an entry in place, so each is parsed once,
 * however many calls list all nodes or tenants.
 */
const decoded = new WeakMap<Found, { readonly schema: z.ZodType; readonly value: unknown }>();

export class Draft extends Change {
  readonly #source: Source;
  readonly #atMs: number;

  constructor(source: Source, atMs: number, who?: string) {
    super(
      {
        get counters() {
          const found = source.get(METADATA_KEYS.counters);
          return found === undefined ? FIRST_COUNTERS : decode(found, countersSchema);
        },
        revisionOf: (key) => source.get(key)?.modRevision ?? asRevision(0),
      },
      atMs,
      who,
    );
    this.#source = source;
    this.#atMs = atMs;
  }

  get(key: string): Found | undefined {
    if (this.written.has(key)) {
      const value = this.written.get(key);
      return value === undefined ? undefined : { key, value, modRevision: THIS_COMMIT };
    }
    this.dependsOn(key);
    return this.#source.get(key);
  }

  /** Sorted by key. */
  list(prefix: string): readonly Found[] {
    const entries = this.#source.list(prefix).filter(({ key }) => !this.written.has(key));
    const written = [...this.written].flatMap(([key, value]) =>
      key.startsWith(prefix) && value !== undefined
        ? [{ key, value, modRevision: THIS_COMMIT }]
        : [],
    );
    if (written.length === 0) return entries;
    return [...entries, ...written].toSorted((one, other) => (one.key < other.key ? -1 : 1));
  }

  read<Schema extends z.ZodType>(
    key: string,
    schema: Schema,
  ): Stored<z.output<Schema>> | undefined {
    const entry = this.get(key);
    if (entry === undefined) return undefined;
    return { value: decode(entry, schema), revision: entry.modRevision };
  }

  readAll<Schema extends z.ZodType>(
    prefix: string,
    schema: Schema,
  ): ReadonlyArray<Stored<z.output<Schema>>> {
    return this.list(prefix).map((entry) => ({
      value: decode(entry, schema),
      revision: entry.modRevision,
    }));
  }

  deleteAll(prefix: string): void {
    for (const { key } of this.list(prefix)) this.delete(key);
  }

  /** The fork's reads become dependencies of this draft, even if it is not merged. */
  override fork(who: string): Draft {
    return new Draft(this, this.#atMs, who);
  }

  /** Whether the fork writes a record that this draft wrote, so that they cannot share a commit. */
  collidesWith(fork: Draft): boolean {
    return [...fork.written.keys()].some((key) => this.written.has(key) && !SHARED.has(key));
  }
}

function decode<Schema extends z.ZodType>(entry: Found, schema: Schema): z.output<Schema> {
  const known = decoded.get(entry);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- made by this very schema
  if (known?.schema === schema) return known.value as z.output<Schema>;
  const parsed = readKnown(schema, JSON.parse(entry.value));
  const message = parsed.success ? '' : parsed.error.message;
  invariant(parsed.success, `the record at ${entry.key} is malformed: ${message}`);
  decoded.set(entry, { schema, value: parsed.data });
  return parsed.data;
}
