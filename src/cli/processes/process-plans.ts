/**
 * The settings of each process of a multi-process node: a share of the memory, and consecutive
 * ports. Pure.
 *
 * To the cluster each is a separate node, named after the whole. They report the same machine, so
 * that the copies of a shard are placed on different machines if possible.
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
/** Limits that are divided among the processes. */
const SHARED = ['memory', 'max-input', 'max-unread', 'replication-backlog'] as const;
const REPLICATION_OFFSET = 10_000;
const PORT_MAX = 65_535;

/** @throws {CachectlError} if two processes would listen on the same port */
export function processPlans(
  values: NodeSettingValues,
  processes: number,
): readonly NodeSettingValues[] {
  refuseOverlaps(values, processes);
  return Array.from({ length: processes }, (_, index): NodeSettingValues => {
    // Explicit, because each child inherits the same environment.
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

/** Port 0 (any free port) stays 0. */
const following = ({ host, port }: Address, index: number): Address => ({
  host,
  port: port === 0 ? 0 : port + index,
});

/** @throws {CachectlError} if the port is 0, or the consecutive ports would exceed 65535 */
export function refuseBadPorts({ listen, meta }: NodeSettingValues, processes: number): void {
  if (listen === undefined) return;
  // A standalone node also needs a port for its own meta peer.
  const last = listen.port + processes + (meta === undefined ? 1 : 0) + REPLICATION_OFFSET;
  if (listen.port > 0 && last <= PORT_MAX) return;
  const message =
    listen.port === 0
      ? `${processes} processes need consecutive ports, but --listen has no fixed port`
      : `${processes} processes need ports up to ${last}, but the highest port is ${PORT_MAX}`;
  throw new CachectlError('ERR_CACHECTL_USAGE', message, {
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
    const message =
      `${processes} processes use consecutive ports starting at --${before.name} (${before.port}), ` +
      `which overlaps --${name} (${port})`;
    throw new CachectlError('ERR_CACHECTL_USAGE', message, {
      hint: `Set --${name} to port ${before.port + processes} or higher.`,
    });
  }
}
