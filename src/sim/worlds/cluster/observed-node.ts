/** The part of a cache node that the checkers inspect. */
import type { Engine } from '../../../engine/index.ts';
import type { Cluster } from '../../../node/index.ts';

export interface ObservedNode {
  readonly engine: Engine;
  /** Undefined for a standalone node. */
  readonly cluster: Cluster | undefined;
  readonly stats: { readonly evicted: number };
  /** Makes the node read its clock. */
  beginBatch(): void;
}
