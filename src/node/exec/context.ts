/**
 * Everything that differs between a suspended request and the rest of the node. The request's view is
 * fixed as of its start, so that no change of time, lease, permissions or guardrails cuts it in half.
 */
import type { Engine } from '../../engine/index.ts';
import type { KnownUser } from '../access/index.ts';
import type { NamespaceRules } from '../tenants/guardrails/namespace-rules.ts';
import type { Session } from '../connection/session.ts';
import type { AtomicEffects } from '../replication/atomic-effects.ts';
import type { StreamWriter } from '../replication/stream-writer.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import type { AtomicExecution } from './atomic-execution.ts';

export interface Context {
  /** With the request's call, budgets, memory claim and messages. */
  readonly atomic: AtomicExecution;
  /** Its changes that are still to be replicated. */
  readonly block: AtomicEffects | undefined;
  readonly nowMs: number;
  readonly isOpen: boolean;
  readonly namespace: NamespaceState | undefined;
  readonly user: KnownUser | undefined;
  readonly rules: NamespaceRules | undefined;
}

export interface ContextHost {
  readonly engine: Engine;
  atomic: AtomicExecution;
  nowMs: number;
  readonly cluster:
    | {
        isOpen: boolean;
        readonly replication: { readonly writer: Pick<StreamWriter, 'exchangeBlock'> };
      }
    | undefined;
}

export function currentContext(
  { nowMs, cluster }: ContextHost,
  { namespace, user }: Session,
  atomic: AtomicExecution,
  block?: AtomicEffects,
): Context {
  const isOpen = cluster?.isOpen === true;
  return { atomic, block, nowMs, isOpen, namespace, user, rules: namespace?.rules };
}

/** Returns the context that it replaces. */
export function enterContext(node: ContextHost, session: Session, next: Context): Context {
  const { engine, cluster } = node;
  const block = cluster?.replication.writer.exchangeBlock(next.block);
  const previous = currentContext(node, session, node.atomic, block);
  node.atomic = next.atomic;
  engine.allocator.claim = next.atomic.memory.claim;
  node.nowMs = engine.nowMs = next.nowMs;
  if (cluster !== undefined) cluster.isOpen = next.isOpen;
  session.setNamespace(next.namespace);
  session.setUser(next.user);
  if (next.namespace !== undefined) next.namespace.rules = next.rules;
  return previous;
}
