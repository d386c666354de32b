/** Admin requests to a live cluster. They are retried, because faults may delay any of them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RpcClient } from '../../rpc/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { network } from '../../base/runtime/node/network.ts';
import { random } from '../../base/runtime/node/random.ts';
import type { OperationInput, OperationName } from '../../meta/admin/index.ts';
import { CachectlError } from '../../model/errors.ts';
import { ask, callPeers } from '../admin/ask.ts';

const CONNECT_TIMEOUT_MS = 500;
/** Long, because a write that is repeated after a timeout may be applied twice. */
const CALL_TIMEOUT_MS = 10_000;
const RETRY_MS = 100;

/** Repeats `attempt` until it resolves. After `limitMs`, rejects with its last error. */
export async function retrying<Value>(
  limitMs: number,
  signal: AbortSignal,
  attempt: () => Promise<Value>,
): Promise<Value> {
  const deadlineUs = clock.monotonicUs() + limitMs * 1000;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (clock.monotonicUs() >= deadlineUs) throw error;
    }
    await sleep(RETRY_MS, undefined, { signal });
  }
}

export class LiveAdmin {
  readonly #client: RpcClient;

  constructor(addresses: readonly Address[]) {
    const options = { addresses, connectTimeoutMs: CONNECT_TIMEOUT_MS };
    this.#client = new RpcClient({ clock, timers, network, random }, options);
  }

  /** For the operations of timeline steps, which the meta peers validate. */
  call(method: string, body: unknown): Promise<unknown> {
    return callPeers(this.#client, method, body, CALL_TIMEOUT_MS);
  }

  ask<Name extends OperationName>(name: Name, input: OperationInput<Name>) {
    return ask(this.#client, name, input, CALL_TIMEOUT_MS);
  }

  async leader(): Promise<string> {
    const { peers } = await this.ask('meta.peers', {});
    const leader = peers.find(({ role }) => role === 'leader');
    if (leader === undefined)
      throw new CachectlError('ERR_CACHECTL_FAILED', 'there is no meta leader');
    return leader.name;
  }

  async primaryOf(slot: number): Promise<string> {
    const { shards } = await this.ask('shard.list', {});
    const shard = shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
    const primary = shard?.copies.find(({ role }) => role === 'primary');
    if (primary === undefined)
      throw new CachectlError('ERR_CACHECTL_FAILED', `slot ${slot} has no primary`);
    return primary.name;
  }

  close(): void {
    this.#client.close();
  }
}
