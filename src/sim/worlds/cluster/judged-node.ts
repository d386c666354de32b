/** What the judges look at in a cache node. */
import type { Engine } from '../../../engine/index.ts';
import type { Cluster } from '../../../node/index.ts';

export interface JudgedNode {
  readonly engine: Engine;
  /** Undefined: the node stands alone. */
  readonly cluster: Cluster | undefined;
  readonly stats: { readonly evicted: number };
  /** Has it look at its clock. */
  beginBatch(): void;
}
