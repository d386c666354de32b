/** A standalone node in this process, which clients reach through a loopback network. */
import { CacheNode, type NodeOptions } from '../node/index.ts';
import type { Address, Runtime } from '../base/runtime/index.ts';
import { Loopback } from './loopback.ts';

const ADDRESS = { host: 'memory', port: 7400 };

/** Its timers should not keep the process alive. */
export type LocalRuntime = Omit<Runtime, 'network' | 'log'>;

export function startLocalNode(
  runtime: LocalRuntime,
  options: Omit<NodeOptions, 'listen'>,
): { readonly node: CacheNode; readonly network: Loopback; readonly address: Address } {
  const network = new Loopback(runtime.timers);
  const facts = { pid: 0, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '' };
  const own = { ...runtime, network: network.forServer, log: { write() {} } };
  const node = new CacheNode(own, { ...options, listen: ADDRESS }, () => facts);
  node.start(() => {});
  return { node, network, address: ADDRESS };
}
