/**
 * The hook that turns a node into a proxy. Clients connect as to any node, but their key commands
 * are forwarded to the cluster's nodes. A proxy serves no shard itself.
 */
import type { NodeId } from '../model/index.ts';
import type { Address, SystemError } from '../base/runtime/index.ts';
import type { Call } from './exec/call.ts';
import type { Command } from './exec/command.ts';
import type { Session } from './connection/session.ts';

export interface ProxyCounts {
  /** Requests queued for an unavailable shard. */
  readonly held: number;
  /** Reads served from memory or coalesced. This and the next two are cumulative. */
  readonly nearReads: number;
  /** Transactions that were sent to several shards. */
  readonly splitBatches: number;
  /** Requests that failed because their node was unavailable. */
  readonly nodeErrors: number;
  /** Clients in a blocking command on a node. */
  readonly blockedClients: number;
}

/** A primary that does not answer a proxy's probes. */
interface SilentNode {
  readonly node: NodeId;
  readonly forMs: number;
}

export interface SentinelHook {
  /** Whether the client may act as a Sentinel client without logging in. */
  readonly isOpenBeforeLogin: boolean;
  /** Answers such a client if the request is one of a Sentinel client, and returns whether it has. */
  answersBeforeLogin(call: Call, command: Command): boolean;
  /** Executes `SENTINEL`. */
  answer(call: Call): void;
  /** The primary that the reader port claims to follow. */
  masterOf(session: Session): Address;
  /** Describes this proxy to another. */
  report(call: Call): void;
}

export interface ProxyHook {
  readonly sentinel: SentinelHook;
  /** Its ports besides those of a node. */
  readonly ports: { open(done: (error?: SystemError, address?: Address) => void): void };
  readonly counts: ProxyCounts;
  /** `CLIENT TRACKING … REDIRECT` to clients of other proxies. */
  readonly redirects: {
    /** Whether another proxy has the client that this one has just named. */
    isFound(session: Session, id: number): boolean;
    /** Forwards an invalidation. Returns false if no other proxy has that client. */
    invalidate(session: Session, id: number, keys: readonly Uint8Array[] | undefined): boolean;
  };
  /** Whether the request may be processed now. If not, it waits for earlier replies. */
  isTurnOf(call: Call, command: Command): boolean;
  /** Whether to execute an authorized request locally. If not, the proxy handles the reply. */
  admits(call: Call, command: Command): boolean;
  /** Called before a reply goes to a client whose batch has forwarded a write. */
  answersWriter(session: Session): void;
  /** Called after the shard map changes. */
  mapChanged(): void;
  /** Whether key commands can be served. */
  readonly isReady: boolean;
  readonly isDraining: boolean;
  /** Shards whose requests fail. */
  readonly unservedShards: number;
  readonly silentNodes: readonly SilentNode[];
  /** Disconnects clients as they become idle. Calls back when all are gone, or on a timeout. */
  drain(done: () => void): void;
  /** After `close`: the replies that the shutdown could not deliver. */
  readonly undelivered: number;
  /** Called when a client disconnects. */
  forget(session: Session): void;
  close(): void;
}
