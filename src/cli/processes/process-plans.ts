/**
 * What each of the processes is started with that make up one node: its share of the memory, and ports that
 * follow on one another. Pure.
 *
 * In the cluster each is a node by itself, named after the whole. They name the same machine, so that no two
 * copies of a shard are among them while there is another.
 */
import { CachectlError } from '../../model/errors.ts';
import type { Address } from '../../base/runtime/index.ts';
import { directoryOfProcess } from '../serve/data-directory.ts';
import type { NodeSettingValues } from '../serve/node-settings.ts';
import { partName } from './whole-name.ts';

const ADDRESSES = ['listen', 'tls-listen', 'http'] as const;
const PORTS = [
  'announce-port',
  'announce-tls-port',
  'announce-replication-port',
  'replication-port',
  'replica-port',
  'tls-replica-port',
] as const;
/** Limits for all clients together. */
const SHARED = ['memory', 'max-input', 'max-unread', 'replication-backlog'] as const;
const REPLICATION_OFFSET = 10_000;
const PORT_MAX = 65_535;

/** @throws {CachectlError} where two of them would listen on one port */
export function processPlans(
  values: NodeSettingValues,
  processes: number,
): readonly NodeSettingValues[] {
  refuseOverlaps(values, processes);
  return Array.from({ length: processes }, (_, index): NodeSettingValues => {
    // Said in so many words: each of them reads the same environment.
    const own: NodeSettingValues = { ...values, processes: 1 };
    if (values.name !== undefined) own.name = partName(values.name, index + 1);
    const { 'data-dir': directory, 'warm-restart': isWarm = false } = values;
    if (isWarm && directory !== undefined) own['data-dir'] = directoryOfProcess(directory, index);
    else delete own['data-dir'];
    for (const name of ADDRESSES) {
      const whole = values[name];
      if (whole !== undefined) own[name] = following(whole, index);
    }
    for (const name of PORTS) {
      const first = values[name];
      if (first !== undefined) own[name] = first + index;
    }
    for (const name of SHARED) {
      const whole = values[name];
      if (whole !== undefined) own[name] = Math.floor(whole / processes);
    }
    return own;
  });
}

/** Any port stays any port. */
const following = ({ host, port }: Address, index: number): Address => ({
  host,
  port: port === 0 ? 0 : port + index,
});

/** @throws {CachectlError} where the ports that follow on the given one do not exist */
export function refuseBadPorts({ listen, meta }: NodeSettingValues, processes: number): void {
  if (listen === undefined) return;
  // Those that stand alone have ports for themselves behind it.
  const last = listen.port + processes + (meta === undefined ? 1 : 0) + REPLICATION_OFFSET;
  if (listen.port > 0 && last <= PORT_MAX) return;
  const words =
    listen.port === 0
      ? `${processes} processes need consecutive ports, but --listen has no fixed port`
      : `${processes} processes need ports up to ${last}, but the highest port is ${PORT_MAX}`;
  throw new CachectlError('ERR_CACHECTL_USAGE', words, {
    hint: `Set --listen to a port from 1 to ${PORT_MAX - REPLICATION_OFFSET - processes - 1}.`,
  });
}

function refuseOverlaps(values: NodeSettingValues, processes: number): void {
  const { listen } = values;
  const replication = values['replication-port'] ?? (listen?.port ?? 0) + REPLICATION_OFFSET;
  const ranges = [
    ...ADDRESSES.map((name) => [name, values[name]?.port] as const),
    ['replication-port', values.meta === undefined ? undefined : replication] as const,
    ['replica-port', values['replica-port']] as const,
    ['tls-replica-port', values['tls-replica-port']] as const,
  ].flatMap(([name, port]) => (port === undefined || port === 0 ? [] : [{ name, port }]));
  const inOrder = ranges.toSorted((one, other) => one.port - other.port);
  for (const [index, { name, port }] of inOrder.entries()) {
    const before = inOrder.at(index - 1);
    if (index === 0 || before === undefined || port - before.port >= processes) continue;
    const words =
      `${processes} processes use consecutive ports starting at --${before.name} (${before.port}), ` +
      `which overlaps --${name} (${port})`;
    throw new CachectlError('ERR_CACHECTL_USAGE', words, {
      hint: `Set --${name} to port ${before.port + processes} or higher.`,
    });
  }
}
