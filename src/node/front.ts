/**
 * What makes a node a proxy: clients come to it as to any node, and what they ask about keys is carried out
 * by the nodes of its cluster. It serves no shard itself.
 */
import type { Call } from './command/call.ts';
import type { Command } from './command/command.ts';
import type { Session } from './connection/session.ts';
import type { NodeParts } from './node-parts.ts';
import type { SilentNode } from './reports/data-path.ts';

export interface FrontCounts {
  /** Requests that wait for a shard. */
  readonly held: number;
  /** Since the start, like the others: reads that were not asked of a node by themselves. */
  readonly nearReads: number;
  /** Transactions that were sent to several shards. */
  readonly splitBatches: number;
  /** Requests that failed for want of a node. */
  readonly nodeErrors: number;
  /** Clients whose blocking command waits at a node. */
  readonly blockedClients: number;
}

export interface Front {
  readonly counts: FrontCounts;
  /** `CLIENT TRACKING … REDIRECT` to clients of other proxies. */
  readonly redirects: {
    /** Whether another proxy has the client that this one has just named. */
    isFound(session: Session, id: number): boolean;
    /** Passes an invalidation on; false: no other proxy has that client. */
    invalidate(session: Session, id: number, keys: readonly Uint8Array[] | undefined): boolean;
  };
  /** Whether a request may be looked at now; else it is held back until those before it are answered. */
  isTurnOf(call: Call, command: Command): boolean;
  /** Whether this node carries a request out itself, that its tenant may make; else it is answered. */
  admits(call: Call, command: Command): boolean;
  /** The cluster has a new map. */
  mapChanged(): void;
  /** Whether requests for keys can be carried out. */
  readonly isReady: boolean;
  readonly isDraining: boolean;
  /** Shards whose requests fail. */
  readonly unservedShards: number;
  readonly silentNodes: readonly SilentNode[];
  /** Lets clients go as they have nothing under way, and calls back once they have left, or after a while. */
  drain(done: () => void): void;
  /** A client is gone. */
  forget(session: Session): void;
  close(): void;
}

export type MakeFront = (node: NodeParts) => Front;
