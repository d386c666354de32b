/** A standalone node in this process, which clients reach through an in-process network. */
import { CacheNode, type NodeOptions } from '../node/index.ts';
import type { Address, Runtime } from '../base/runtime/index.ts';
import { MemoryNetwork } from '../base/runtime/memory-network.ts';

const ADDRESS = { host: 'memory', port: 7400 };

/** Its timers should not keep the process alive. */
export type LocalRuntime = Omit<Runtime, 'network' | 'log'>;

export function startLocalNode(
  runtime: LocalRuntime,
  options: Omit<NodeOptions, 'listen'>,
): { readonly node: CacheNode; readonly network: MemoryNetwork; readonly address: Address } {
  const network = new MemoryNetwork(runtime.timers);
  const facts = { pid: 0, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '' };
  const own = { ...runtime, network, log: { write() {} } };
  const node = new CacheNode(own, { ...options, listen: ADDRESS }, () => facts);
  node.start(() => {});
  return { node, network, address: ADDRESS };
}
