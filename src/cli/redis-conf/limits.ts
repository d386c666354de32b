/** The directives for memory, timeouts, encodings and logging. */
import { POLICY_NAMES, type CollectionLimits } from '../../engine/index.ts';
import { COLLECTION_PARAMETERS } from '../../node/index.ts';
import { equivalentOf } from '../../tools/transfer/check/settings.ts';
import { readSettings, type FileEntry } from '../input/settings.ts';
import { nodeSettings, type NodeSettingValues } from '../serve/node-settings.ts';
import { BYTES, integer, oneOf, type Directives, type Syntax } from './directives.ts';

const POLICY = oneOf(
  ...POLICY_NAMES.filter((name) => /^(?:allkeys-|volatile-|noeviction)/.test(name)),
  ...['allkeys-lrm', 'volatile-lrm'],
);

const EVENT_CLASSES: Syntax<string> = {
  form: 'event classes such as KEA, which are case-sensitive',
  parse: (text) => (/^[AKESTIV$a-eghl-ostxz]*$/.test(text) ? text : undefined),
};

/** The directives that have an equivalent setting. */
const SYNTAXES: Readonly<Record<string, Syntax<number | string>>> = {
  maxmemory: BYTES,
  'maxmemory-policy': POLICY,
  maxclients: integer(1),
  databases: integer(1),
  timeout: integer(),
  'notify-keyspace-events': EVENT_CLASSES,
  'slowlog-max-len': integer(),
  'latency-monitor-threshold': integer(),
  'tracking-table-max-keys': integer(),
  'busy-reply-threshold': integer(),
  'proto-max-bulk-len': BYTES,
  'client-query-buffer-limit': BYTES,
};

/** Redis' defaults, where a node's own would evict keys, stop scripts or refuse values sooner. */
const DEFAULTS: Readonly<Record<string, string>> = {
  'maxmemory-policy': 'noeviction',
  'busy-reply-threshold': '5000',
  'proto-max-bulk-len': String(512 * 1024 ** 2),
};

const LOG_LEVELS = {
  debug: 'debug',
  verbose: 'info',
  notice: 'info',
  warning: 'warn',
  nothing: 'silent',
} as const;

export function limitsOf(conf: Directives): NodeSettingValues {
  const file = new Map<string, FileEntry>();
  for (const [name, syntax] of Object.entries(SYNTAXES)) {
    const given = conf.get(name, syntax);
    const value = given ?? DEFAULTS[name];
    if (value === undefined) continue;
    const { setting, text, note } = equivalentOf(name, `${value}`) ?? {};
    if (setting === undefined || text === undefined) continue;
    file.set(setting, { text, place: name });
    if (given !== undefined && note !== undefined)
      conf.warn(name, `using --${setting} ${text}: ${note}`);
  }
  // A flag takes whole milliseconds, and cannot disable the log.
  const slowlogUs = conf.get('slowlog-log-slower-than', integer(-1));
  const level = conf.get('loglevel', oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'));
  const debug = conf.get('enable-debug-command', oneOf('no', 'local', 'yes'));
  return {
    ...readSettings(nodeSettings, { flags: {}, environment: {}, file }),
    ...(slowlogUs !== undefined && { 'slowlog-threshold': slowlogUs / 1000 }),
    ...(level !== undefined && { 'log-level': LOG_LEVELS[level] }),
    ...(debug !== undefined && { 'enable-debug-command': debug }),
  };
}

/** `maxmemory-clients`, which may be a percentage of the memory. */
export function clientMemoryOf(conf: Directives, memoryBytes: number): NodeSettingValues {
  const bytes = conf.get('maxmemory-clients', {
    form: `${BYTES.form}, or a percentage`,
    parse: (text) =>
      /^(?:\d\d?|100)%$/.test(text)
        ? Math.floor((memoryBytes * Number.parseInt(text, 10)) / 100)
        : BYTES.parse(text),
  });
  const { min = 0 } = nodeSettings['max-unread'].kind.range ?? {};
  return bytes ? { 'max-unread': Math.max(min, bytes) } : {};
}

export function collectionLimitsOf(conf: Directives): Partial<CollectionLimits> {
  const limits: Partial<CollectionLimits> = {};
  for (const { limit, names, min } of COLLECTION_PARAMETERS) {
    const value = conf.get(names[0], /-(?:value|bytes)$/.test(names[0]) ? BYTES : integer(min));
    if (value !== undefined) limits[limit] = value;
  }
  return limits;
}
