/** The resource limits of the machine or container. */
import { readdirSync, readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';

/** The cgroup mount point and limit file, by cgroup version. */
const MEMORY_LIMITS = {
  v1: { mount: '/sys/fs/cgroup/memory', file: 'memory.limit_in_bytes' },
  v2: { mount: '/sys/fs/cgroup', file: 'memory.max' },
} as const;

/**
 * Bytes that this process may use before it is killed: the smallest limit of its cgroup and that
 * group's visible ancestors, or the machine's memory.
 *
 * @param root the file system root
 */
export function memoryAllowed(root = '/'): number {
  const limits = [totalmem()];
  for (const line of textOf(`${root}/proc/self/cgroup`).split('\n')) {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || path === undefined) continue;
    const isV2 = controllers === '';
    if (!isV2 && !controllers.split(',').includes('memory')) continue;
    const { mount, file } = MEMORY_LIMITS[isV2 ? 'v2' : 'v1'];
    // In a container the path may be the host's, of which only the root is visible here.
    for (let group = posix.resolve('/', path); ; group = posix.dirname(group)) {
      const limit = Number.parseInt(textOf(posix.join(root, mount, group, file)), 10);
      if (limit > 0) limits.push(limit);
      if (group === '/') break;
    }
  }
  return Math.min(...limits);
}

/**
 * How many more file descriptors this process can open; undefined if the system does not say. Node
 * raises the soft limit to the hard limit before any of our code runs.
 */
export function filesLeft(): number | undefined {
  const limit = /^Max open files +(\d+)/m.exec(textOf('/proc/self/limits'))?.[1];
  return limit === undefined ? undefined : Number(limit) - readdirSync('/proc/self/fd').length;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
