/** A private node inside this process: for replaying an AOF, and for measuring memory use. */
import { startLocalNode, type LocalRuntime } from '../../memory/local-node.ts';
import { ARGUMENT_BYTES_CEILING, REQUEST_BYTES_CEILING } from '../../resp/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { Server } from '../servers/index.ts';

/** The most that a node can have. It is allocated on demand. */
const MEMORY_BYTES = 15_872 * 1024 * 1024;
const DATABASES = 1024;
const TIMEOUT_MS = 600_000;

export function startScratchNode(
  runtime: LocalRuntime,
  clock: Clock = runtime.clock,
): Promise<Server> {
  const { network, address } = startLocalNode(
    { ...runtime, clock },
    {
      databases: DATABASES,
      settings: {
        memoryBytes: MEMORY_BYTES,
        policy: 'noeviction',
        valueBytesMax: ARGUMENT_BYTES_CEILING,
        inputBytesMax: REQUEST_BYTES_CEILING,
        argumentCountMax: 2 ** 31 - 1,
        scriptMsMax: 60_000,
        scriptHardMsMax: TIMEOUT_MS,
      },
    },
  );
  return Server.connect({
    role: 'source',
    runtime: { ...runtime, network: network.forClients },
    seeds: [address],
    timeoutMs: TIMEOUT_MS,
  });
}
