/**
 * The specification of a command: everything that other components need to know about it. Arity
 * checks, routing, ACL, guardrails, the proxy, `COMMAND` and the reference page all derive from it.
 * Only the name is repeated, in `model/rule-names.ts`, where meta peers validate ACL rules.
 *
 * A typical command on keys needs only the required fields, `keys`, `isStateless` and `run`.
 */
import type { Call } from './call.ts';
import type { Sizes } from './growth.ts';
import type { KeySize } from './key-sizes.ts';
import type { CommandGroup } from '../request/groups.ts';
import type { DeclaredHandling } from './proxy-handling.ts';
import type { Arguments } from '../request/request.ts';
import type { KeyPositions, KeySpec } from '../request/request-keys.ts';
import type { Scans } from './scan-size.ts';
import type { Rest, Work } from './work.ts';

/** Redis' names; `COMMAND INFO` shows them. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'stale'
  | 'asking'
  | 'fast'
  | 'no_auth'
  | 'allow_busy'
  | 'no_async_loading'
  | 'no_multi'
  | 'skip_slowlog'
  | 'skip_monitor'
  | 'no_mandatory_keys'
  | 'movablekeys';

/** @template Node the node components that `run` uses; omit it to only inspect commands */
export type CommandSpec<Node = never> = CommandFields<Node> & Proxied;

/** Only a stateless command with keys may omit `proxy`: it goes to the primary of its keys. */
export type Proxied =
  | { readonly proxy: DeclaredHandling }
  | { readonly isStateless: true; readonly keys: readonly KeyPositions[] };

export interface CommandFields<Node> extends KeySpec {
  /** Lower case. For a subcommand, without its container's name. */
  readonly name: string;
  /** The number of arguments, including the name; negative: at least that many. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly group: CommandGroup;
  /** Redis' ACL categories, replacing the one that follows from the group. */
  readonly categories?: readonly string[];
  /** Redis' hints for proxies and cluster clients. */
  readonly tips?: readonly string[];
  /** One sentence, for `COMMAND DOCS` and the reference page. */
  readonly summary: string;
  /** The Redis version that added the command, for `COMMAND DOCS`. Absent for our own commands. */
  readonly since?: string;
  readonly complexity: string;
  /** The arguments after the name, in Redis' notation, for help and the reference page. */
  readonly syntax: string;
  /** Absent in a pure container, whose `subcommands` do the work. It may return the rest: see `work.ts`. */
  readonly run?: (call: Call, node: Node) => Rest;
  /** Set by `container`. */
  readonly subcommands?: ReadonlyArray<CommandSpec<Node>>;
  /** How a proxy handles it. `proxy-handling.ts` lists the choices; see also `Proxied`. */
  readonly proxy?: DeclaredHandling;
  /**
   * Whether the request is a valid, unconditional write. A proxy may split a transaction of such
   * writes across shards. Default: false.
   */
  readonly isBatchable?: (request: Arguments) => boolean;
  /** The timeout of a blocking command, which a proxy counts down. No index: it does not block. */
  readonly timeout?: {
    readonly unit: 'seconds' | 'milliseconds';
    readonly indexIn: (request: Arguments) => number | undefined;
  };
  /** Whether it can write to another database, whose near cache a proxy must then invalidate. */
  readonly writesOtherDatabase?: boolean;
  /** Whether a proxy sends it to implement other commands, exempt from the user's ACL rules. */
  readonly isSentByProxy?: boolean;
  /** Whether every ACL user may run it: connection setup and health checks. */
  readonly isAlwaysAllowed?: boolean;
  /**
   * Whether an ACL user needs access to all keys, because it reveals keys that are not among its
   * arguments, or affects other clients. False if it filters out the keys that the user may not
   * see. Default: whether it reads or writes data without naming keys.
   */
  readonly needsAllKeys?: boolean | ((request: Arguments) => boolean);
  /** Its channel arguments, for ACL: it publishes to the first, or subscribes to all of them. */
  readonly channels?: 'publishes' | 'subscribes' | 'patterns';
  /**
   * The keyspace notification for a key that it changes. Default: `set`. Commands on collections
   * pass their event to `Call.changedBy` instead.
   */
  readonly event?: string | ((call: Call, hasExpiry: boolean) => string);
  /** Whether the request sets a TTL as well as a value, which adds an `expire` notification. */
  readonly setsExpiry?: (call: Call) => boolean;
  /** Estimates the bytes that it stores beyond its arguments; see `growth.ts`. Default: 0. */
  readonly extraBytesOf?: (call: Call, sizes: Sizes) => number;
  /**
   * A closer estimate from what is known of its key, for a transaction that is short of memory.
   *
   * @param pause yields, and puts the request back into `call`
   */
  readonly measuresExtra?: (call: Call, size: KeySize, pause: () => Work) => Work<number>;
  /** Whether it stores only those bytes and reserves them itself, so that only a transaction counts them. */
  readonly reservesExtra?: boolean;
  /**
   * For a command that moves a consumer group, in place of `extraBytesOf` once a transaction's keys are
   * followed. The result is called for each key, and returns the bytes that the command adds to it.
   *
   * @param inBatches whether a read delivers only a batch of a longer backlog
   */
  readonly movesGroup?: (call: Call, inBatches: boolean) => (at: number, size: KeySize) => number;
  /** Whether it stores a collection made from other keys, and supports `Call.measured`. */
  readonly storesResult?: boolean;
  /**
   * Set if that is a range of one key: the most elements that it has, whatever the data. Infinity: it may be
   * about all of them. Undefined: it is selected by their values.
   */
  readonly rangeLengthOf?: (call: Call) => number | undefined;
  /** Whether it counts towards quotas. Default: whether it reads, writes or publishes. */
  readonly isOperation?: boolean;
  /**
   * Whether it concerns only its own connection, and so works while the node is starting. Default:
   * whether it needs no login, or is a plain `connection` or `transactions` command.
   */
  readonly isOfConnection?: boolean;
  /** The argument with the slot whose keys it reads, if its flags say neither read nor write. */
  readonly slotIndex?: number;
  /** Whether it runs during `CLIENT PAUSE ALL`. */
  readonly ignoresPause?: boolean;
  /** Whether it runs immediately after `MULTI` instead of being queued. */
  readonly isAtOnce?: boolean;
  /** The error for using it in a transaction; absent: it is allowed. */
  readonly notInTransaction?: string;
  /** Whether a RESP2 client may send it while subscribed. */
  readonly isForSubscribers?: boolean;
  /**
   * Whether it leaves no state on its connection: no subscription, watched key or blocked client.
   * Only such commands may be forwarded over a shared connection, so each must opt in.
   */
  readonly isStateless?: boolean;
  /** What the guardrail `max-scan` counts. Absent: nothing. */
  readonly scans?: Scans<Call>;
  /** For the guardrail `max-value-size`, where the values are encoded in one argument. */
  readonly longestValueOf?: (call: Call) => number;
  /** Whether it applies the size guardrails itself, because it has work to do when they refuse. */
  readonly checksSizes?: boolean;
  /** Whether its keys are remembered for `CLIENT TRACKING`. Default: if it is read-only. */
  readonly isTracked?: boolean;
  /** Whether each tenant may run this admin command, since it concerns only that tenant. */
  readonly isPerTenant?: boolean;
  /** Whether a one-shard tenant may run this admin command, which then shows only what is its own. */
  readonly isForOneShardTenants?: boolean;
  /** Whether it may be slow enough to time every call; see `Node` on the slow log. */
  readonly mayBeSlow?: boolean;
}
