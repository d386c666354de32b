/** Translates the configuration of a Redis server into flags that `cachectl node start` accepts. */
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

type Advice = Pick<Translation, 'flag' | 'note'>;
type Rule = (value: string) => Advice | undefined;

const NO_PERSISTENCE = { note: 'no crash-safe persistence: use replicas, and `cachectl export`' };

const KINDS = {
  ...LIVE_SETTINGS,
  memory: size({ min: MEMORY_BYTES_MIN, max: MEMORY_BYTES_MAX }),
  databases: count({ min: 1, max: DATABASES_MAX }),
};

/** The flag with the nearest value in its range, and a note if that is not the wanted one. */
function nearest(
  name: Exclude<keyof typeof KINDS, 'notify-keyspace-events'>,
  wanted: number,
): Advice {
  const kind: Kind<number> = KINDS[name];
  const { min = 0, max = Infinity } = kind.range ?? {};
  const value = Math.min(Math.max(wanted, min), max);
  const flag = `--${name} ${kind.format(value)}`;
  if (value === wanted) return { flag };
  return { flag, note: `a node allows no ${value < wanted ? 'more' : 'less'}` };
}

function memory(bytes: number): Advice {
  const advice = nearest('memory', bytes);
  if (bytes <= MEMORY_BYTES_MAX) return advice;
  const nodes = Math.ceil(bytes / MEMORY_BYTES_MAX);
  return {
    ...advice,
    note: `${advice.note}: ${formatSize(bytes)} takes ${nodes} nodes, without replicas`,
  };
}

function policy(name: string): Advice {
  if (POLICY_NAMES.some((known) => known === name)) return { flag: `--policy ${name}` };
  const similar = name.startsWith('volatile-') ? 'volatile-lru' : 'allkeys-lru';
  return { flag: `--policy ${similar}`, note: 'the nearest policy that a node has' };
}

/** Redis never stops a script: after this time, it only answers other clients with `BUSY`. */
function scriptTimeout(ms: string): Advice {
  const { flag = '', note } = nearest('script-timeout', ms === '0' ? Infinity : Number(ms));
  const stops = `by default, a node stops a script that has not written after ${NODE_SETTINGS.scriptMsMax} ms`;
  return { flag, note: note === undefined ? stops : `${note}; ${stops}` };
}

/** A rule returns undefined if a node's default has the same effect. */
const RULES: Readonly<Record<string, Rule>> = {
  maxmemory: (bytes) => (bytes === '0' ? undefined : memory(Number(bytes))),
  'maxmemory-policy': policy,
  maxclients: (clients) =>
    Number(clients) > 20_000 ? nearest('max-clients', Number(clients)) : undefined,
  databases: (number) => (Number(number) > 16 ? nearest('databases', Number(number)) : undefined),
  timeout: (seconds) => {
    if (seconds === '0') return undefined;
    const advice = nearest('idle-timeout', Number(seconds) * 1000);
    return advice.note === undefined ? { flag: `--idle-timeout ${seconds}s` } : advice;
  },
  'notify-keyspace-events': (classes) => {
    if (classes === '') return undefined;
    const known = classes.replaceAll(/[^Ag$lshzxeKEtd]/g, '');
    const note = known === classes ? {} : { note: 'the other event classes are not supported' };
    return { flag: `--notify-keyspace-events '${known}'`, ...note };
  },
  'slowlog-log-slower-than': (us) =>
    us === '10000' || Number(us) < 0
      ? undefined
      : nearest('slowlog-threshold', Math.ceil(Number(us) / 1000)),
  'slowlog-max-len': (length) =>
    length === '128' ? undefined : nearest('slowlog-length', Number(length)),
  'latency-monitor-threshold': (ms) =>
    ms === '0' ? undefined : nearest('latency-monitor-threshold', Number(ms)),
  'tracking-table-max-keys': (keys) =>
    keys === '1000000' || keys === '0' ? undefined : nearest('max-tracking-keys', Number(keys)),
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

/** Includes no passwords. */
export const TRANSLATED_PARAMETERS = Object.keys(RULES);

export function translate(parameters: ReadonlyMap<string, string>): Translation[] {
  return Object.entries(RULES).flatMap(([name, rule]) => {
    if (name === 'lua-time-limit' && parameters.has('busy-reply-threshold')) return [];
    const value = parameters.get(name);
    const translation = value === undefined ? undefined : rule(value);
    return value === undefined || translation === undefined
      ? []
      : [{ name, value, ...translation }];
  });
}
