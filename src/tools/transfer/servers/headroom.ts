/**
 * How much a transfer can make a server allocate before the server evicts keys.
 *
 * Redis counts more than its data against `maxmemory`: the buffers of each connection, and since 7.0 a
 * latency histogram for each command, which it allocates at the first call.
 */
import { sumOf, type Info } from './info.ts';

export type Role = 'source' | 'target';

export const HISTOGRAM_BYTES = 25_000;
/** The query buffer and reply buffer of one connection. */
export const CONNECTION_BYTES = 42 * 1024;

const READING = ['ping', 'scan', 'memory|usage', 'dump', 'pexpiretime'];
const COMMANDS: Record<Role, readonly string[]> = {
  source: [...READING, 'exists', 'function|list', 'hello', 'client|tracking'],
  target: [...READING, 'pttl', 'set', 'restore', 'del'],
};

/** Infinity without a limit. cachectl keeps buffers outside the memory of its keys, and a replica ignores its limit. */
export function freeBytesOf(info: Info): number {
  const field = (name: string): number => sumOf([info], name);
  const isExempt = info.get('server_name') === 'cachectl' || info.get('role') === 'slave';
  if (field('maxmemory') === 0 || isExempt) return Infinity;
  return field('maxmemory') - field('used_memory') + field('mem_not_counted_for_evict');
}

/** The free memory that is left once a transfer has used all its commands. Infinity if the node never evicts. */
export function headroomOf(info: Info, role: Role): number {
  if (info.get('maxmemory_policy') === 'noeviction') return Infinity;
  const hasHistograms = Number.parseInt(info.get('redis_version') ?? '', 10) >= 7;
  const unused = COMMANDS[role].filter((command) => sumOf([info], `cmdstat_${command}`) === 0);
  return freeBytesOf(info) - (hasHistograms ? unused.length * HISTOGRAM_BYTES : 0);
}
