/**
 * Translates the configuration of a Redis server into the settings of `cachectl node start`, for
 * `import --check` and `node start --redis-conf`.
 */
import { formatSize, LIVE_SETTINGS } from '../../../model/index.ts';
import { count, size, type Kind } from '../../../model/setting-kinds.ts';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN, POLICY_NAMES } from '../../../engine/index.ts';
import { DATABASES_MAX, NODE_SETTINGS } from '../../../node/index.ts';

export interface Translation {
  /** The Redis parameter, and its value. */
  readonly name: string;
  readonly value: string;
  /** Absent if there is no equivalent. */
  readonly flag?: string;
  readonly note?: string;
}

/** A node's setting with its value, if there is one. */
export interface Advice {
  readonly setting?: string;
  readonly text?: string;
  readonly note?: string;
}

type Rule = (value: string) => Advice | undefined;

const NO_PERSISTENCE = { note: 'no crash-safe persistence: use replicas, and `cachectl export`' };

const KINDS = {
  ...LIVE_SETTINGS,
  memory: size({ min: MEMORY_BYTES_MIN, max: MEMORY_BYTES_MAX }),
  databases: count({ min: 1, max: DATABASES_MAX }),
};

/** The setting with the nearest value in its range, and a note if that is not the wanted one. */
function nearest(
  name: Exclude<keyof typeof KINDS, 'notify-keyspace-events'>,
  wanted: number,
): Advice {
  const kind: Kind<number> = KINDS[name];
  const { min = 0, max = Infinity } = kind.range ?? {};
  const value = Math.min(Math.max(wanted, min), max);
  const advice = { setting: name, text: kind.format(value) };
  if (value === wanted) return advice;
  return { ...advice, note: `a node allows no ${value < wanted ? 'more' : 'less'}` };
}

function memory(bytes: number): Advice {
  const advice = nearest('memory', bytes);
  if (bytes <= MEMORY_BYTES_MAX) return advice;
  const processes = Math.ceil(bytes / MEMORY_BYTES_MAX);
  return {
    ...advice,
    note: `one process allows no more: ${formatSize(bytes)} takes --processes ${processes} (without --redis-conf), or ${processes} nodes without replicas`,
  };
}

function policy(name: string): Advice {
  if (POLICY_NAMES.some((known) => known === name)) return { setting: 'policy', text: name };
  const similar = name.startsWith('volatile-') ? 'volatile-lru' : 'allkeys-lru';
  return { setting: 'policy', text: similar, note: 'the nearest policy that a node has' };
}

/** Redis never stops a script: after this time, it only answers other clients with `BUSY`. */
function scriptTimeout(ms: string): Advice {
  const { note, ...advice } = nearest('script-timeout', ms === '0' ? Infinity : Number(ms));
  const stops = `a node then stops a script that has not written; by default, after ${NODE_SETTINGS.scriptMsMax} ms`;
  return { ...advice, note: note === undefined ? stops : `${note}; ${stops}` };
}

/** A rule takes a value as `CONFIG GET` shows it, and returns undefined if it sets nothing. */
const RULES: Readonly<Record<string, Rule>> = {
  maxmemory: (bytes) => (bytes === '0' ? undefined : memory(Number(bytes))),
  'maxmemory-policy': policy,
  maxclients: (clients) => nearest('max-clients', Number(clients)),
  databases: (number) => nearest('databases', Number(number)),
  timeout: (seconds) => {
    const advice = nearest('idle-timeout', Number(seconds) * 1000);
    return advice.note === undefined ? { ...advice, text: `${seconds}s` } : advice;
  },
  'notify-keyspace-events': (classes) => {
    const known = classes.replaceAll(/[^Ag$lshzxeKEtd]/g, '');
    const note = known === classes ? {} : { note: 'the other event classes are not supported' };
    return { setting: 'notify-keyspace-events', text: known, ...note };
  },
  'slowlog-log-slower-than': (us) =>
    Number(us) < 0 ? undefined : nearest('slowlog-threshold', Math.ceil(Number(us) / 1000)),
  'slowlog-max-len': (length) => nearest('slowlog-length', Number(length)),
  'latency-monitor-threshold': (ms) => nearest('latency-monitor-threshold', Number(ms)),
  'tracking-table-max-keys': (keys) =>
    keys === '0' ? undefined : nearest('max-tracking-keys', Number(keys)),
  'proto-max-bulk-len': (bytes) => nearest('max-value-size', Number(bytes)),
  'client-query-buffer-limit': (bytes) => nearest('max-request-size', Number(bytes)),
  'busy-reply-threshold': scriptTimeout,
  // Its name before Redis 7.0.
  'lua-time-limit': scriptTimeout,
  'tls-port': (port) =>
    port === '0' ? undefined : { note: 'use --tls-listen, --tls-cert and --tls-key' },
  'min-replicas-to-write': (replicas) =>
    replicas === '0' ? undefined : { note: 'use `cachectl tenant update --ack replica`' },
  aclfile: (path) => (path === '' ? undefined : { note: 'use `cachectl user import`' }),
  appendonly: (value) => (value === 'yes' ? NO_PERSISTENCE : undefined),
  save: (value) => (value === '' ? undefined : NO_PERSISTENCE),
};

const is = (usual: string) => (value: string) => value === usual;

/** The values that need no advice: Redis' defaults, and those that a node's default covers. */
const IS_USUAL: Readonly<Record<string, ((value: string) => boolean) | undefined>> = {
  maxclients: (clients) => Number(clients) <= NODE_SETTINGS.clientsMax,
  databases: (number) => Number(number) <= 16,
  timeout: is('0'),
  'notify-keyspace-events': is(''),
  'slowlog-log-slower-than': is('10000'),
  'slowlog-max-len': is('128'),
  'latency-monitor-threshold': is('0'),
  'tracking-table-max-keys': is('1000000'),
  'proto-max-bulk-len': is(`${512 * 1024 ** 2}`),
  'client-query-buffer-limit': is(`${1024 ** 3}`),
};

/** Includes no passwords. */
export const TRANSLATED_PARAMETERS = Object.keys(RULES);

/** @param name one of `TRANSLATED_PARAMETERS` */
export const equivalentOf = (name: string, value: string): Advice | undefined => RULES[name](value);

export function translate(parameters: ReadonlyMap<string, string>): Translation[] {
  return Object.entries(RULES).flatMap(([name, rule]) => {
    if (name === 'lua-time-limit' && parameters.has('busy-reply-threshold')) return [];
    const value = parameters.get(name);
    if (value === undefined || IS_USUAL[name]?.(value) === true) return [];
    const advice = rule(value);
    if (advice === undefined) return [];
    const { setting, text, ...rest } = advice;
    const quoted = setting === 'notify-keyspace-events' ? `'${text}'` : text;
    const flag = setting === undefined ? {} : { flag: `--${setting} ${quoted}` };
    return [{ name, value, ...flag, ...rest }];
  });
}
