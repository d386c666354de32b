/**
 * The specification of a command. The table of specs is the single source of arity, flags, key
 * positions, documentation and the replies of `COMMAND`.
 */
import { LatencyHistogram } from '../observability/latency-histogram.ts';
import type { Call } from './call.ts';
import { COMMAND_GROUPS, type CommandGroup } from './groups.ts';
import type { Arguments } from './request.ts';
import { RequestKeys, type KeyAccess, type KeySpec } from './request-keys.ts';
import { scanSize, type Scans } from './scan-size.ts';

export type { KeyPositions } from './request-keys.ts';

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
export interface CommandSpec<Node = never> extends KeySpec {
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
  /** Absent in a pure container, whose `subcommands` do the work. */
  readonly run?: (call: Call, node: Node) => void;
  readonly subcommands?: ReadonlyArray<CommandSpec<Node>>;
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
  /** Whether it may be slow enough to time every call; see `Node` on the slow log. */
  readonly maySlow?: boolean;
}

/** The flags in `KeyPositions.access` that modify a key. */
const CHANGES = /insert|update|delete/;
const ONLY_REMOVES = /^R[MW] (access )?delete$/;

/** A command as the server holds it: its specification and its counters. */
export class Command {
  readonly spec: CommandSpec;
  /** `container|subcommand` for a subcommand. */
  readonly fullName: string;
  readonly run: ((call: Call) => void) | undefined;
  readonly subcommands: ReadonlyMap<string, Command>;
  readonly arity: number;
  readonly isWrite: boolean;
  /** Whether it only reads, so that its reply can be replaced by an error. */
  readonly isRead: boolean;
  readonly isTracked: boolean;
  /** Whether its effects are visible beyond this node: it writes or publishes. */
  readonly writesOrPublishes: boolean;
  /** Whether it leaves its keys unchanged, even if only a primary may execute it. */
  readonly isLookup: boolean;
  /** Whether it changes keys by itself, unlike a script. */
  readonly changesKeys: boolean;
  /** Whether it is refused when memory is full. */
  readonly deniesOom: boolean;
  /** Whether it can add to the memory in use: false for reads and pure removals. */
  readonly mayGrow: boolean;
  readonly needsAuth: boolean;
  /** Whether it administers the node, which only the tenant `default` may do. */
  readonly isAdmin: boolean;
  readonly maySlow: boolean;
  /** Whether it can have keys or shard channels; `keysOf` finds them. */
  readonly hasKeys: boolean;
  /** Whether each request has exactly one key. */
  readonly hasOneKey: boolean;
  /** Whether it runs a script, whose commands are admitted one by one. */
  readonly isScript: boolean;
  /** Whether it operates on a whole namespace. */
  readonly isOnAllKeys: boolean;
  /** Whether its key arguments are shard channels. */
  readonly isOfChannels: boolean;
  /** Whether it counts as an operation of its tenant. Connection setup does not. */
  readonly isOperation: boolean;
  /** The index of its group in `COMMAND_GROUPS`. */
  readonly family: number;
  /** Whether it concerns only its own connection, and so works while the node is starting. */
  readonly isOfConnection: boolean;
  readonly isAtOnce: boolean;
  readonly isNotForScripts: boolean;
  readonly notInTransaction: string | undefined;
  readonly isStateless: boolean;
  /** Whether it has a handler and no subcommands. */
  readonly isPlain: boolean;
  calls = 0;
  rejected = 0;
  failed = 0;
  /** The latencies of timed calls, and their sum. */
  readonly timings = new LatencyHistogram();
  timedUs = 0;
  readonly #keys: RequestKeys;

  /** See `commandOf`. */
  constructor(
    spec: CommandSpec,
    run: ((call: Call) => void) | undefined,
    subcommands: readonly Command[],
    container?: string,
  ) {
    this.spec = spec;
    this.fullName = container === undefined ? spec.name : `${container}|${spec.name}`;
    this.run = run;
    this.arity = spec.arity;
    // Whether a script writes is only known after it has run.
    this.isWrite = spec.flags.includes('write') || spec.counted?.access.startsWith('RW') === true;
    this.isRead = spec.flags.includes('readonly') && spec.counted === undefined;
    this.isTracked = spec.isTracked ?? this.isRead;
    this.isLookup = spec.keys?.every(({ access }) => !CHANGES.test(access)) ?? false;
    this.changesKeys = spec.flags.includes('write');
    this.deniesOom = spec.flags.includes('denyoom');
    const keys = spec.counted === undefined ? (spec.keys ?? []) : [spec.counted];
    this.mayGrow = this.isWrite && !keys.every(({ access }) => ONLY_REMOVES.test(access));
    this.needsAuth = !spec.flags.includes('no_auth');
    this.isAdmin =
      spec.flags.includes('admin') && spec.group !== 'cluster' && spec.isPerTenant !== true;
    this.maySlow = spec.maySlow ?? false;
    this.family = COMMAND_GROUPS.indexOf(spec.group);
    this.isOfConnection = !this.needsAuth || isOfConnection(spec);
    this.isAtOnce = spec.isAtOnce ?? false;
    this.isNotForScripts = spec.flags.includes('noscript');
    this.notInTransaction = spec.notInTransaction;
    this.isStateless = spec.isStateless ?? false;
    this.#keys = new RequestKeys(spec);
    this.hasKeys = this.#keys.areDeclared;
    this.hasOneKey = this.#keys.isSingle;
    this.isScript = spec.counted !== undefined;
    const touchesData = this.isWrite || spec.flags.includes('readonly');
    this.isOnAllKeys = !this.hasKeys && touchesData;
    this.isOfChannels = this.#keys.areChannels;
    const isPublishing = spec.name === 'publish' || spec.name === 'spublish';
    this.writesOrPublishes = this.isWrite || isPublishing;
    this.isOperation = touchesData || isPublishing || spec.name === 'ping' || spec.name === 'echo';
    this.isPlain = spec.run !== undefined && spec.subcommands === undefined;
    this.subcommands = new Map(subcommands.map((command) => [command.spec.name, command]));
  }

  /** Whether the arity allows this many arguments, including the name. */
  takes(argumentCount: number): boolean {
    return this.arity >= 0 ? argumentCount === this.arity : argumentCount >= -this.arity;
  }

  /** The keys of a request, valid until this command is asked about another one. */
  keysOf(request: Arguments): RequestKeys {
    return this.#keys.find(request);
  }

  /** Whether this access may create a key. `EXPIRE` updates a key too, but only an existing one. */
  mayCreate({ flags }: KeyAccess): boolean {
    const isStored = flags.includes('insert') || flags.includes('OW');
    return isStored || (this.deniesOom && flags.includes('update'));
  }

  scanSizeOf(call: Call): number {
    const { scans } = this.spec;
    return scans === undefined ? 0 : scanSize(call, scans, this.keysOf(call));
  }

  /** Undefined: its values are its arguments. */
  longestValueOf(call: Call): number | undefined {
    return this.spec.longestValueOf?.(call);
  }

  resetCounters(): void {
    this.calls = this.rejected = this.failed = this.timedUs = 0;
    this.timings.reset();
  }
}

function isOfConnection({ name, group, flags, keys }: CommandSpec): boolean {
  if (name === 'readonly' || name === 'readwrite' || name === 'asking') return true;
  const isOfGroup = group === 'connection' || group === 'transactions';
  return isOfGroup && flags.includes('loading') && !flags.includes('admin') && keys === undefined;
}

/** Binds a specification to the node that executes it. */
export function commandOf<Node>(spec: CommandSpec<Node>, node: Node, container?: string): Command {
  const { run, subcommands = [] } = spec;
  return new Command(
    spec,
    run && ((call) => run(call, node)),
    subcommands.map((subcommand) => commandOf(subcommand, node, spec.name)),
    container,
  );
}
