/**
 * Caches Lua scripts and executes scripts and functions atomically.
 *
 * Each tenant has its own script cache and machines, so tenants cannot observe each other. Scripts stay
 * cached when a machine is discarded, and are compiled again. A library is loaded on its first call.
 */
import type { FunctionLibrary } from '../../model/index.ts';
import type { Sandbox } from '../../base/lua/index.ts';
import { writeBulkText } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { inSlices } from '../exec/long-work.ts';
import { ERRORS } from '../exec/errors.ts';
import { describeRequest } from '../exec/slow-request.ts';
import type { Session } from '../connection/session.ts';
import type { FoundFunction } from './function-libraries.ts';
import type { LoadedLibrary } from './library-loader.ts';
import type { Start } from './long-start.ts';
import { writeFailure } from './lua-to-reply.ts';
import { functionsKey, Machines, type Machine } from './machines.ts';
import {
  beginScript,
  ScriptEnded,
  TOO_MUCH_MEMORY,
  type Outcome,
  type Program,
  type ScriptCall,
  type ScriptsHost,
} from './node-host.ts';
import { LOADED_BYTES_MAX, readSource, type Script, type Source } from './script-cache.ts';
import { ScriptCaches } from './script-caches.ts';
import { headingOfFlags } from './shebang.ts';
import {
  andThen,
  atOnce,
  COMPILED_AT_ONCE_BYTES,
  isLongRequest,
  type Rest,
  type Work,
} from '../exec/work.ts';

const SOURCE = '@user_script';
const TOO_MANY_LOADED = `ERR loaded scripts exceed ${LOADED_BYTES_MAX} bytes: remove them with SCRIPT FLUSH`;
/** For code that is only loaded. */
const NOT_CALLED = { mayWrite: false, keysStart: 0, keysEnd: 0, slot: undefined } as const;
const LIBRARY = { ...NOT_CALLED, script: { name: 'library', heading: headingOfFlags([]) } };

/** A call of a function that is suspended. */
export interface RunningFunction {
  readonly name: string;
  /** Truncated as in the slow log. */
  readonly arguments: readonly Buffer[];
  /** By the monotonic clock. */
  readonly sinceUs: number;
}

export class Scripts {
  /** Whether a script is executing. */
  isRunning = false;
  readonly #node: ScriptsHost;
  readonly #caches: ScriptCaches;
  readonly #machines: Machines;
  /** By the databases of the namespace that it locks. */
  readonly #runningFunctions = new WeakMap<object, RunningFunction>();

  constructor(node: ScriptsHost) {
    this.#node = node;
    this.#machines = new Machines(node);
    this.#caches = new ScriptCaches(node, {
      forgot: (tenant, script) => this.#forgetFunction(tenant, script),
      flushed: (tenant) => this.#machines.discard(tenant),
    });
  }

  /** How many scripts the client's tenant has. */
  countOf(session: Session): number {
    return this.#caches.countOf(tenantOf(session));
  }

  /** Only in the client's own namespace, because the arguments are that namespace's data. */
  runningFunctionOf(session: Session): RunningFunction | undefined {
    return this.#runningFunctions.get(this.#node.databases.of(session));
  }

  /** Finds a cached script by its SHA1. */
  find(session: Session, bytes: Uint8Array, start: number, end: number): Script | undefined {
    return this.#caches.find(tenantOf(session), bytes, start, end);
  }

  /** Finds a recently used script by its text in an argument. */
  findRecent({ session, bytes, starts, ends }: Call, index: number): Script | undefined {
    return this.#caches.findRecent(tenantOf(session), bytes, starts[index], ends[index]);
  }

  /** Finds or caches the script in an argument, and passes it on. */
  withScript(
    call: Call,
    index: number,
    { slot, mayWrite }: Pick<ScriptCall, 'slot' | 'mayWrite'>,
    next: (script: Script) => Rest,
  ): Rest {
    const recent = this.findRecent(call, index);
    if (recent !== undefined) return next(recent);
    if (call.length(index) <= COMPILED_AT_ONCE_BYTES)
      return next(this.#cached(call.session, atOnce(readSource(call.bytesOf(index)))));
    const { atomic } = this.#node;
    if (!atomic.isRunning) {
      call.load(call.keepForExecution());
      atomic.beginBudget();
      beginScript(atomic, call, slot, mayWrite);
    }
    return this.#readInSteps(call, index, next);
  }

  *#readInSteps(call: Call, index: number, next: (script: Script) => Rest): Work {
    const { atomic } = this.#node;
    const source = yield* inSlices(atomic, call, this.#prepare(call, index), true);
    if (source !== undefined) yield* andThen(next(this.#cached(call.session, source)));
    else if (atomic.abortedWith !== undefined) call.fail(atomic.abortedWith);
  }

  /** Starting a machine takes as long as several slices, so it is a step of its own. */
  *#prepare(call: Call, index: number): Work<Source | undefined> {
    const source = yield* readSource(call.bytesOf(index));
    if (this.#use(call, tenantOf(call.session), () => true, undefined) === undefined)
      return undefined;
    yield;
    return source;
  }

  #cached(session: Session, source: Source): Script {
    return this.#caches.add(tenantOf(session), source);
  }

  #forgetFunction(tenant: number, script: Script): void {
    const machine = this.#machines.idle(tenant);
    const kept = machine?.functions.get(script);
    if (machine === undefined || kept === undefined) return;
    machine.sandbox.lua.forget(kept);
    machine.functions.delete(script);
  }

  /** `SCRIPT LOAD`, with its reply. */
  load(call: Call, index: number): Rest {
    return this.withScript(call, index, NOT_CALLED, (script) => this.#load(call, script));
  }

  #load(call: Call, script: Script): Rest {
    const tenant = tenantOf(call.session);
    if (!this.#caches.of(tenant).canKeep(script)) return call.fail(TOO_MANY_LOADED);
    const keep = (): void => {
      // Another namespace may have evicted it, or loaded others, while it was compiled.
      const cached = this.#cached(call.session, script);
      const cache = this.#caches.of(tenant);
      if (!cache.canKeep(cached)) return call.fail(TOO_MANY_LOADED);
      cache.keep(cached);
      writeBulkText(call.out, script.sha);
    };
    const compileLong = (machine: Machine): Rest =>
      this.#loadAndStart(call, machine, { ...NOT_CALLED, script }, keep);
    if (isLong(script)) return this.#use(call, tenant, compileLong, undefined);
    const compile = (machine: Machine) => this.#functionOf(call, machine, script);
    if (this.#use(call, tenant, compile, undefined) === undefined)
      this.#caches.forget(tenant, script);
    else keep();
  }

  /** `SCRIPT FLUSH`: forgets the scripts of the client's tenant. */
  flushFor(session: Session): void {
    this.#caches.flush(tenantOf(session));
  }

  /** Releases the scripts and machines of a deleted tenant. */
  forgetTenant(tenant: number): void {
    this.#caches.drop(tenant);
    this.#machines.forgetTenant(tenant);
  }

  /** Releases everything at shutdown. */
  flush(): void {
    this.#caches.clear();
    this.#machines.clear();
  }

  /** Checks the code of libraries, and finds their functions; undefined after an error reply. */
  *compile(call: Call, codes: readonly string[]): Work<FunctionLibrary[] | undefined> {
    const libraries: FunctionLibrary[] = [];
    for (const code of codes) {
      const check = (machine: Machine): Rest => {
        const load = (): number =>
          loadLibrary(call, machine, code, (loaded) => {
            machine.loader.unload(loaded);
            libraries.push(loaded.library);
            return 0;
          });
        return this.#startLong(call, machine, LIBRARY, load, () => {});
      };
      yield* andThen(this.#use(call, functionsKey(tenantOf(call.session)), check, undefined));
      if (call.failed) return undefined;
    }
    return libraries;
  }

  /** Starts a machine, and discards it. The first script would stall all tenants for 40 ms. */
  warmUp(): void {
    const { lua } = this.#machines.start(0).sandbox;
    if (lua.load(Buffer.from('return {tostring(1)}'), '@warm-up')) lua.call(0, 1);
  }

  /** A library was replaced or removed. */
  forgetLibrary(tenant: number, library: FunctionLibrary): void {
    const machine = this.#machines.idle(functionsKey(tenant));
    const loaded = machine?.libraries.get(library);
    if (machine === undefined || loaded === undefined) return;
    machine.loader.unload(loaded);
    machine.libraries.delete(library);
  }

  /** Executes the script or function, and replies with its return value. */
  run(call: Call, of: ScriptCall): Rest {
    const tenant = tenantOf(call.session);
    return this.#use(call, 'sha' in of.script ? tenant : functionsKey(tenant), this.#start, of);
  }

  /** A field, so that a call allocates no closure. */
  readonly #start = (machine: Machine, call: Call, of: ScriptCall): Rest => {
    const { script } = of;
    const { sandbox, host, names } = machine;
    const { lua } = sandbox;
    const isScript = 'sha' in script;
    const replyStart = call.out.length;
    lua.top = 0;
    const isToLoad = isScript
      ? isLong(script) && !machine.functions.has(script)
      : callbackOf(machine, script) === undefined;
    if (isToLoad || isLongRequest(call)) return this.#loadAndStart(call, machine, of);
    const kept = isScript ? this.#functionOf(call, machine, script) : callbackOf(machine, script);
    if (kept === undefined) return;
    sandbox.pushHandler();
    lua.pushKept(kept);
    passArguments(call, sandbox, of.keysStart, of.keysEnd, isScript ? names.keys : undefined);
    passArguments(call, sandbox, of.keysEnd, call.count, isScript ? names.argv : undefined);
    const outcome = host.run(call, of, lua, machine.reply);
    return this.#conclude(call, machine, script, outcome, replyStart);
  };

  #loadAndStart(call: Call, machine: Machine, of: ScriptCall, onLoaded?: () => void): Rest {
    const load = this.#loadOf(call, machine, of.script);
    return load && this.#startLong(call, machine, of, load, onLoaded);
  }

  /** How `LongStart` gets the function to call. Undefined after an error reply. */
  #loadOf(call: Call, machine: Machine, script: ScriptCall['script']): Start['load'] | undefined {
    if (!('sha' in script)) return (next) => pushCallback(call, machine, script, next);
    const { lua } = machine.sandbox;
    if (!isLong(script) || machine.functions.has(script)) {
      const kept = this.#functionOf(call, machine, script);
      return kept === undefined ? undefined : (next) => pushKept(machine, kept, next);
    }
    return (next) =>
      lua.loadThen(script.body.subarray(script.heading.bytes), SOURCE, (isLoaded) => {
        if (isLoaded) {
          lua.pushCopy(-1);
          machine.functions.set(script, lua.keep());
          return next();
        }
        const error = compileError(lua.text(-1));
        machine.replyInstead = () => refuseSource(call, this.#caches, script, error);
        return 0;
      });
  }

  /** @param onLoaded if given, the code is only loaded, and this replies */
  #startLong(
    call: Call,
    machine: Machine,
    of: ScriptCall<Program>,
    load: Start['load'],
    onLoaded: (() => void) | undefined,
  ): Rest {
    const { script, keysStart, keysEnd } = of;
    const { sandbox, host } = machine;
    const replyStart = call.out.length;
    machine.replyInstead = onLoaded;
    if (!this.#node.atomic.isRunning) call.load(call.keepForExecution());
    const request = onLoaded === undefined ? call.view() : undefined;
    const globals = 'sha' in script ? machine.names : undefined;
    sandbox.lua.top = 0;
    sandbox.pushHandler();
    machine.longStart.push({ load, request, keysStart, keysEnd, globals });
    const outcome = host.run(call, of, sandbox.lua, machine.reply);
    return this.#conclude(call, machine, script, outcome, replyStart);
  }

  #conclude(
    call: Call,
    machine: Machine,
    script: Program,
    outcome: Outcome,
    replyStart: number,
  ): Rest {
    const { sandbox, host, replyInstead } = machine;
    if (outcome !== 'suspended') machine.replyInstead = undefined;
    if (outcome === 'returned') {
      if (replyInstead === undefined) return;
      call.out.length = replyStart;
      replyInstead();
    } else if (outcome === 'suspended') {
      machine.isBusy = true;
      const rest = this.#resume(call, machine, script, replyStart);
      const isFunction = call.command?.isScript === true && !('sha' in script);
      return isFunction ? this.#showRunning(call, script.name, rest) : rest;
    } else if (outcome === 'refused') {
      call.fail(ERRORS.outOfMemory);
    } else {
      if (sandbox.lua.isSpent) host.outOfMemory(call);
      writeFailure(call, problemOf(sandbox, 'sha' in script ? script.sha : script.name));
    }
  }

  *#showRunning(call: Call, name: string, rest: Work): Work {
    const { atomic, databases } = this.#node;
    const keyspace = databases.of(call.session);
    const sinceUs = atomic.budget.checkedAtUs - atomic.budget.sliceUs;
    this.#runningFunctions.set(keyspace, {
      name,
      arguments: describeRequest(call).arguments,
      sinceUs,
    });
    try {
      yield* rest;
    } finally {
      this.#runningFunctions.delete(keyspace);
    }
  }

  *#resume(call: Call, machine: Machine, script: Program, replyStart: number): Work {
    const { host, sandbox, reply } = machine;
    for (let outcome: Outcome = 'suspended'; outcome === 'suspended';) {
      yield* host.pause();
      try {
        outcome = host.resume(call, sandbox.lua, reply);
        if (outcome === 'suspended') continue;
        machine.isBusy = false;
        this.#conclude(call, machine, script, outcome, replyStart);
        this.#machines.giveBack(machine);
      } catch (error) {
        return this.#fail(call, machine, replyStart, error);
      }
    }
  }

  /**
   * Runs `work` on a machine. An exception becomes the error reply, and the machine is discarded
   * because its state is unknown.
   */
  #use<Argument, Result>(
    call: Call,
    key: number,
    work: (machine: Machine, call: Call, argument: Argument) => Result,
    argument: Argument,
  ): Result | undefined {
    const replyStart = call.out.length;
    let machine: Machine | undefined;
    try {
      // Starting a machine does not count as the time of the script, or of its transaction.
      const isTimed = this.#machines.isAtHand(key) && call.command?.isScript === true;
      machine = this.#machines.take(key);
      machine.host.begin(isTimed ? call.beganAtUs : undefined);
      const { atomic } = this.#node;
      if (machine.startUs > 0) atomic.budget.exempt(machine.startUs, !atomic.isRunning);
      machine.startUs = 0;
      machine.sandbox.begin();
      const result = work(machine, call, argument);
      if (!machine.isBusy) this.#machines.giveBack(machine);
      return result;
    } catch (error) {
      this.#fail(call, machine, replyStart, error);
      return undefined;
    }
  }

  #fail(call: Call, machine: Machine | undefined, replyStart: number, error: unknown): void {
    if (machine !== undefined) this.#machines.giveBack(machine, true);
    if (error instanceof RangeError) machine?.host.outOfMemory(call);
    if (error instanceof ScriptEnded) this.#node.atomic.stopped(call, 'time');
    call.out.length = replyStart;
    call.failAsScript(this.#messageOf(error));
  }

  #messageOf(error: unknown): string {
    if (error instanceof ScriptEnded) return error.message;
    if (error instanceof RangeError) {
      return 'ERR the script is nested too deeply or uses too much memory';
    }
    const { message, stack = message } = error instanceof Error ? error : new Error(String(error));
    this.#node.runtime.log.write('error', `a script crashed the Lua interpreter: ${stack}`);
    return `ERR the script crashed the Lua interpreter: ${message}`;
  }

  /** Compiles the script if needed and returns its handle. Undefined after an error reply. */
  #functionOf(
    call: Call,
    { sandbox: { lua }, functions }: Machine,
    script: Script,
  ): number | undefined {
    const known = functions.get(script);
    if (known !== undefined) return known;
    const { bytes, problem } = script.heading;
    const isFine = problem === undefined && lua.load(script.body.subarray(bytes), SOURCE);
    if (!isFine) {
      refuseSource(call, this.#caches, script, problem ?? compileError(lua.text(-1)));
      lua.top = 0;
      return undefined;
    }
    const kept = lua.keep();
    functions.set(script, kept);
    return kept;
  }
}

/** A standalone node has one tenant. */
export function tenantOf({ namespace }: Session): number {
  return namespace?.tenant.record.number ?? 0;
}

/** Whether it is compiled in steps. */
const isLong = ({ body, heading }: Script): boolean =>
  body.length > COMPILED_AT_ONCE_BYTES && heading.problem === undefined;

const compileError = (text: string): string => `ERR Error compiling script (new function): ${text}`;

function refuseSource(call: Call, caches: ScriptCaches, script: Script, error: string): void {
  call.fail(error);
  caches.forget(tenantOf(call.session), script);
}

/** Calls `next` with the library, in a host function. Otherwise an error becomes the reply. */
function loadLibrary(
  call: Call,
  machine: Machine,
  code: string,
  next: (loaded: LoadedLibrary) => number,
): number {
  return machine.loader.loadThen(code, (loaded) => {
    if (typeof loaded !== 'string') return next(loaded);
    machine.replyInstead = () => call.fail(machine.sandbox.lua.isSpent ? TOO_MUCH_MEMORY : loaded);
    return 0;
  });
}

/** Loads the function's library if needed, and pushes the function, in a host function. */
function pushCallback(
  call: Call,
  machine: Machine,
  { library, name }: FoundFunction,
  next: () => number,
): number {
  const push = (loaded: LoadedLibrary): number => {
    machine.libraries.set(library, loaded);
    const kept = loaded.callbacks.get(name);
    if (kept !== undefined) return pushKept(machine, kept, next);
    machine.replyInstead = () =>
      call.fail(`ERR the library ${library.name} no longer registers ${name}`);
    return 0;
  };
  const loaded = machine.libraries.get(library);
  return loaded === undefined ? loadLibrary(call, machine, library.code, push) : push(loaded);
}

function pushKept({ sandbox }: Machine, kept: number, next: () => number): number {
  sandbox.lua.pushKept(kept);
  return next();
}

/** The function's handle, if its library is loaded. */
function callbackOf({ libraries }: Machine, { library, name }: FoundFunction): number | undefined {
  return libraries.get(library)?.callbacks.get(name);
}

/** Pushes the arguments `[from, to)` as an array, or sets the global of this name to it. */
function passArguments(
  { bytes, starts, ends }: Call,
  sandbox: Sandbox,
  from: number,
  to: number,
  name: number | undefined,
): void {
  const { lua } = sandbox;
  if (name === undefined) lua.newTable(to - from);
  else sandbox.pushGlobalArray(name, to - from);
  for (let index = from; index < to; index++) {
    lua.pushBytes(bytes, starts[index], ends[index]);
    lua.setItem(-2, index - from + 1);
  }
  if (name !== undefined) lua.top = -2;
}

/** The error in Redis's format, with its source location. */
function problemOf({ lua }: Sandbox, script: string): string {
  const fieldOf = (name: string): string => {
    lua.getField(-1, name);
    const text = lua.text(-1);
    lua.top = -2;
    return text;
  };
  if (lua.isSpent) return TOO_MUCH_MEMORY;
  const [reason, source, line] = ['err', 'source', 'line'].map(fieldOf);
  const place = source === '' || line === '' ? '' : ` script: ${script}, on ${source}:${line}.`;
  return `${reason === '' ? 'ERR unknown error' : reason}${place}`;
}
