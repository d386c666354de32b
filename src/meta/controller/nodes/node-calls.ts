/** The RPC methods that nodes call, and helpers for their handlers. */
import type { z } from 'zod';
import { CachectlError, readKnown, type NodeId } from '../../../model/index.ts';
import type { RpcOutcome } from '../../../rpc/index.ts';

export type Answer = (outcome: RpcOutcome) => void;

export const NODE_METHODS = [
  ...['node.register', 'node.heartbeat', 'node.report', 'node.fenced', 'node.leave'],
  ...['node.heartbeat-changes', 'node.busy', 'node.rejoin', 'node.warm-restart', 'node.functions'],
  ...['node.service-levels', 'node.hot-keys', 'node.request-times', 'node.details'],
  ...['node.losses', 'node.interruptions', 'node.work', 'node.workloads'],
  ...['node.guardrails', 'node.curves', 'node.refusals', 'node.usage', 'node.shutdown'],
];

/** Parses a call's body. If it is invalid, answers with an error and returns undefined. */
export function parsed<Schema extends z.ZodType>(
  schema: Schema,
  body: unknown,
  answer: Answer,
): z.output<Schema> | undefined {
  const result = readKnown(schema, body);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const message = `${issue.path.join('.') || 'the body'}: ${issue.message}`;
  answer({ ok: false, error: new CachectlError('ERR_CACHECTL_VALUE', message) });
  return undefined;
}

export function unknownNode(id: NodeId): CachectlError {
  return new CachectlError('ERR_CACHECTL_NOT_FOUND', `node ${id} is not registered as alive`);
}
