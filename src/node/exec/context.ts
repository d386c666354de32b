/**
 * Everything of the node that differs between a suspended request and other work. The engine, the
 * cluster and replication read it through `node.context`, so a slice swaps that one reference. The
 * request's view is fixed as of its start, so that no change of time or lease cuts it in half.
 */
import type { EngineContext, MemoryClaim } from '../../engine/index.ts';
import type { AtomicEffects } from '../replication/atomic-effects.ts';
import type { BlockContext } from '../replication/replication-options.ts';
import type { AtomicExecution } from './atomic-execution.ts';

export class Context implements EngineContext, BlockContext {
  /** With the request's call, budgets and messages. */
  readonly atomic: AtomicExecution;
  readonly claim: MemoryClaim;
  /** The Unix time of the current batch. */
  nowMs: number;
  /** Whether the node may act as a primary in the current batch. */
  isOpen: boolean;
  block: AtomicEffects | undefined;
  spareBlock: AtomicEffects | undefined;

  constructor(atomic: AtomicExecution, nowMs = 0, isOpen = false) {
    this.atomic = atomic;
    this.claim = atomic.memory.claim;
    this.nowMs = nowMs;
    this.isOpen = isOpen;
  }
}
