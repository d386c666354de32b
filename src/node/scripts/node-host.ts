/** Gives a running script or function access to the node's commands, and enforces its limits. */
import type { Domain } from '../../engine/index.ts';
import type { LuaMachine } from '../../base/lua/index.ts';
import { giveBytes, invariant, OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { SHARD_ROLE, type Routing } from '../routing/routing.ts';
import { markKeyCounts } from '../exec/added-keys.ts';
import type { Call } from '../exec/call.ts';
import type { CommandTable } from '../exec/command-table.ts';
import type { LockedMemory } from '../exec/locked-memory.ts';
import type { Command } from '../exec/command.ts';
import { ERRORS } from '../exec/errors.ts';
import type { Databases } from '../exec/numbered-databases.ts';
import { shownText, subcommandOf } from '../exec/refusal.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';
import { restoreRequest, saveRequest, type SavedRequest } from '../exec/saved-request.ts';
import type { NodeSettings } from '../settings.ts';
import type { FoundFunction } from './function-libraries.ts';
import type { LuaToReply } from './lua-to-reply.ts';
import type { ScriptHost } from './redis-library.ts';
import type { Script } from './script-cache.ts';
import { ScriptRequest } from './script-request.ts';
import type { Rest, Work } from '../exec/work.ts';

/** A script, a function, or the code of a library. */
export type Program = Script | Pick<FoundFunction, 'name' | 'heading'>;

/** How a script is called. */
export interface ScriptCall<Code = Script | FoundFunction> {
  readonly script: Code;
  readonly mayWrite: boolean;
  /** The keys are arguments `[keysStart, keysEnd)`; `ARGV` follows. */
  readonly keysStart: number;
  readonly keysEnd: number;
  /** In a cluster, the slot of its keys; undefined if it declares none. */
  readonly slot: number | undefined;
}

/** Stops a script after this many checks without the clock advancing, as in the simulator. */
const FROZEN_CHECKS_MAX = 100_000;
/** A script that has written may use this multiple of `script-memory`, up to Lua's limit. */
const MEMORY_AFTER_WRITE = 4;
const MACHINE_BYTES_MAX = 2048 * 1024 * 1024;
const US_PER_MS = 1000;
export const TOO_MUCH_MEMORY = 'ERR the script has used too much memory';
const LOG_LEVELS = ['debug', 'debug', 'info', 'warn'] as const;

/** Aborts a script. Lua code cannot catch it. */
export class ScriptEnded extends Error {}

export interface ScriptsHost {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'pages' | 'processor' | 'timers'>;
  readonly requestSettings: Pick<NodeSettings, 'scriptBytesMax' | 'scriptMsMax' | 'inputBytesMax'>;
  readonly table: Pick<CommandTable, 'byName' | 'find'>;
  readonly scripts: { isRunning: boolean };
  readonly suspensions: {
    readonly memory: Pick<LockedMemory, 'delaysPart'>;
    transactionsOf(tenant: number): readonly object[];
  };
  readonly atomic: AtomicExecution;
  readonly databases: Pick<Databases, 'of'>;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | {
        readonly isOpen: boolean;
        readonly routing: Pick<Routing, 'shardRoles' | 'shardBySlot'>;
      }
    | undefined;
}

export type Outcome = 'returned' | 'failed' | 'refused' | 'suspended';

/** Begins the atomic execution of a script outside a transaction. */
export function beginScript(
  atomic: AtomicExecution,
  call: Call,
  slot: number | undefined,
  mayWrite: boolean,
): void {
  atomic.slot = slot;
  atomic.routedSlot = slot ?? -1;
  atomic.hasReplicas = slot === undefined ? undefined : true;
  if (mayWrite) atomic.memory.repay(call);
  atomic.begin(true, mayWrite);
  atomic.memory.beginScript(call);
  markKeyCounts(call.domain);
}

/** The node's side of one Lua machine. */
export class NodeHost implements ScriptHost {
  respVersion: 2 | 3 = 2;
  readonly request = new ScriptRequest();
  readonly #node: ScriptsHost;
  readonly #out = new OutputBuffer();
  #call: Call | undefined;
  #lua: LuaMachine | undefined;
  /** The request that runs the script. */
  #outer: SavedRequest | undefined;
  /** Its client's database. */
  #domain: Domain | undefined;
  #database = 0;
  /** The rest of the command in which it was suspended. */
  #pending: Rest = undefined;
  /** Whether it has returned, and was suspended while its reply was being written. */
  #isReplying = false;
  /** The command that runs the script. */
  #commandName = '';
  #mayWrite = false;
  /** Whether a guardrail refused the script's last command. */
  #wasRefused = false;
  /** The slot of the script's keys. */
  #slot: number | undefined;
  /** False between scripts: setting up the machine, or releasing code, has no time budget. */
  #isTimed = false;
  /** Time checks since the clock last advanced. */
  #frozenChecks = 0;

  constructor(node: ScriptsHost) {
    this.#node = node;
  }

  get memoryBytesMax(): number {
    const { requestSettings, atomic } = this.#node;
    const factor = this.#isTimed && atomic.budget.hasWritten ? MEMORY_AFTER_WRITE : 1;
    return Math.min(MACHINE_BYTES_MAX, requestSettings.scriptBytesMax * factor);
  }

  get requestBytesMax(): number {
    const { scriptBytesMax, inputBytesMax } = this.#node.requestSettings;
    return Math.max(inputBytesMax, MEMORY_AFTER_WRITE * scriptBytesMax);
  }

  /** Starts a script's time budget. In a transaction it shares the transaction's. */
  begin(nowUs?: number): void {
    const { atomic } = this.#node;
    if (!atomic.isRunning) atomic.beginBudget(nowUs);
    this.#isTimed = true;
    this.#frozenChecks = 0;
  }

  end(): void {
    this.#isTimed = false;
  }

  outOfMemory(call: Call): void {
    const { atomic } = this.#node;
    atomic.exceeded = TOO_MUCH_MEMORY;
    atomic.stopped(call, 'script-memory');
  }

  /**
   * Atomically calls the function on the stack, between the error handler and its arguments, and
   * writes its return value.
   */
  run(call: Call, of: ScriptCall<Program>, lua: LuaMachine, reply: LuaToReply): Outcome {
    const { script, mayWrite, slot } = of;
    const { atomic } = this.#node;
    const { memory } = atomic;
    const { onFull } = script.heading;
    this.#outer = saveRequest(call);
    this.#domain = call.session.domain;
    this.#database = call.session.database;
    this.#call = call;
    this.#lua = lua;
    this.#commandName = call.commandName;
    this.#mayWrite = mayWrite && script.heading.mayWrite;
    this.#slot = slot;
    this.#wasRefused = this.#isReplying = false;
    this.respVersion = 2;
    if (!atomic.isRunning) beginScript(atomic, call, slot, this.#mayWrite);
    memory.allowsOom = onFull === 'allow';
    memory.script = 'sha' in script ? script : {};
    atomic.running = 'sha' in script ? 'script' : 'function';
    lua.calls.isSuspensionDue = false;
    this.#node.scripts.isRunning = true;
    let outcome: Outcome = 'failed';
    try {
      const needsMemory =
        mayWrite && onFull === 'refuse' && (slot !== undefined || this.#ownsKeys());
      const isRefused = needsMemory && !memory.admitsDeclaredScript(call);
      outcome = isRefused ? 'refused' : this.#outcomeOf(call, lua.start(lua.top - 2, 1), reply);
    } finally {
      this.#leave(call, outcome);
    }
    return outcome;
  }

  /** Pauses a suspended script, and then finishes the command that it was in. */
  *pause(): Work {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending === undefined) yield;
    else yield* pending;
  }

  /** Continues a suspended script, after `pause`. */
  resume(call: Call, lua: LuaMachine, reply: LuaToReply): Outcome {
    this.#node.scripts.isRunning = true;
    if (this.#outer !== undefined) restoreRequest(call, this.#outer);
    call.failed = false;
    let outcome: Outcome = 'failed';
    try {
      const { abortedWith } = this.#node.atomic;
      if (abortedWith !== undefined) throw new ScriptEnded(abortedWith);
      if (this.#isReplying) outcome = reply.resume() ? 'returned' : 'suspended';
      else outcome = this.#outcomeOf(call, lua.resume(), reply);
    } finally {
      this.#leave(call, outcome);
    }
    return outcome;
  }

  #outcomeOf(call: Call, hasReturned: boolean | undefined, reply: LuaToReply): Outcome {
    if (hasReturned === undefined) return 'suspended';
    if (hasReturned) {
      call.failed = false;
      this.#isReplying = !reply.write(
        call,
        this.respVersion,
        this.#node.requestSettings.scriptBytesMax,
      );
      return this.#isReplying ? 'suspended' : 'returned';
    }
    this.#node.atomic.isCutShort ||= this.#wasRefused;
    return 'failed';
  }

  #leave(call: Call, outcome: Outcome): void {
    const { atomic, scripts, databases } = this.#node;
    const { session } = call;
    scripts.isRunning = false;
    if (this.#outer !== undefined) restoreRequest(call, this.#outer);
    call.failed &&= outcome === 'returned';
    if (outcome === 'suspended') return;
    // A large request's memory must not stay referenced.
    this.#outer = undefined;
    atomic.running = undefined;
    atomic.memory.allowsOom = false;
    atomic.memory.script = undefined;
    if (atomic.isOutOfMemory) atomic.stopped(call, 'memory');

    this.#call = undefined;
    if (!this.#out.keepsArray) giveBytes(this.#out.bytes);
    this.#out.clear();
    this.request.clear();
    // A script's `SELECT` does not outlast it. `SWAPDB` may have changed the domain.
    if (session.database !== this.#database || atomic.hasSwapped) {
      const domain = databases.of(session).get(this.#database) ?? this.#domain ?? session.domain;
      session.select(this.#database, domain);
    }
    call.domain = session.domain;
  }

  /** A node without primaries has no share of a memory quota, and nothing to write to. */
  #ownsKeys(): boolean {
    return this.#node.cluster?.routing.shardRoles.includes(SHARD_ROLE.primary) ?? true;
  }

  /**
   * Aborts a script that has exceeded its time limit, or that loops while the clock is frozen.
   * Suspends one whose slice is over.
   */
  checkTime(): void {
    if (!this.#isTimed) return;
    const { budget } = this.#node.atomic;
    const { checkedAtUs } = budget;
    const limit = budget.exceeded();
    this.#frozenChecks = budget.checkedAtUs === checkedAtUs ? this.#frozenChecks + 1 : 0;
    if (limit === undefined && this.#frozenChecks <= FROZEN_CHECKS_MAX) {
      if (budget.isSliceOver) this.#suspendSoon();
      return;
    }
    const shown = limit ?? `${this.#node.requestSettings.scriptMsMax} ms (script-timeout)`;
    throw new ScriptEnded(budget.timeoutError('script', shown));
  }

  #suspendSoon(): void {
    if (this.#call === undefined || this.#lua === undefined) return;
    this.#lua.calls.isSuspensionDue = this.#node.atomic.isPauseDue(this.#call);
  }

  clockSeconds(): number {
    return this.#node.runtime.clock.monotonicUs() / US_PER_MS / 1000;
  }

  mayRun(): boolean | undefined {
    const { request } = this;
    const call = this.#call;
    if (call === undefined) return undefined;
    call.bytes = request.argumentBytes;
    call.starts = request.starts;
    call.ends = request.ends;
    call.count = request.argumentCount;
    const container = this.#node.table.find(call.bytes, call.starts[0], call.ends[0]);
    const command = container && subcommandOf(call, container);
    if (command === undefined) return undefined;
    return call.session.user?.access?.denialOf(call, command) === undefined;
  }

  log(level: number, message: string): void {
    this.#node.runtime.log.write(LOG_LEVELS[level], message);
  }

  command(): Uint8Array | undefined {
    const call = this.#call;
    invariant(call !== undefined, 'a command is called outside a script');
    const { atomic } = this.#node;
    const { out, version } = call;
    const scratch = this.#out;
    scratch.length = 0;
    call.out = scratch;
    call.version = this.respVersion;
    const refusal = this.#admit(call, this.request);
    if (refusal === undefined) this.#perform(call);
    else if (refusal === OTHER_SLOT) call.failCrossSlot(refusal, this.#commandName);
    else call.fail(refusal);
    call.out = out;
    call.version = version;
    if (this.#pending !== undefined) return undefined;
    // A single command can be slow, such as one that scans all keys.
    if (atomic.isTimeCheckDue()) this.checkTime();
    return scratch.bytes;
  }

  #perform(call: Call): void {
    const { atomic } = this.#node;
    const { mayPause } = atomic;
    atomic.mayPause &&= this.#lua?.calls.canSuspend === true;
    this.#pending = this.#node.suspensions.memory.delaysPart(call, this.request.command)
      ? this.#performLater(call, saveRequest(call))
      : atomic.perform(call, this.request);
    atomic.mayPause = mayPause;
    this.#wasRefused = atomic.wasRefused;
  }

  *#performLater(call: Call, saved: SavedRequest): Work {
    const { atomic, scripts } = this.#node;
    do {
      yield;
      restoreRequest(call, saved);
    } while (this.#node.suspensions.memory.delaysPart(call, this.request.command));
    if (atomic.abortedWith !== undefined) return;
    scripts.isRunning = true;
    const rest = atomic.perform(call, this.request);
    scripts.isRunning = false;
    if (rest !== undefined) yield* rest;
  }

  lateReply(): Uint8Array {
    this.#wasRefused = this.#node.atomic.wasRefused;
    return this.#out.bytes;
  }

  /** Resolves the request's command and slot. Returns an error if it is rejected. */
  #admit(call: Call, request: ScriptRequest): string | undefined {
    call.bytes = request.argumentBytes;
    call.starts = request.starts;
    call.ends = request.ends;
    call.count = request.argumentCount;
    const container = this.#node.table.find(call.bytes, call.starts[0], call.ends[0]);
    const command = container && subcommandOf(call, container);
    if (command?.run === undefined) {
      return `ERR Unknown Redis command '${shownText(call.text(0))}' called from script`;
    }
    if (!command.takes(call.count)) {
      return 'ERR Wrong number of args calling Redis command from script';
    }
    if (command.isNotForScripts) return 'ERR This Redis command is not allowed from script';
    if (command.writesOrPublishes && !this.#mayWrite) {
      return 'ERR Write commands are not allowed from read-only scripts.';
    }
    request.command = command;
    return this.#node.cluster === undefined ? undefined : this.#route(call, request, command);
  }

  #route(call: Call, request: ScriptRequest, command: Command): string | undefined {
    const { cluster } = this.#node;
    if (cluster === undefined) return undefined;
    if (command.isOnAllKeys && command.isWrite && call.domain.slot < 0)
      return ERRORS.notInTransaction;
    const keys = command.keysOf(call);
    if (keys.count === 0) return undefined;
    const slot = call.slotOf(keys.first);
    request.slot = slot;
    for (let key = 1; key < keys.count; key++) {
      if (call.slotOf(keys.at(key)) !== slot) return OTHER_SLOT;
    }
    if (this.#slot !== undefined && slot !== this.#slot) return OTHER_SLOT;
    const { shardRoles, shardBySlot } = cluster.routing;
    const isHere = cluster.isOpen && shardRoles[shardBySlot[slot]] === SHARD_ROLE.primary;
    if (isHere || (!command.isWrite && this.#slot !== undefined)) return undefined;
    return 'ERR Script attempted to access a non local key in a cluster node';
  }
}

const OTHER_SLOT = 'ERR Script attempted to access keys that do not hash to the same slot';
