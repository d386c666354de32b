/** A node's start-up options. */
import type { User } from '../model/index.ts';
import type { CollectionLimits } from '../engine/index.ts';
import type { Address } from '../base/runtime/index.ts';
import type { ClusterOptions } from './cluster/cluster-options.ts';
import type { ClientPortOptions } from './connection/client-ports.ts';
import type { WarmRestartOptions } from './persistence/rules.ts';
import type { NodeSettings } from './settings.ts';

/** A seam for tests, which replace these rules with injected bugs. */
export interface NodeRules {
  /** Whether a transaction or script is admitted as a whole when memory is short. */
  checksMemoryOnce(): boolean;
  /** Whether an ACL change also applies to subscribed and blocked clients. */
  reviewsRights(): boolean;
  /** Whether a suspended request blocks the other clients of its namespace. */
  locksNamespace(command: { readonly fullName: string }): boolean;
  /** Whether the keys that a transaction or script has used are kept from eviction. */
  pinsKeys(): boolean;
  /** Whether the memory that a transaction or script is admitted with is reserved. */
  reservesMemory(): boolean;
  /** The free memory that a large removal from a collection of this size needs. */
  bytesToRemove(collectionBytes: number): number;
}

export const NODE_RULES: NodeRules = Object.freeze({
  checksMemoryOnce: () => true,
  reviewsRights: () => true,
  locksNamespace: () => true,
  pinsKeys: () => true,
  reservesMemory: () => true,
  bytesToRemove: () => 0,
});

/** Fixed for the life of the node. */
export interface NodeOptions extends ClientPortOptions {
  /** The ACL users of a standalone node, which may include `default`. Secrets are SHA-256 hashes. */
  users?: readonly User[];
  /** Whether a standalone node refuses remote clients while `default` needs no password. */
  isProtected?: boolean;
  /** New names of a standalone node's commands, all in lower case. An empty one disables it. */
  renamedCommands?: ReadonlyMap<string, string>;
  /** The absolute path of the `redis.conf` that it was started from. */
  configFile?: string;
  collectionLimits?: Partial<CollectionLimits>;
  /** Whether the process of a cluster node starts without a `WarmUp`. */
  skipsWarmUp?: boolean;
  /** 40 hex digits. Default: random. */
  nodeId?: string;
  name?: string;
  /** The cachectl version that `INFO` reports. */
  version?: string;
  /** The address that a standalone node advertises. Default: the one each client connected to. */
  announce?: Partial<Address>;
  settings?: Partial<NodeSettings>;
  /** How many databases `SELECT` can choose from. Default: 16. */
  databases?: number;
  /** The process's connection limit, which caps `clientsMax`. Default: none. */
  connectionsMax?: number;
  /** Which clients may send `DEBUG`: none, local ones or all. Default: `no`. */
  debugCommand?: 'no' | 'local' | 'yes';
  /** Shuts the process down gracefully. Without it, `SHUTDOWN` is rejected. */
  onShutdown?: (isSaveWanted: boolean) => void;
  /** Whether a shutdown saves the data, on this node or on the nodes behind this proxy. */
  savesAtShutdown?: boolean;
  /** The data file is in the root of the runtime's disk. Absent: nothing is saved. */
  warmRestart?: WarmRestartOptions;
  /** Absent for a standalone node, which owns all slots. */
  cluster?: ClusterOptions;
  rules?: Partial<NodeRules>;
}
