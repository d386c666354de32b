/** A command at run time: its spec, the properties that follow from it, and its counters. */
import { invariant } from '../../base/runtime/index.ts';
import { CommandTimes } from '../stats/command-times.ts';
import type { Call } from './call.ts';
import { categoriesOf } from './command-description.ts';
import type { CommandSpec } from './command-spec.ts';
import { COMMAND_GROUPS } from '../request/groups.ts';
import type { ProxyHandling } from './proxy-handling.ts';
import type { Arguments } from '../request/request.ts';
import { RequestKeys, type KeyAccess } from '../request/request-keys.ts';
import { scanSize } from './scan-size.ts';
import type { Rest } from './work.ts';

export type { CommandFlag, CommandSpec } from './command-spec.ts';
export type { KeyPositions } from '../request/request-keys.ts';

/** The flags in `KeyPositions.access` that modify a key. */
const CHANGES = /insert|update|delete/;
const ONLY_REMOVES = /^R[MW] (access )?delete$/;

/** What a transaction notes of its commands. As bits, they cost a fraction of as many booleans. */
export const TRAIT = Object.freeze({
  operation: 1,
  writesOrPublishes: 2,
  script: 4,
  onAllKeys: 8,
  deniesOom: 16,
  stateful: 32,
  blocking: 64,
  pubSub: 128,
  subscription: 256,
});

/** Hot paths read these fields, not those of `spec`, whose shape differs between commands. */
export class Command {
  readonly spec: CommandSpec;
  /** `container|subcommand` for a subcommand. */
  readonly fullName: string;
  readonly run: ((call: Call) => Rest) | undefined;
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
  /** Whether what it writes takes the place of the values of its keys. */
  readonly replacesValues: boolean;
  readonly needsAuth: boolean;
  /** Whether it administers the node, which only the tenant `default` may do. */
  readonly isAdmin: boolean;
  readonly mayBeSlow: boolean;
  /** Whether it takes about a microsecond if its request and reply are short. */
  readonly isQuick: boolean;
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
  /** Whether quotas refuse it like an operation: it is one, or it manages scripts or functions. */
  readonly isWork: boolean;
  /** The index of its group in `COMMAND_GROUPS`. */
  readonly family: number;
  /** Whether it concerns only its own connection, and so works while the node is starting. */
  readonly isOfConnection: boolean;
  readonly isAtOnce: boolean;
  readonly isBlocking: boolean;
  readonly skipsSlowLog: boolean;
  /** Whether it runs or manages scripts or functions. */
  readonly isOfScripting: boolean;
  readonly isAlwaysAllowed: boolean;
  readonly checksSizes: boolean;
  readonly channels: CommandSpec['channels'];
  readonly needsAllKeys: NonNullable<CommandSpec['needsAllKeys']>;
  readonly isNotForScripts: boolean;
  readonly notInTransaction: string | undefined;
  readonly isStateless: boolean;
  readonly isExec: boolean;
  /** Whether it may read or change keys. */
  readonly usesKeyspace: boolean;
  readonly proxy: ProxyHandling;
  readonly writesOtherDatabase: boolean;
  readonly extraBytesOf: CommandSpec['extraBytesOf'];
  readonly reservesExtra: boolean;
  readonly storesResult: boolean;
  /** Whether it changes its client's state, as `SELECT` does, or is of Pub/Sub. Its reply must arrive. */
  readonly needsReply: boolean;
  /** Whether it has a handler and no subcommands. */
  readonly isPlain: boolean;
  /** Bits of `TRAIT`. */
  readonly traits: number;
  calls = 0;
  rejected = 0;
  failed = 0;
  readonly times = new CommandTimes();
  readonly #keys: RequestKeys;

  /** See `commandOf`. */
  constructor(
    spec: CommandSpec,
    run: ((call: Call) => Rest) | undefined,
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
    this.replacesValues =
      this.deniesOom && spec.group === 'string' && spec.name !== 'append' && !spec.extraBytesOf;
    this.needsAuth = !spec.flags.includes('no_auth');
    this.isAdmin =
      spec.flags.includes('admin') && spec.group !== 'cluster' && spec.isPerTenant !== true;
    this.mayBeSlow = spec.mayBeSlow ?? false;
    // Redis does not call `SET` fast, because it frees a replaced collection at once.
    this.isQuick = (spec.flags.includes('fast') || this.fullName === 'set') && !this.mayBeSlow;
    this.family = COMMAND_GROUPS.indexOf(spec.group);
    this.isOfConnection = spec.isOfConnection ?? (!this.needsAuth || isOfConnection(spec));
    this.isAtOnce = spec.isAtOnce ?? false;
    this.isBlocking = spec.flags.includes('blocking');
    this.skipsSlowLog = spec.flags.includes('skip_slowlog');
    this.isOfScripting = spec.group === 'scripting';
    this.isAlwaysAllowed = spec.isAlwaysAllowed ?? false;
    this.checksSizes = spec.checksSizes ?? false;
    this.channels = spec.channels;
    this.isNotForScripts = spec.flags.includes('noscript');
    this.notInTransaction = spec.notInTransaction;
    this.isStateless = spec.isStateless ?? false;
    this.#keys = new RequestKeys(spec);
    this.hasKeys = this.#keys.areDeclared;
    this.hasOneKey = this.#keys.isSingle;
    this.isScript = spec.counted !== undefined;
    const touchesData = this.isWrite || spec.flags.includes('readonly');
    this.isOnAllKeys = !this.hasKeys && touchesData;
    this.needsAllKeys = spec.needsAllKeys ?? this.isOnAllKeys;
    this.isOfChannels = this.#keys.areChannels;
    const isPublishing = spec.channels === 'publishes';
    this.writesOrPublishes = this.isWrite || isPublishing;
    this.isOperation = spec.isOperation ?? (touchesData || isPublishing);
    const isScripting = this.isOfScripting && !spec.flags.includes('allow_busy');
    this.isWork = this.isOperation || isScripting;
    this.isExec = spec.proxy === 'exec';
    const hasDataKeys = this.hasKeys && !this.isOfChannels;
    this.usesKeyspace = hasDataKeys || touchesData || this.isExec || spec.slotIndex !== undefined;
    this.proxy = spec.proxy ?? (this.hasOneKey ? 'key' : 'slot');
    this.writesOtherDatabase = spec.writesOtherDatabase ?? false;
    this.extraBytesOf = spec.extraBytesOf;
    this.reservesExtra = spec.reservesExtra ?? false;
    this.storesResult = spec.storesResult ?? false;
    this.needsReply = !(this.isOperation || this.isStateless) || spec.group === 'pubsub';
    invariant(!this.isStateless || !this.isBlocking, 'a blocking command is declared stateless');
    this.traits = traitsOf(this);
    this.isPlain = spec.run !== undefined && spec.subcommands === undefined;
    this.subcommands = new Map(subcommands.map((command) => [command.spec.name, command]));
  }

  /** Its ACL categories, such as `@read`. */
  get categories(): readonly string[] {
    return categoriesOf(this.spec);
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
    this.calls = this.rejected = this.failed = 0;
    this.times.reset();
  }
}

const traitsOf = (command: Command): number =>
  (command.isOperation ? TRAIT.operation : 0) |
  (command.writesOrPublishes ? TRAIT.writesOrPublishes : 0) |
  (command.isScript ? TRAIT.script : 0) |
  (command.isOnAllKeys ? TRAIT.onAllKeys : 0) |
  (command.deniesOom ? TRAIT.deniesOom : 0) |
  (command.isBlocking ? TRAIT.blocking : 0) |
  (command.spec.group === 'pubsub' ? TRAIT.pubSub : 0) |
  (command.fullName.endsWith('subscribe') ? TRAIT.subscription : 0) |
  (command.isBlocking || command.isStateless ? 0 : TRAIT.stateful);

function isOfConnection({ group, flags, keys }: CommandSpec): boolean {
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
