/** The calls that a standalone multi-process node makes to its own meta peer for warm restarts. */
import { CachectlError, DEFAULT_TENANT, type Tenant } from '../../model/index.ts';
import type { OperationInput, OperationName, OperationOutput } from '../../meta/admin/index.ts';
import type { Address, Log } from '../../base/runtime/index.ts';
import { AdminClient } from '../admin/admin-client.ts';
import type { ClusterTarget } from '../admin/cluster-target.ts';
import { pause } from '../output/pause.ts';
import { ownMetaAddress } from './standalone-plans.ts';
import type { GroupHooks } from './process-group.ts';

const START_TIMEOUT_MS = 30_000;
const STOP_TIMEOUT_MS = 3000;
const RETRY_MS = 50;

interface OwnClusterOptions {
  readonly listen: Address;
  readonly processes: number;
  readonly token: string;
  readonly policy: Tenant['policy'];
  readonly log: Log;
}

export class OwnCluster implements GroupHooks {
  readonly #target: ClusterTarget;
  readonly #options: OwnClusterOptions;
  #isStopping = false;

  constructor(options: OwnClusterOptions) {
    const { listen, processes, token } = options;
    this.#target = { addresses: [ownMetaAddress(listen, processes)], token };
    this.#options = options;
  }

  /** Sets the policy, because the metadata has that of the last run. */
  async afterFirstStage(): Promise<void> {
    const { policy } = this.#options;
    for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
      try {
        await this.#ask('tenant.update', { name: DEFAULT_TENANT, policy }, START_TIMEOUT_MS);
        return;
      } catch (error) {
        const isEarly = error instanceof CachectlError && error.code === 'ERR_CACHECTL_NOT_FOUND';
        if (!isEarly || waitedMs >= START_TIMEOUT_MS) throw error;
        await pause(RETRY_MS);
      }
    }
  }

  /** Resolves once all processes have loaded their data, or the node stops. */
  async untilServing(): Promise<void> {
    while (!this.#isStopping) {
      const status = await this.#ask('cluster.status', {}, STOP_TIMEOUT_MS).catch(() => undefined);
      if (status !== undefined && status.shards.total > 0 && status.shards.down === 0) return;
      await pause(RETRY_MS);
    }
  }

  /** Stops the cluster, so that no process hands its shards to another. */
  async beforeStop(): Promise<void> {
    this.#isStopping = true;
    try {
      await this.#ask('cluster.stop', { keepsRunning: true, force: true }, STOP_TIMEOUT_MS);
    } catch (error) {
      this.#options.log.write('warn', `the processes stop one by one: ${String(error)}`);
    }
  }

  async #ask<Name extends OperationName>(
    name: Name,
    input: OperationInput<Name>,
    timeoutMs: number,
  ): Promise<OperationOutput<Name>> {
    const client = new AdminClient(this.#target, timeoutMs);
    return client.ask(name, input).finally(() => client.close());
  }
}
