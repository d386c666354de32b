/** Promise-based calls to the meta peers, typed by the admin API's table of operations. */
import type { RpcClient, RpcOutcome } from '../../rpc/index.ts';
import type { OperationInput, OperationName, OperationOutput } from '../../meta/admin/index.ts';
import { isRead } from '../../meta/admin/reads.ts';

/** An RPC client, or a meta peer in this process. */
type Peers = Pick<RpcClient, 'call'>;

/** @throws {CachectlError} */
export function callPeers(
  peers: Peers,
  method: string,
  body: unknown,
  timeoutMs: number,
  isIdempotent = false,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const done = (outcome: RpcOutcome) =>
      outcome.ok ? resolve(outcome.body) : reject(outcome.error);
    peers.call(method, body, timeoutMs, done, { isIdempotent });
  });
}

/** @throws {CachectlError} */
export async function ask<Name extends OperationName>(
  peers: Peers,
  name: Name,
  input: OperationInput<Name>,
  timeoutMs: number,
): Promise<OperationOutput<Name>> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- both ends use one operation table
  return (await callPeers(peers, name, input, timeoutMs, isRead(name))) as OperationOutput<Name>;
}
