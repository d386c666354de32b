/** A cache node in the test's own process, on the real network and clock. */
import { CacheNode, type NodeOptions } from '../../src/node/index.ts';
import type { makeProxy } from '../../src/proxy/index.ts';
import type { Clock, Runtime } from '../../src/base/runtime/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';

export interface RunningNode extends AsyncDisposable {
  readonly port: number;
  readonly node: CacheNode;
}

const PROCESS_FACTS = { pid: 0, residentBytes: 50e6, userCpuUs: 0, systemCpuUs: 0, version: '0' };
/** At the default limits, the outcome of a long script would depend on the machine's speed. */
const LONGEST_TIMEOUTS = { scriptMsMax: 60_000, scriptHardMsMax: 600_000 };

/** Starts a standalone node. `clock` overrides methods of the real clock. */
export async function startCacheNode(
  settings: NodeOptions['settings'] = {},
  clock: Partial<Clock> = {},
): Promise<RunningNode> {
  const runtime = createRuntime({ log: { level: 'error' } });
  return runNode(
    { ...runtime, clock: { ...runtime.clock, ...clock } },
    { settings: { ...LONGEST_TIMEOUTS, ...settings } },
  );
}

/** Starts a node of any kind on a free port. */
export async function runNode(
  runtime: Runtime,
  options: Omit<NodeOptions, 'listen'>,
  proxy?: typeof makeProxy,
): Promise<RunningNode> {
  const listen = { host: '127.0.0.1', port: 0 };
  const node = new CacheNode(runtime, { listen, ...options }, () => PROCESS_FACTS, proxy);
  await new Promise<void>((resolve, reject) => {
    node.start((error) => (error === undefined ? resolve() : reject(error)));
  });
  return {
    port: node.address.port,
    node,
    [Symbol.asyncDispose]: async () => new Promise<void>((resolve) => node.stop(resolve)),
  };
}
