/** How a node is set up. */
import type { Address, SystemError } from '../runtime/index.ts';
import type { ClusterOptions } from './cluster/cluster-options.ts';
import type { WarmRestartOptions } from './persistence/rules.ts';
import type { NodeSettings } from './settings.ts';

/** Replaced by tests, which put mistakes in their place. */
export interface NodeRules {
  /** Whether a transaction or script is admitted as a whole when memory is short. */
  checksMemoryOnce(): boolean;
  /** Whether a change of rights also reaches subscribed and blocked clients. */
  reviewsRights(): boolean;
}

export const NODE_RULES: NodeRules = Object.freeze({
  checksMemoryOnce: () => true,
  reviewsRights: () => true,
});

/** What is given once, when the node starts. */
export interface NodeOptions {
  listen: Address;
  /** Whether clients come there by TLS alone. */
  isTlsOnly?: boolean;
  /** Where they come by TLS, beside `listen`. */
  tlsListen?: Address;
  /** Whether other proxies listen on the same ports; the kernel then picks one for each client. */
  sharesPorts?: boolean;
  /** 40 hex digits; drawn at random where it is not given. */
  nodeId?: string;
  name?: string;
  /** The version of cachectl, as `INFO` tells it. */
  version?: string;
  /** What clients are told of where a node is that stands alone; absent: where each has reached it. */
  announce?: Partial<Address>;
  settings?: Partial<NodeSettings>;
  /** How many databases `SELECT` can choose from. Default: 16. */
  databases?: number;
  /** What the process can keep open at a time: `clientsMax` is never above it. Default: no bound. */
  connectionsMax?: number;
  /** Whether clients may send `DEBUG`: those of this machine, or all. Default: `no`. */
  debugCommand?: 'no' | 'local' | 'yes';
  /** Ends the process in order; absent: `SHUTDOWN` is refused. */
  onShutdown?: (isSaveWanted: boolean) => void;
  /** Whether that saves the data: by this node, or by the nodes behind this proxy. */
  savesAtShutdown?: boolean;
  /** The data file is in the root of the runtime's disk. Absent: nothing is saved. */
  warmRestart?: WarmRestartOptions;
  /** Absent: the node stands alone, and owns all slots. */
  cluster?: ClusterOptions;
  rules?: Partial<NodeRules>;
}

/** Told once, with the error where the node cannot listen, and the address that it is about. */
export type Started = (error: SystemError | undefined, address: Address) => void;
