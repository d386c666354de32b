/** Fits a node's memory settings to the limit of its machine or container. */
import { CachectlError } from '../../model/errors.ts';
import { formatSize } from '../../model/quantities.ts';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN } from '../../engine/index.ts';
import { NODE_SETTINGS } from '../../node/index.ts';
import { processMemory, type NodeSettingValues } from './node-settings.ts';

const MIB = 1024 ** 2;
/** The memory of an empty process, and the overhead on its data: see docs/production.md. */
const PROCESS_BYTES = 100 * MIB;
const OVERHEAD_FACTOR = 1.15;
/** The range of the default limit on client buffers. */
const CLIENT_BYTES = { min: 32 * MIB, max: 1024 * MIB };
/** The approximate fixed cost of a connection. */
const CONNECTION_BYTES = 5000;

/**
 * Fills in defaults for the memory and the client buffer limits, so that together they fit in
 * `machineBytes`.
 *
 * @param processes the number of processes that share it
 */
export function fitToMachine(
  values: NodeSettingValues,
  machineBytes: number,
  processes = 1,
): NodeSettingValues {
  const allowedBytes = Math.max(PROCESS_BYTES, machineBytes - (processes - 1) * PROCESS_BYTES);
  const memory = values.memory ?? memoryByDefault(allowedBytes);
  const connections = values['max-clients'] ?? NODE_SETTINGS.clientsMax;
  const takenBytes = neededBytes(memory) + connections * CONNECTION_BYTES;
  const spareBytes = Math.max(CLIENT_BYTES.min, (allowedBytes - takenBytes) / 2);
  // Large enough to send one client the whole data set.
  const wantedBytes = Math.max(CLIENT_BYTES.min, Math.min(CLIENT_BYTES.max, memory));
  return {
    'max-unread': wholeMib(Math.min(wantedBytes, spareBytes)),
    'max-input': wholeMib(Math.min(NODE_SETTINGS.inputBytesMax, spareBytes)),
    ...values,
    memory,
  };
}

/** The fewest processes among which this much memory can be divided. */
export const processesFor = (memoryBytes: number): number =>
  Math.ceil(memoryBytes / MEMORY_BYTES_MAX);

/** @throws {CachectlError} if the share of one process is too small or too large */
export function checkMemoryShare(memoryBytes: number, processes: number): void {
  const least = processesFor(memoryBytes);
  if (processes >= least && memoryBytes >= processes * MEMORY_BYTES_MIN) return;
  const each = processes === 1 ? 'one process' : `each of ${processes} processes`;
  const message = `--memory is '${formatSize(memoryBytes)}', which is not ${processMemory.form} for ${each}`;
  const hint =
    processes < least
      ? `Use --processes ${least} or more.`
      : 'Use more memory, or fewer processes.';
  throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
}

/** A warning if the node's memory does not fit in the limit. */
export function memoryFault(memoryBytes: number, allowedBytes: number): string | undefined {
  const needed = neededBytes(memoryBytes);
  if (needed <= allowedBytes) return undefined;
  return (
    `--memory ${formatSize(memoryBytes)} needs up to ${formatSize(needed)} including process ` +
    `overhead, but the limit here is ${formatSize(wholeMib(allowedBytes))}: the node will be ` +
    'OOM-killed as it fills. Raise the limit, or use --memory ' +
    formatSize(memoryByDefault(allowedBytes))
  );
}

function neededBytes(memoryBytes: number): number {
  return Math.ceil((memoryBytes * OVERHEAD_FACTOR + PROCESS_BYTES) / MIB) * MIB;
}

function memoryByDefault(allowedBytes: number): number {
  return Math.min(NODE_SETTINGS.memoryBytes, memoryThatFits(allowedBytes));
}

/** The largest `--memory` that leaves as much again for client output buffers. */
export function memoryThatFits(allowedBytes: number): number {
  const fitting = wholeMib((allowedBytes - PROCESS_BYTES) / (OVERHEAD_FACTOR + 1));
  return Math.max(MEMORY_BYTES_MIN, Math.min(MEMORY_BYTES_MAX, fitting));
}

function wholeMib(bytes: number): number {
  return Math.floor(bytes / MIB) * MIB;
}

/** File descriptors reserved for uses other than clients; fewer if the limit is low. */
const FILES_RESERVED = 64;

/** The number of client connections that fit in the remaining file descriptors. */
export function connectionsFor(filesLeft: number): number {
  return Math.max(1, filesLeft - Math.min(FILES_RESERVED, Math.ceil(filesLeft / 3)));
}
