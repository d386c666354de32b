/** Reports the outcome of a save or load to the meta leader, which records an event. */
import { hasFeature, type WarmRestartCall } from '../../model/index.ts';
import { RpcClient } from '../../rpc/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Cluster } from '../cluster/index.ts';

/** Long enough for an election. */
const TIMEOUT_MS = 3000;
const CONNECT_TIMEOUT_MS = 500;
const MESSAGE_LENGTH_MAX = 1000;

/** Uses its own connection, since a saving node has left the cluster. Always calls `done`. */
export function reportToLeader(
  runtime: Runtime,
  { self: id, bootId = '', featureVersion, options: { meta: addresses, token } }: Cluster,
  { outcome, words: message }: Pick<WarmRestartCall, 'outcome' | 'words'>,
  done: () => void = () => {},
): void {
  if (!hasFeature(featureVersion, 'warmRestart')) {
    done();
    return;
  }
  const client = new RpcClient(runtime, { addresses, token, connectTimeoutMs: CONNECT_TIMEOUT_MS });
  const call: WarmRestartCall = {
    id,
    bootId,
    outcome,
    words: message.slice(0, MESSAGE_LENGTH_MAX),
  };
  const answered = (): void => {
    client.close();
    done();
  };
  client.call('node.warm-restart', call, TIMEOUT_MS, answered, { isIdempotent: true });
}
