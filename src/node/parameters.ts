/**
 * The parameters of `CONFIG`, under Redis's names because clients, benchmarks and dashboards look
 * for those. Parameters that only Redis has report what is true of this node.
 */
import {
  type CollectionLimits,
  MEMORY_BYTES_MAX,
  MEMORY_BYTES_MIN,
  memoryBytesMinOf,
  POLICY_NAMES,
  type PolicyName,
} from '../engine/index.ts';
import { parseEventClasses, REPLICATED_VALUE_BYTES_MAX } from '../model/index.ts';
import { INT32_MIN } from './request/numbers.ts';
import type { NodeSettings } from './settings.ts';
import { FIXED_PARAMETERS } from './fixed-parameters.ts';
import type { NodeParts } from './node-parts.ts';

export interface Parameter {
  readonly name: string;
  read(node: NodeParts): string;
  /** Absent for an immutable parameter. Returns the reason if the value is invalid. */
  readonly write?: (settings: NodeSettings, value: string, node: NodeParts) => string | undefined;
  /** For an immutable parameter, what to do instead. */
  readonly instead?: string;
}

type NumberSetting = {
  [Name in keyof NodeSettings]: NodeSettings[Name] extends number ? Name : never;
}[keyof NodeSettings];

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1000,
  kb: 1024,
  m: 1_000_000,
  mb: 1024 ** 2,
  g: 1_000_000_000,
  gb: 1024 ** 3,
};

/** Redis' notation for memory: `64mb`, where `mb` is 2^20 and `m` is a million. */
export function parseMemory(text: string): number | undefined {
  const match = /^(\d{1,15})([a-z]*)$/.exec(text.toLowerCase());
  const unit = match === null ? undefined : UNITS[match[2]];
  return match === null || unit === undefined ? undefined : Number(match[1]) * unit;
}

function parseCount(text: string): number | undefined {
  return /^-?\d{1,15}$/.test(text) ? Number(text) : undefined;
}

type Bound = number | ((node: NodeParts) => number);

interface Range {
  min: Bound;
  max: Bound;
  /** Setting units per parameter unit. Default: 1. */
  scale?: number;
}

function number(
  name: string,
  setting: NumberSetting,
  parse: (text: string) => number | undefined,
  { min, max, scale = 1 }: Range,
): Parameter {
  return {
    name,
    read: (node) => `${Math.floor(node.settings[setting] / scale)}`,
    write: (settings, value, node) => {
      const parsed = parse(value);
      if (parsed === undefined) {
        return parse === parseMemory
          ? 'argument must be a memory value'
          : "argument couldn't be parsed into an integer";
      }
      const [least, most] = [min, max].map((bound) =>
        typeof bound === 'number' ? bound : bound(node),
      );
      if (parsed < least || parsed > most) {
        const message = parsed === 0 && name === 'maxmemory' ? 'a node always has a limit: ' : '';
        return `${message}argument must be between ${least} and ${most} inclusive`;
      }
      settings[setting] = parsed * scale;
      return undefined;
    },
  };
}

/** Redis's names for our policies. Both are accepted; `CONFIG GET` prefers Redis's. */
const POLICY_ALIASES: Readonly<Record<string, PolicyName>> = {
  'allkeys-lru': 'lru',
  'allkeys-lfu': 'lfu',
};

/** The policy's Redis name, or its own if it has none. */
export function redisPolicyName(policyName: PolicyName): string {
  return Object.keys(POLICY_ALIASES).find((n) => POLICY_ALIASES[n] === policyName) ?? policyName;
}

/** The closest Redis policy, for clients that accept no other. `tinylfu` is frequency-based. */
export function nearestRedisPolicy(policyName: PolicyName): string {
  return policyName === 'tinylfu' ? 'allkeys-lfu' : redisPolicyName(policyName);
}

const policy: Parameter = {
  name: 'maxmemory-policy',
  read: (node) => redisPolicyName(node.settings.policy),
  write: (settings, value, node) => {
    const lower = value.toLowerCase();
    const name = POLICY_ALIASES[lower] ?? POLICY_NAMES.find((known) => known === lower);
    if (name === undefined) {
      return `argument(s) must be one of the following: ${POLICY_NAMES.join(', ')}`;
    }
    const isSame = redisPolicyName(name) === redisPolicyName(settings.policy);
    if (node.cluster !== undefined && !isSame) {
      return `in a cluster it is set per tenant: cachectl tenant update default --policy ${name}`;
    }
    settings.policy = name;
    return undefined;
  },
};

const secret: Parameter = {
  name: 'requirepass',
  read: (node) => node.settings.secret,
  write: (settings, value, node) => {
    if (node.cluster?.auth.hasTenantSecret() && value !== settings.secret) {
      return "the tenant 'default' has a secret of its own: cachectl tenant rotate-secret default";
    }
    settings.secret = value;
    return undefined;
  },
};

const keyspaceEvents: Parameter = {
  name: 'notify-keyspace-events',
  read: (node) => node.settings.keyspaceEvents,
  write: (settings, value) => {
    const classes = parseEventClasses(value);
    if (classes === undefined) return "Invalid event class character. Use 'Ag$lshzxeKEtd'.";
    settings.keyspaceEvents = classes;
    return undefined;
  },
};

const MIB = 1024 * 1024;
const LARGE = 2 ** 40;

const unreadBytes = number('maxmemory-clients', 'unreadBytesMax', parseMemory, {
  min: MIB,
  max: LARGE,
});
const clientMemory: Parameter = {
  ...unreadBytes,
  /** Also as a share of `maxmemory`, such as `5%`. */
  write: (settings, value, node) => {
    const share = /^(\d{1,9})%$/.exec(value);
    if (share === null) return unreadBytes.write?.(settings, value, node);
    const percent = Number(share[1]);
    if (percent > 100) return 'percentage argument must be less or equal to 100';
    settings.unreadBytesMax = Math.max(MIB, Math.floor((settings.memoryBytes * percent) / 100));
    return undefined;
  },
};

const COUNT_MAX = 2 ** 53 - 1;

interface CollectionParameter {
  readonly limit: keyof CollectionLimits;
  /** Names after the first are legacy aliases. */
  readonly names: readonly string[];
  readonly min?: number;
}

/** The size limits of compact encodings and blocks. */
export const COLLECTION_PARAMETERS: readonly CollectionParameter[] = [
  { limit: 'hashEntriesMax', names: ['hash-max-listpack-entries', 'hash-max-ziplist-entries'] },
  { limit: 'hashValueBytesMax', names: ['hash-max-listpack-value', 'hash-max-ziplist-value'] },
  {
    limit: 'sortedSetEntriesMax',
    names: ['zset-max-listpack-entries', 'zset-max-ziplist-entries'],
  },
  { limit: 'sortedSetValueBytesMax', names: ['zset-max-listpack-value', 'zset-max-ziplist-value'] },
  {
    limit: 'listSizeMax',
    names: ['list-max-listpack-size', 'list-max-ziplist-size'],
    min: INT32_MIN,
  },
  { limit: 'setIntegersMax', names: ['set-max-intset-entries'] },
  { limit: 'setEntriesMax', names: ['set-max-listpack-entries'] },
  { limit: 'setValueBytesMax', names: ['set-max-listpack-value'] },
  { limit: 'blockEntriesMax', names: ['stream-node-max-entries'] },
  { limit: 'blockBytesMax', names: ['stream-node-max-bytes'] },
];

function smallUpTo({ limit: setting, names, min = 0 }: CollectionParameter): Parameter[] {
  return names.map((name) => ({
    name,
    read: ({ engine }) => `${engine.collections.store.limits[setting]}`,
    write: (_, value, { engine }) => {
      const parsed = parseCount(value);
      if (parsed === undefined) return "argument couldn't be parsed into an integer";
      if (parsed < min) return `argument must be between ${min} and ${COUNT_MAX} inclusive`;
      engine.collections.store.limits[setting] = parsed;
      return undefined;
    },
  }));
}

export const PARAMETERS: readonly Parameter[] = [
  number('maxmemory', 'memoryBytes', parseMemory, {
    min: (node) => Math.max(MEMORY_BYTES_MIN, memoryBytesMinOf(node.engine.arena)),
    max: MEMORY_BYTES_MAX,
  }),
  policy,
  secret,
  number('maxclients', 'clientsMax', parseCount, { min: 1, max: 1_000_000 }),
  number('timeout', 'idleTimeoutMs', parseCount, { min: 0, max: 2 ** 31 - 1, scale: 1000 }),
  number('request-timeout', 'requestTimeoutMs', parseCount, {
    min: 0,
    max: 2 ** 31 - 1,
    scale: 1000,
  }),
  number('output-timeout', 'outputTimeoutMs', parseCount, {
    min: 0,
    max: 2 ** 31 - 1,
    scale: 1000,
  }),
  number('input-max', 'inputBytesMax', parseMemory, { min: MIB, max: LARGE }),
  number('output-max', 'outputBytesMax', parseMemory, { min: MIB, max: LARGE }),
  clientMemory,
  number('output-pause', 'outputBytesPaused', parseMemory, { min: 1024, max: LARGE }),
  number('proto-max-bulk-len', 'valueBytesMax', parseMemory, {
    min: MIB,
    max: ({ cluster }) => (cluster === undefined ? 512 * MIB : REPLICATED_VALUE_BYTES_MAX),
  }),
  number('max-key-size', 'keyBytesMax', parseMemory, { min: 1, max: 65_536 }),
  number('slowlog-log-slower-than', 'slowlogUs', parseCount, { min: -1, max: 2 ** 53 - 1 }),
  number('slowlog-max-len', 'slowlogLength', parseCount, { min: 0, max: 1_000_000 }),
  number('latency-monitor-threshold', 'latencyThresholdMs', parseCount, {
    min: 0,
    max: 2 ** 53 - 1,
  }),
  number('tracking-table-max-keys', 'trackingKeysMax', parseCount, { min: 1, max: 2 ** 24 }),
  keyspaceEvents,
  number('script-timeout', 'scriptMsMax', parseCount, { min: 1, max: 60_000 }),
  number('script-hard-timeout', 'scriptHardMsMax', parseCount, { min: 1, max: 600_000 }),
  number('script-memory', 'scriptBytesMax', parseMemory, { min: 17 * MIB, max: 2048 * MIB }),
  number('hot-key-samples', 'hotKeySamples', parseCount, { min: 0, max: 1_000_000 }),
  number('hot-key-rate', 'hotKeyRate', parseCount, { min: 0, max: 2 ** 31 - 1 }),
  ...COLLECTION_PARAMETERS.flatMap(smallUpTo),
  ...FIXED_PARAMETERS,
];
