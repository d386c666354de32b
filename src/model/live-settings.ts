/**
 * The node settings that a config document can change at runtime, by flag name. The node derives
 * its flags from this table, and the control plane uses it to reject invalid documents.
 */
import type { ConfigValues } from './config-document.ts';
import { CachectlError } from './errors.ts';
import { eventClasses } from './event-classes.ts';
import { count, duration, size, type Kind } from './setting-kinds.ts';
import { suggest } from './suggest.ts';

const MIB = 1024 ** 2;
const DAY_MS = 86_400_000;
const COUNT_MAX = 2 ** 31 - 1;
const SIZE_MAX = 2 ** 40;

/** The largest value that can be replicated. */
export const REPLICATED_VALUE_BYTES_MAX = 256 * MIB;

const timeout = duration({ max: DAY_MS });

export const LIVE_SETTINGS = Object.freeze({
  'max-value-size': size({ min: 1024, max: 512 * MIB }),
  'max-key-size': size({ min: 16, max: 64 * 1024 }),
  'max-arguments': count({ min: 16, max: COUNT_MAX }),
  'max-request-size': size({ min: 1024, max: 2 ** 30 }),
  'max-inline-size': size({ min: 64, max: 16 * MIB }),
  'max-input': size({ min: MIB, max: SIZE_MAX }),
  'max-clients': count({ min: 1, max: 1_000_000 }),
  'max-output': size({ min: 64 * 1024, max: SIZE_MAX }),
  'max-unread': size({ min: MIB, max: SIZE_MAX }),
  'output-pause': size({ min: 1024, max: SIZE_MAX }),
  'output-timeout': timeout,
  'idle-timeout': timeout,
  'request-timeout': timeout,
  'slowlog-threshold': timeout,
  'slowlog-length': count({ min: 0, max: 1_000_000 }),
  'latency-monitor-threshold': timeout,
  'notify-keyspace-events': eventClasses,
  'max-tracking-keys': count({ min: 1, max: 100_000_000 }),
  'script-timeout': duration({ min: 1, max: 60_000 }),
  'script-hard-timeout': duration({ min: 1, max: 600_000 }),
  'script-memory': size({ min: 17 * MIB, max: 2048 * MIB }),
  'hot-key-samples': count({ min: 0, max: 1_000_000 }),
  'hot-key-rate': count({ min: 0, max: COUNT_MAX }),
});

export type LiveSettingName = keyof typeof LIVE_SETTINGS;

type LiveKind = Pick<Kind<number | string>, 'parse' | 'form'>;

/** The setting with this name, or undefined if it cannot be changed at runtime. */
export function liveSetting(name: string): LiveKind | undefined {
  const table: Readonly<Record<string, LiveKind>> = LIVE_SETTINGS;
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** The error for an unknown setting or an invalid value, or undefined if both are valid. */
export function liveSettingFault(name: string, value: string): CachectlError | undefined {
  const kind = liveSetting(name);
  if (kind === undefined) {
    const names = Object.keys(LIVE_SETTINGS);
    const near = suggest(name, names);
    const hint =
      near === undefined
        ? `Settings that can be changed: ${names.join(', ')}`
        : `Did you mean '${near}'?`;
    const message = `'${name}' is not a setting that can be changed at runtime`;
    return new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
  }
  if (kind.parse(value) !== undefined) return undefined;
  return badValue(name, value, kind.form);
}

function badValue(name: string, value: string, form: string): CachectlError {
  return new CachectlError('ERR_CACHECTL_VALUE', `${name} is '${value}', which is not ${form}`);
}

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` for the first invalid setting */
export function checkLiveSettings(values: ConfigValues): void {
  for (const [name, value] of Object.entries(values)) {
    const fault = liveSettingFault(name, String(value));
    if (fault !== undefined) throw fault;
    const kind = LIVE_SETTINGS['max-value-size'];
    if (
      name === 'max-value-size' &&
      Number(kind.parse(String(value))) > REPLICATED_VALUE_BYTES_MAX
    ) {
      const most = kind.format(REPLICATED_VALUE_BYTES_MAX);
      throw badValue(name, String(value), `at most ${most}: larger ones cannot be replicated`);
    }
  }
}
