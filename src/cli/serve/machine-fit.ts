/** What a node asks for, beside what the machine or its container allows. */
import { formatSize } from '../../model/quantities.ts';
import { MEMORY_BYTES_MIN } from '../../engine/index.ts';
import { NODE_SETTINGS } from '../../node/index.ts';
import type { NodeSettingValues } from './node-settings.ts';

const MIB = 1024 ** 2;
/**
 * What a process takes that holds nothing, and what it takes for what it holds: see
 * docs/production.md.
 */
const PROCESS_BYTES = 100 * MIB;
const OVERHEAD_FACTOR = 1.15;
/** What clients leave unread, or have sent by half, where there is little memory, and where much. */
const CLIENT_BYTES = { min: 32 * MIB, max: 1024 * MIB };
/** What each connection takes, whatever its client does, about. */
const CONNECTION_BYTES = 5000;

/**
 * The settings with what was not given chosen so that the process fits into so much memory: that of
 * the node, and what its clients may make it keep beside.
 *
 * @param processes that share it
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
  const roomBytes = Math.max(CLIENT_BYTES.min, (allowedBytes - takenBytes) / 2);
  // One client can always be sent all that there is.
  const wantedBytes = Math.max(CLIENT_BYTES.min, Math.min(CLIENT_BYTES.max, memory));
  return {
    'max-unread': wholeMib(Math.min(wantedBytes, roomBytes)),
    'max-input': wholeMib(Math.min(NODE_SETTINGS.inputBytesMax, roomBytes)),
    ...values,
    memory,
  };
}

/** What is wrong with a node's memory, if anything is. */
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

/** There is as much room beside it for what its clients leave unread. */
function memoryByDefault(allowedBytes: number): number {
  const fitting = wholeMib((allowedBytes - PROCESS_BYTES) / (OVERHEAD_FACTOR + 1));
  return Math.max(MEMORY_BYTES_MIN, Math.min(NODE_SETTINGS.memoryBytes, fitting));
}

function wholeMib(bytes: number): number {
  return Math.floor(bytes / MIB) * MIB;
}

/** Files that a node opens beside the connections of clients: fewer where there are few at all. */
const FILES_RESERVED = 64;

/** How many connections of clients the process can have open, where so many files are left to it. */
export function connectionsFor(filesLeft: number): number {
  return Math.max(1, filesLeft - Math.min(FILES_RESERVED, Math.ceil(filesLeft / 3)));
}
