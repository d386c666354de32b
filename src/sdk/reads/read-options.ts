/** The options of read-through calls, and their defaults. */
import { type Codec, codecs } from '../codecs.ts';
import type { LoadMany } from './load-many.ts';
import { checkSignal, type Signal } from '../signals.ts';
import {
  checkNames,
  checkText,
  definedOf,
  type Duration,
  readDuration,
  readFraction,
  refuse,
} from '../values.ts';

/** `AbortSignal`, if the platform's types are available. */
// oxlint-disable-next-line architecture/seam -- a type, of which nothing is left when it runs
export type PlatformSignal = typeof globalThis extends { AbortSignal: { prototype: infer Own } }
  ? Own
  : Signal;

export interface LoadContext {
  readonly key: string;
  /** Aborted after `loadTimeout`, or when the client closes. */
  readonly signal: PlatformSignal;
  /** The value that is about to be replaced, if the cache still has one. */
  readonly previous: unknown;
  /**
   * Sets how long the cache keeps this value, in place of `ttl` and, if given, `grace`. If the source has
   * no value, sets how long to remember that.
   */
  readonly keepFor: (ttl: Duration, grace?: Duration) => void;
  /** Keeps the result of this load out of the cache. */
  readonly skip: () => void;
}

/** As in the Standard Schema interface, version 1: zod, valibot, arktype and others have it. */
export interface StandardSchema {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => unknown;
  };
}

export interface FillOptions<Value> {
  /** Reads from the source. Returns `undefined` if there is no value. */
  readonly load: (context: LoadContext) => Promise<Value> | Value;
  /** How long a value stays fresh. Default 10 minutes. */
  readonly ttl?: Duration;
  /**
   * Maximum fraction of `ttl` to subtract at random, so that keys do not expire together. Default
   * 0.1.
   */
  readonly jitter?: number;
  /** How long after `ttl` the stale value is served while one client reloads it. Default 0. */
  readonly grace?: Duration;
  /** How long a caller waits for the reload before it gets the stale value. Default 0. */
  readonly softTimeout?: Duration;
  /** How long to cache the absence of a value. Default 0: no negative caching. */
  readonly negativeTtl?: Duration;
  /** How early a popular value is loaded again, as a multiple of its load time. Default 1. 0: never. */
  readonly refreshAhead?: number;
  /** Names by which `invalidateTags` removes the value. */
  readonly tags?: readonly string[];
  /** Serialization of values. Default: `codecs.json()`. */
  readonly codec?: Codec<Exclude<Value, undefined>>;
  /** Validates cached values. An invalid value is reloaded. */
  readonly schema?: StandardSchema;
  /** Size in bytes from which values are compressed. Default: no compression. */
  readonly compressAbove?: number;
  /** Time limit for a load. After it, another client may try. Default 10 s. */
  readonly loadTimeout?: Duration;
  /** Whether the load counts towards the client's `loadsMax`. Default: true. */
  readonly limitLoad?: boolean;
  /** Aborts this caller's wait. The load continues for others. */
  readonly signal?: Signal;
}

export interface ReadThroughOptions<Value> extends FillOptions<Value> {
  readonly key: string;
  /** Reloads the value even if it is cached, deleting the cached value first. Default: false. */
  readonly refresh?: boolean;
}

export interface ReadManyOptions<Value> extends Omit<FillOptions<Value>, 'load'> {
  readonly keys: readonly string[];
  readonly load: LoadMany<Value>;
}

export interface PutOptions<Value> extends Omit<FillOptions<Value>, 'load' | 'signal'> {
  readonly key: string;
  readonly value: Value;
}

export const FILL_DEFAULTS = Object.freeze({
  ttl: '10m',
  jitter: 0.1,
  grace: 0,
  softTimeout: 0,
  negativeTtl: 0,
  refreshAhead: 1,
  loadTimeout: '10s',
  limitLoad: true,
  compressAbove: Infinity,
} satisfies Omit<FillOptions<unknown>, 'load' | 'grace' | 'negativeTtl'> & {
  grace: 0;
  negativeTtl: 0;
});

const NAMES = Object.keys({
  load: 1,
  ttl: 1,
  jitter: 1,
  grace: 1,
  softTimeout: 1,
  negativeTtl: 1,
  refreshAhead: 1,
  tags: 1,
  codec: 1,
  schema: 1,
  compressAbove: 1,
  loadTimeout: 1,
  limitLoad: 1,
  signal: 1,
} satisfies Record<keyof FillOptions<unknown>, 1>);

/** The names of options that each method takes. */
const NAMES_OF = {
  getOrSet: ['key', 'refresh', ...NAMES],
  read: ['key', 'refresh', ...NAMES],
  getOrSetMany: ['keys', ...NAMES],
  put: ['key', 'value', ...NAMES.filter((name) => name !== 'load' && name !== 'signal')],
  wrap: ['key', ...NAMES.filter((name) => name !== 'load')],
  store: ['name', 'loadMany', 'save', 'write', 'behind', ...NAMES],
  namespace: NAMES,
};

/** Validated `FillOptions` with defaults, except those that depend on the value's type. */
export interface FillSettings {
  readonly ttlMs: number;
  readonly jitter: number;
  readonly graceMs: number;
  readonly softTimeoutMs: number;
  /** 0 disables negative caching. */
  readonly negativeTtlMs: number;
  readonly refreshAhead: number;
  readonly tags: readonly string[];
  readonly compressAbove: number;
  readonly loadTimeoutMs: number;
  readonly limitLoad: boolean;
  /** Whether readers ignore bytes after the encoded value. */
  readonly endsItself: boolean;
  /** Tells apart the wrapped calls that have one key: see `call-names.ts`. */
  readonly identity?: string;
}

/** A codec for values of any type. */
type AnyCodec = Readonly<Record<keyof Codec<unknown>, unknown>>;

/**
 * Checks the options, but for `load`, which differs between the methods: only its name is checked.
 *
 * @throws {CachectlError} `ERR_CACHECTL_VALUE`, naming the option.
 */
export function readFillOptions(
  verb: keyof typeof NAMES_OF,
  options: Omit<FillOptions<unknown>, 'load' | 'codec'> & { readonly codec?: AnyCodec },
): FillSettings {
  checkNames(verb, options, NAMES_OF[verb]);
  const given = { ...FILL_DEFAULTS, ...definedOf(options) };
  if (given.signal !== undefined) checkSignal(given.signal);
  if (given.schema !== undefined) checkSchema(given.schema);
  const codec = given.codec ?? codecs.json();
  checkCodec(codec);
  const tags: unknown = given.tags ?? [];
  if (!Array.isArray(tags)) throw refuse('tags', tags, 'a list of names');
  for (const tag of tags) checkText('a tag', tag);
  const { refreshAhead, compressAbove, limitLoad } = given;
  if (typeof limitLoad !== 'boolean') throw refuse('limitLoad', limitLoad, 'true or false');
  if (typeof refreshAhead !== 'number' || !(refreshAhead >= 0)) {
    throw refuse('refreshAhead', refreshAhead, 'a number of at least 0');
  }
  if (typeof compressAbove !== 'number' || !(compressAbove >= 0)) {
    throw refuse('compressAbove', compressAbove, 'a number of bytes');
  }
  return {
    ttlMs: readDuration('ttl', given.ttl),
    jitter: readFraction('jitter', given.jitter),
    graceMs: readDurationOrNone('grace', given.grace),
    softTimeoutMs: readDurationOrNone('softTimeout', given.softTimeout),
    negativeTtlMs: readDurationOrNone('negativeTtl', given.negativeTtl),
    refreshAhead,
    tags: tags.map(String),
    compressAbove,
    loadTimeoutMs: readDuration('loadTimeout', given.loadTimeout),
    limitLoad,
    endsItself: codec === codecs.json() || codec === codecs.v8(),
  };
}

function readDurationOrNone(name: string, duration: unknown): number {
  return duration === 0 ? 0 : readDuration(name, duration);
}

function checkCodec(codec: AnyCodec): void {
  if (typeof codec.encode === 'function' && typeof codec.decode === 'function') return;
  throw refuse('codec', codec, 'an object with encode and decode, such as codecs.json()');
}

function checkSchema(schema: Partial<StandardSchema> | null): void {
  if (typeof schema?.['~standard']?.validate === 'function') return;
  throw refuse('schema', schema, 'a Standard Schema, such as those of zod, valibot and arktype');
}
