/** Whole nodes and proxies, as simulated processes next to the meta peers of an `AdminWorld`. */
import { CacheNode } from '../node/index.ts';
import type { Runtime } from '../base/runtime/index.ts';
import { makeProxy } from './index.ts';

export const PORT = 7400;
const FACTS = { pid: 1, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '0' };

export function startMember(
  runtime: Runtime,
  name: string,
  role: 'node' | 'proxy' | 'standalone',
): void {
  const cluster = {
    ...{ name, zone: name, machine: name, announceHost: name, weight: 1, version: '0' },
    meta: ['m1', 'm2', 'm3'].map((host) => ({ host, port: 7500 })),
    ...{ replicationPort: 17_400, replicaLagMsMax: 1000, backlogBytesMax: 1024 ** 2 },
    settingsOf: () => ({ settings: {}, problems: [] }),
  };
  const options = {
    listen: { host: name, port: PORT },
    settings: { memoryBytes: 16 * 1024 ** 2 },
    ...(role !== 'standalone' && { cluster }),
  };
  const front = role === 'proxy' ? makeProxy : undefined;
  new CacheNode(runtime, options, () => FACTS, front).start(() => {});
}
