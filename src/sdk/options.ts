/** The client's options and their defaults. */
import { CachectlError } from '../model/errors.ts';
import { ADDRESS_FORM, parseAddress, parseSize, SIZE_FORM } from '../model/quantities.ts';
import { isSocketPath, type Address } from '../base/runtime/index.ts';
import { LOAD_QUEUE_MAX, type LoadLimit } from './reads/load-limiter.ts';
import type { NearSettings } from './reads/near-cache.ts';
import {
  checkNames,
  checkText,
  readChoice,
  readCount,
  readDuration,
  refuse,
  type Duration,
} from './values.ts';

export interface CacheOptions {
  /**
   * `host:port` of one or more nodes. The others are discovered from the first that answers. The
   * prefix `rediss://` enables TLS.
   */
  readonly seeds: readonly string[];
  /** Enables TLS. Default: enabled if a seed starts with `rediss://`. */
  readonly tls?: boolean | TlsOptions;
  /** The tenant to log in to, or one of its users, such as `shop:reports`. Requires `secret`. */
  readonly tenant?: string;
  /** The tenant's secret. Without `tenant`, that of the default tenant. */
  readonly secret?: string;
  /** Time limit for a call, including connecting and retries. Default 250 ms. */
  readonly timeout?: Duration;
  /** Time limit for connecting to a node, and for `connect`. Default 2 s. */
  readonly connectTimeout?: Duration;
  /** If true, `connect` resolves even if no seed is reachable. Default: it rejects. */
  readonly optional?: boolean;
  /** Whether a failed read returns `undefined`, like a missing key, or rejects. Default `miss`. */
  readonly onReadError?: 'miss' | 'throw';
  /** Limit for calls in flight to one node. Further calls fail immediately. Default 10,000. */
  readonly callsPerNodeMax?: number;
  /** Limit for this client's concurrent loads from the source. Further loads wait. Default: none. */
  readonly loadsMax?: number;
  /** Limit for loads that wait because of `loadsMax`. Further loads fail immediately. Default 1,000. */
  readonly loadQueueMax?: number;
  /**
   * Also sends a read to a replica, which may lag slightly, if it is slower than the 95th
   * percentile. Adds at most 5% more reads. Default: false.
   */
  readonly hedge?: boolean;
  /** This process' zone, matching the nodes' `--zone`. Replicas in it are preferred. */
  readonly zone?: string;
  /**
   * Maximum staleness for hot keys, which replicas and this process may then serve. Default: only
   * primaries serve reads.
   */
  readonly hotLag?: Duration;
  /** Enables an in-process near cache, which nodes invalidate when keys change. Default: none. */
  readonly near?: NearOptions;
}

/** Certificates and keys in PEM format, as strings or bytes. */
export interface TlsOptions {
  /** Trusted CA certificates. Default: the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array;
  /** Client certificate for mTLS. Requires `key`. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** The name to verify in node certificates. Default: each node's address. */
  readonly serverName?: string;
}

export interface NearOptions {
  /** Memory for values, in bytes or as a string such as `'64mb'`. At least 1 MiB. */
  readonly maxBytes: number | string;
  /** Maximum time that a value is kept. Default 1 minute. */
  readonly ttl?: Duration;
}

export const DEFAULTS = Object.freeze({
  timeout: 250,
  connectTimeout: 2_000,
  optional: false,
  onReadError: 'miss',
  callsPerNodeMax: 10_000,
  loadQueueMax: LOAD_QUEUE_MAX,
  hedge: false,
} satisfies Partial<CacheOptions>);

const NAMES = Object.keys({
  seeds: 1,
  tls: 1,
  tenant: 1,
  secret: 1,
  timeout: 1,
  connectTimeout: 1,
  optional: 1,
  onReadError: 1,
  callsPerNodeMax: 1,
  loadsMax: 1,
  loadQueueMax: 1,
  hedge: 1,
  zone: 1,
  hotLag: 1,
  near: 1,
} satisfies Record<keyof CacheOptions, 1>);

const NEAR_TTL = '1m';
const NEAR_BYTES_MIN = 1024 * 1024;

/** The settings for routing and connections. */
export interface RouterSettings {
  readonly seeds: readonly Address[];
  readonly credentials: { readonly tenant: string; readonly secret: string } | undefined;
  readonly connectTimeoutMs: number;
  /** Whether opening succeeds even if no seed is reachable. */
  readonly isOptional?: boolean;
  /** Whether unreachable seeds are retried until the connect timeout. */
  readonly awaitsSeeds?: boolean;
  readonly callsPerNodeMax: number;
  /** Whether to enable client tracking, for the near cache. */
  readonly tracks?: boolean;
  readonly zone?: string;
  /** Maximum staleness of hot keys. If undefined, nodes are not asked to report them. */
  readonly hotLagMs?: number;
}

/** `CacheOptions`, checked and complete. */
export interface Settings extends RouterSettings {
  readonly timeoutMs: number;
  readonly onReadError: 'miss' | 'throw';
  readonly hedge: boolean;
  readonly near: NearSettings | undefined;
  readonly loadLimit: LoadLimit | undefined;
}

/** @throws {CachectlError} `ERR_CACHECTL_VALUE`, naming the option. */
export function readOptions(options: CacheOptions): Settings {
  checkNames('connect', options, NAMES);
  const { tenant, secret } = options;
  for (const [name, text] of Object.entries({ tenant, secret })) {
    // Without the value: it may be a secret.
    if (text === undefined || typeof text === 'string') continue;
    throw new CachectlError(
      'ERR_CACHECTL_VALUE',
      `${name} is a ${typeof text}, but must be a string`,
    );
  }
  if (tenant !== undefined && secret === undefined) {
    throw new CachectlError('ERR_CACHECTL_VALUE', `tenant '${tenant}' is given without its secret`);
  }
  const { hedge = DEFAULTS.hedge, optional = DEFAULTS.optional, zone, hotLag } = options;
  if (zone !== undefined) checkText('zone', zone);
  if (typeof hedge !== 'boolean') throw refuse('hedge', hedge, 'true or false');
  if (typeof optional !== 'boolean') throw refuse('optional', optional, 'true or false');
  const near = options.near === undefined ? undefined : readNear(options.near);
  return {
    hedge,
    isOptional: optional,
    ...(zone === undefined ? {} : { zone }),
    ...(hotLag === undefined ? {} : { hotLagMs: readDuration('hotLag', hotLag) }),
    near,
    loadLimit: readLoadLimit(options),
    tracks: near !== undefined,
    seeds: readSeeds(options.seeds),
    credentials: secret === undefined ? undefined : { tenant: tenant ?? 'default', secret },
    timeoutMs: readDuration('timeout', options.timeout ?? DEFAULTS.timeout),
    connectTimeoutMs: readDuration(
      'connectTimeout',
      options.connectTimeout ?? DEFAULTS.connectTimeout,
    ),
    onReadError: readChoice('onReadError', options.onReadError ?? DEFAULTS.onReadError, [
      'miss',
      'throw',
    ]),
    callsPerNodeMax: readCount(
      'callsPerNodeMax',
      options.callsPerNodeMax ?? DEFAULTS.callsPerNodeMax,
    ),
  };
}

function readLoadLimit({ loadsMax, loadQueueMax }: CacheOptions): LoadLimit | undefined {
  if (loadsMax === undefined) {
    if (loadQueueMax === undefined) return undefined;
    throw new CachectlError('ERR_CACHECTL_VALUE', 'loadQueueMax has no effect without loadsMax');
  }
  const queueMax = loadQueueMax ?? DEFAULTS.loadQueueMax;
  if (!Number.isSafeInteger(queueMax) || queueMax < 0) {
    throw refuse('loadQueueMax', queueMax, 'an integer of at least 0');
  }
  return { loadsMax: readCount('loadsMax', loadsMax), loadQueueMax: queueMax };
}

function readNear(near: NearOptions): NearSettings {
  checkNames('near', near, ['maxBytes', 'ttl']);
  const { maxBytes, ttl = NEAR_TTL } = near;
  const bytes = typeof maxBytes === 'string' ? parseSize(maxBytes) : maxBytes;
  if (typeof bytes !== 'number' || !Number.isSafeInteger(bytes) || bytes < NEAR_BYTES_MIN) {
    throw refuse('near.maxBytes', maxBytes, `${SIZE_FORM}, from 1 MiB`);
  }
  return { maxBytes: bytes, ttlMs: readDuration('near.ttl', ttl) };
}

const URL_SCHEME = /^(?<scheme>rediss?):\/\/(?<place>[^/@]+)\/?$/;

/** The TLS options; undefined for plaintext. */
export function readTls(options: CacheOptions): TlsOptions | undefined {
  checkNames('connect', options, NAMES);
  const { seeds, tls } = options;
  const all: readonly unknown[] = Array.isArray(seeds) ? seeds : [];
  const schemes = new Set(all.map((seed) => partsOf(seed)?.['scheme']));
  const isAsked = schemes.has('rediss');
  if ((isAsked && (schemes.size > 1 || tls === false)) || (tls && schemes.has('redis'))) {
    throw refuse('seeds', seeds, 'a list in which all or none of the addresses use rediss://');
  }
  if (tls === undefined || typeof tls === 'boolean') return (tls ?? isAsked) ? {} : undefined;
  checkNames('tls', tls, ['ca', 'cert', 'key', 'serverName']);
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    throw new CachectlError('ERR_CACHECTL_VALUE', 'tls.cert and tls.key must be set together');
  }
  return tls;
}

function partsOf(seed: unknown): Readonly<Record<string, string>> | undefined {
  return typeof seed === 'string' ? URL_SCHEME.exec(seed)?.groups : undefined;
}

function readSeeds(seeds: unknown): Address[] {
  if (!Array.isArray(seeds) || seeds.length === 0) {
    throw refuse('seeds', seeds, "a list with at least one address, such as ['127.0.0.1:7400']");
  }
  return seeds.map((seed: unknown) => {
    const place = partsOf(seed)?.['place'] ?? seed;
    const address = typeof place === 'string' ? parseAddress(place) : undefined;
    if (address === undefined || (address.port === 0 && !isSocketPath(address.host)))
      throw refuse('seeds', seed, ADDRESS_FORM);
    return address;
  });
}
