/** Translates the configuration of a Redis server into flags of `cachectl node start`. */
import { formatSize } from '../../cluster/index.ts';

export interface Translation {
  /** The Redis parameter, and its value. */
  readonly name: string;
  readonly value: string;
  /** Absent if there is no equivalent. */
  readonly flag?: string;
  readonly note?: string;
}

type Rule = (value: string) => Pick<Translation, 'flag' | 'note'> | undefined;

const NO_PERSISTENCE = { note: 'no crash-safe persistence: use replicas, and `cachectl export`' };

/** A rule returns undefined where the default of a node has the same effect. */
const RULES: Readonly<Record<string, Rule>> = {
  maxmemory: (bytes) =>
    bytes === '0' ? undefined : { flag: `--memory ${formatSize(Number(bytes))}` },
  'maxmemory-policy': (policy) => ({ flag: `--policy ${policy}` }),
  maxclients: (count) => (Number(count) > 20_000 ? { flag: `--max-clients ${count}` } : undefined),
  databases: (count) => (Number(count) > 16 ? { flag: `--databases ${count}` } : undefined),
  timeout: (seconds) => (seconds === '0' ? undefined : { flag: `--idle-timeout ${seconds}s` }),
  'notify-keyspace-events': (classes) => {
    if (classes === '') return undefined;
    const known = classes.replaceAll(/[^Ag$lshzxeKEtd]/g, '');
    const note = known === classes ? {} : { note: 'the other event classes are not supported' };
    return { flag: `--notify-keyspace-events '${known}'`, ...note };
  },
  'slowlog-log-slower-than': (us) =>
    us === '10000' || Number(us) < 0
      ? undefined
      : { flag: `--slowlog-threshold ${Math.ceil(Number(us) / 1000)}ms` },
  'slowlog-max-len': (count) =>
    count === '128' ? undefined : { flag: `--slowlog-length ${count}` },
  'latency-monitor-threshold': (ms) =>
    ms === '0' ? undefined : { flag: `--latency-monitor-threshold ${ms}ms` },
  'tracking-table-max-keys': (count) =>
    count === '1000000' || count === '0' ? undefined : { flag: `--max-tracking-keys ${count}` },
  'busy-reply-threshold': (ms) =>
    ms === '5000' || ms === '0' ? undefined : { flag: `--script-timeout ${ms}ms` },
  'tls-port': (port) =>
    port === '0' ? undefined : { note: 'use --tls-listen, --tls-cert and --tls-key' },
  'min-replicas-to-write': (count) =>
    count === '0' ? undefined : { note: 'use `cachectl tenant update --ack replica`' },
  aclfile: (path) => (path === '' ? undefined : { note: 'use `cachectl user import`' }),
  appendonly: (value) => (value === 'yes' ? NO_PERSISTENCE : undefined),
  save: (value) => (value === '' ? undefined : NO_PERSISTENCE),
};

/** No password is among them. */
export const TRANSLATED_PARAMETERS = Object.keys(RULES);

export function translate(parameters: ReadonlyMap<string, string>): Translation[] {
  return Object.entries(RULES).flatMap(([name, rule]) => {
    const value = parameters.get(name);
    const translation = value === undefined ? undefined : rule(value);
    return value === undefined || translation === undefined
      ? []
      : [{ name, value, ...translation }];
  });
}
