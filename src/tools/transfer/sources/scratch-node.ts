/** A private node inside this process: for replaying an AOF, and for measuring memory use. */
import type { LocalRuntime } from '../../../memory/local-node.ts';
import { ARGUMENT_BYTES_CEILING, REQUEST_BYTES_CEILING } from '../../../base/resp/index.ts';
import { Server } from '../servers/index.ts';

/** A node reserves address space for its whole limit, so the limit grows with the data. */
const FREE_BYTES = 1024 ** 3;
/** The maximum memory limit of a node. */
const MEMORY_BYTES_MAX = 15.5 * 1024 ** 3;
const GROW_MS = 10;
const DATABASES = 1024;
const TIMEOUT_MS = 600_000;

/** @param stack disposing it stops the node */
export async function startScratchNode(
  runtime: LocalRuntime,
  stack: DisposableStack,
): Promise<Server> {
  // Imported on demand: loading the node's code would slow the start of every import.
  const { startLocalNode } = await import('../../../memory/local-node.ts');
  const { node, network, address } = startLocalNode(runtime, {
    databases: DATABASES,
    settings: {
      memoryBytes: FREE_BYTES,
      policy: 'noeviction',
      valueBytesMax: ARGUMENT_BYTES_CEILING,
      inputBytesMax: REQUEST_BYTES_CEILING,
      argumentCountMax: 2 ** 31 - 1,
      scriptMsMax: 60_000,
      scriptHardMsMax: TIMEOUT_MS,
    },
  });
  const grow = (): void => {
    const { settings, engine } = node;
    if (settings.memoryBytes - engine.usedBytes < FREE_BYTES * 0.75) {
      settings.memoryBytes = Math.min(engine.usedBytes + FREE_BYTES, MEMORY_BYTES_MAX);
      node.settingsChanged();
    }
    timer = runtime.timers.after(GROW_MS, grow);
  };
  let timer = runtime.timers.after(GROW_MS, grow);
  stack.defer(() => {
    timer.cancel();
    node.stop(() => {});
  });
  const server = await Server.connect({
    role: 'source',
    runtime: { ...runtime, network },
    seeds: [address],
    timeoutMs: TIMEOUT_MS,
  });
  return stack.use(server);
}
