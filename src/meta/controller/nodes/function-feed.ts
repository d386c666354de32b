/** Tracks the function libraries sent to one node. Sends nothing if no tenant has any. */
import { digestOfFunctionRecords, type FunctionsRecord } from '../../../model/index.ts';
import type { RpcSession } from '../../../base/rpc/index.ts';
import type { ClusterState } from '../../fleet/index.ts';

export class FunctionFeed {
  #changes = -1;
  /** By tenant number; undefined before the first feed in this session. */
  #sent: ReadonlyMap<number, FunctionsRecord> | undefined;

  /** @param nodeDigest from the node's last heartbeat */
  feed(session: RpcSession, { changes, functions }: ClusterState, nodeDigest = ''): void {
    if (this.#changes === changes.functions) return;
    this.#changes = changes.functions;
    const sent = this.#sent;
    this.#sent = new Map(functions);
    const digest = digestOfFunctionRecords(functions.values());
    if (sent === undefined && nodeDigest === digest) return;
    const records = [...functions.values()].filter(
      (record) => sent?.get(record.number)?.digest !== record.digest,
    );
    const removed = [...(sent?.keys() ?? [])].filter((number) => !functions.has(number));
    if (sent !== undefined && records.length + removed.length === 0) return;
    session.push('functions', { isWhole: sent === undefined, records, removed, digest });
  }
}
