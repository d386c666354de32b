/** Two processes: `client` for the SDK, and a standalone node or another program at `node:7400`. */
import type { Runtime } from '../../../src/base/runtime/index.ts';
import type { Program, SimProcess } from '../../../src/sim/kernel/process.ts';
import { nodeAddress } from '../../../src/sim/worlds/cluster/parts.ts';
import { SimWorld, type WorldOptions } from './world.ts';

export class SdkWorld extends SimWorld {
  readonly node: SimProcess;
  readonly client: SimProcess;
  /** The client's runtime. */
  readonly runtime: Runtime;

  constructor({ program, ...options }: WorldOptions & { readonly program?: Program } = {}) {
    super({ wallUs: 0, decideDisk: () => ({ delayUs: 1 }), ...options });
    const node = { listen: nodeAddress('node'), settings: { memoryBytes: 2 * 1024 ** 2 } };
    this.node = this.add(
      'node',
      program ?? ((runtime) => void this.runNode('node', runtime, node)),
    );
    this.runtime = this.spawn('client', (runtime) => runtime);
    this.client = this.process('client');
    this.run(5);
  }
}
