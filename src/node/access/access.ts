/**
 * A user's ACL rules, compiled against this node's commands. Unrestricted users have no `Access`,
 * and are not checked.
 *
 * - A single rule set must allow the command, all its keys and all its channels.
 * - A command on the whole keyspace either filters out the keys that the user may not see, or needs
 *   access to all keys. So do the keyless commands that reveal keys.
 */
import type { KeyPattern, RuleSet, User } from '../../model/index.ts';
import { globMatcher, type GlobMatcher } from '../request/glob.ts';
import type { Arguments } from '../request/request.ts';
import type { KeyAccess, RequestKeys } from '../request/request-keys.ts';

export interface KnownUser {
  readonly record: User;
  /** Undefined: unrestricted within its tenant. */
  readonly access: Access | undefined;
}

/** The part of `Command` that ACL rules refer to. */
interface RuledCommand {
  readonly fullName: string;
  readonly categories: readonly string[];
  readonly subcommands: { readonly size: number };
  readonly isAlwaysAllowed: boolean;
  readonly channels: string | undefined;
  readonly needsAllKeys: boolean | ((request: Arguments) => boolean);
  keysOf(request: Arguments): RequestKeys;
}

/** The reason for a denial. `object` is the command, key or channel. */
export interface Denial {
  readonly reason: 'command' | 'key' | 'channel';
  readonly object: string;
}

interface Pattern extends KeyPattern {
  readonly matches: GlobMatcher;
}

class CompiledSet {
  readonly #commands = new Set<RuledCommand>();
  /** Commands that are allowed only with certain first arguments. */
  readonly #firstArguments = new Map<RuledCommand, Set<string>>();
  readonly #keys: readonly Pattern[];
  readonly #channels: readonly string[];
  readonly #channelMatchers: readonly GlobMatcher[];
  readonly hasAllKeys: boolean;
  readonly #hasAllChannels: boolean;

  constructor({ commands, keys, channels }: RuleSet, all: readonly RuledCommand[]) {
    for (const rule of commands) this.#apply(rule, all);
    this.#keys = keys.map((key) => ({
      ...key,
      matches: globMatcher(Buffer.from(key.pattern)),
    }));
    this.hasAllKeys = keys.some(({ pattern, reads, writes }) => pattern === '*' && reads && writes);
    this.#channels = channels;
    this.#hasAllChannels = channels.includes('*');
    this.#channelMatchers = channels.map((channel) => globMatcher(Buffer.from(channel)));
  }

  get isFree(): boolean {
    return this.hasAllKeys && this.#hasAllChannels;
  }

  allows(call: Arguments, command: RuledCommand): boolean {
    if (this.#commands.has(command)) return true;
    const first = this.#firstArguments.get(command);
    return first !== undefined && call.count > 1 && first.has(call.word(1, Infinity));
  }

  allowsEach(commands: readonly RuledCommand[]): boolean {
    return commands.every((command) => this.#commands.has(command));
  }

  allowsKey(bytes: Uint8Array, start: number, end: number, { reads, writes }: KeyAccess): boolean {
    if (this.hasAllKeys) return true;
    for (const key of this.#keys) {
      const isEnough = (!reads || key.reads) && (!writes || key.writes);
      if (isEnough && key.matches(bytes, start, end)) return true;
    }
    return false;
  }

  /** A pattern must appear literally in the rules, or it could match more than they do. */
  allowsChannel(name: Uint8Array, isPattern: boolean): boolean {
    if (this.#hasAllChannels) return true;
    if (isPattern) return this.#channels.includes(Buffer.from(name).toString());
    return this.#channelMatchers.some((matches) => matches(name));
  }

  #apply(rule: string, all: readonly RuledCommand[]): void {
    const isAdded = rule.startsWith('+');
    const name = rule.slice(1);
    const [outer, argument] = name.split('|', 2);
    for (const command of all) {
      const { fullName } = command;
      const isMeant = name.startsWith('@')
        ? name === '@all' || command.categories.includes(name)
        : fullName === name || (argument === undefined && fullName.startsWith(`${name}|`));
      if (!isMeant) continue;
      if (isAdded) this.#commands.add(command);
      else this.#commands.delete(command);
      this.#firstArguments.delete(command);
    }
    const plain = all.find((it) => it.fullName === outer && it.subcommands.size === 0);
    if (argument === undefined || plain === undefined || !isAdded) return;
    this.#firstArguments.set(plain, (this.#firstArguments.get(plain) ?? new Set()).add(argument));
  }
}

const NO_ACCESS: KeyAccess = { flags: [], reads: false, writes: false };

export class Access {
  readonly #sets: readonly CompiledSet[];

  constructor(sets: readonly RuleSet[], all: readonly RuledCommand[]) {
    this.#sets = sets.map((set) => new CompiledSet(set, all));
  }

  /** Whether the rules allow everything. */
  isFree(all: readonly RuledCommand[]): boolean {
    return this.#sets.some((set) => set.isFree && set.allowsEach(all));
  }

  /** Undefined if the request is allowed. */
  denialOf(call: Arguments, command: RuledCommand): Denial | undefined {
    if (command.isAlwaysAllowed) return undefined;
    let denial: Denial | undefined;
    for (const set of this.#sets) {
      if (!set.allows(call, command)) continue;
      const found = denialIn(set, call, command);
      if (found === undefined) return undefined;
      denial ??= found;
    }
    return denial ?? { reason: 'command', object: command.fullName };
  }

  /** Whether the user may know that this key exists. */
  sees(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    return this.#sets.some((set) => set.allowsKey(bytes, start, end, NO_ACCESS));
  }

  hears(channel: Uint8Array): boolean {
    return this.#sets.some((set) => set.allowsChannel(channel, false));
  }

  get hasAllKeys(): boolean {
    return this.#sets.some((set) => set.hasAllKeys);
  }
}

function denialIn(set: CompiledSet, call: Arguments, command: RuledCommand): Denial | undefined {
  const { channels, needsAllKeys } = command;
  const { bytes, starts, ends } = call;
  const keys = command.keysOf(call);
  for (let key = 0; key < keys.count && !keys.areChannels && !set.hasAllKeys; key++) {
    const index = keys.at(key);
    // A script may ask about a command with too few arguments.
    if (index >= call.count) break;
    if (set.allowsKey(bytes, starts[index], ends[index], keys.accessAt(key, call))) continue;
    return { reason: 'key', object: call.text(index) };
  }
  const isOnAllKeys = typeof needsAllKeys === 'boolean' ? needsAllKeys : needsAllKeys(call);
  if (isOnAllKeys && !set.hasAllKeys) return { reason: 'key', object: '*' };
  if (channels === undefined) return undefined;
  const last = channels === 'publishes' ? Math.min(2, call.count) : call.count;
  for (let index = 1; index < last; index++) {
    if (set.allowsChannel(call.copy(index), channels === 'patterns')) continue;
    return { reason: 'channel', object: call.text(index) };
  }
  return undefined;
}
