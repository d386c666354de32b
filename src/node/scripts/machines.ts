/**
 * The Lua machines of a node's tenants: one for a tenant's scripts, and one for its functions.
 *
 * A machine is discarded if it runs out of memory or its script is aborted, if it has grown large, or to
 * make room. A suspended script keeps its machine, which is replaced if the tenant needs it meanwhile.
 */
import type { FunctionLibrary } from '../../model/index.ts';
import { RandomSequence, Sandbox, type LuaLibrary, type LuaMachine } from '../../base/lua/index.ts';
import { LibraryLoader, type LoadedLibrary } from './library-loader.ts';
import { LongStart } from './long-start.ts';
import { LuaToReply } from './lua-to-reply.ts';
import { NodeHost, type ScriptsHost } from './node-host.ts';
import { redisLibrary, systemLibrary } from './redis-library.ts';
import type { Script } from './script-cache.ts';

export interface Machine {
  /** The tenant's number for scripts, and `functionsKey` of it for functions. */
  readonly key: number;
  readonly sandbox: Sandbox;
  readonly host: NodeHost;
  readonly reply: LuaToReply;
  readonly longStart: LongStart;
  /** Replaces the reply of a script that has ended, or was only compiled. */
  replyInstead: (() => void) | undefined;
  /** The addresses of these names. */
  readonly names: { readonly keys: number; readonly argv: number };
  /** Each script's handle for its compiled function. */
  readonly functions: Map<Script, number>;
  readonly loader: LibraryLoader;
  readonly libraries: Map<FunctionLibrary, LoadedLibrary>;
  /** Whether a suspended script is on its stack. */
  isBusy: boolean;
  /** How long it took to start; 0 once a slice has counted that. */
  startUs: number;
  /** Its part of the total size; 0 if it is no longer the tenant's machine. */
  countedBytes: number;
}

/** A larger machine is discarded after use, since its memory never shrinks. */
const MACHINE_BYTES_KEPT = 32 * 1024 * 1024;
/** Above this total the least recently used are discarded. It is enough for a hundred new ones. */
const BYTES_MAX = 16 * MACHINE_BYTES_KEPT;
/** About 1 ms of work, and more than a script can fill in a slice. */
const RELEASE_STEP_BYTES = 8 * 1024 * 1024;

export const functionsKey = (tenant: number): number => -1 - tenant;

export class Machines {
  readonly #node: ScriptsHost;
  /** By key, least recently used first. */
  readonly #byKey = new Map<number, Machine>();
  /** By tenant. A new machine must not repeat the numbers of `math.random`. */
  readonly #sequences = new Map<number, RandomSequence>();
  #latest: Machine | undefined;
  #bytes = 0;

  constructor(node: ScriptsHost) {
    this.#node = node;
  }

  /** Whether `take` will return the machine that was used last. */
  isAtHand(key: number): boolean {
    return this.#latest?.key === key && !this.#latest.isBusy;
  }

  /** Finds or starts a machine. Call `giveBack` when its work has ended. */
  take(key: number): Machine {
    if (this.#latest !== undefined && this.isAtHand(key)) return this.#latest;
    const machine = (this.#latest = this.idle(key) ?? this.start(key));
    this.#byKey.delete(key);
    this.#byKey.set(key, machine);
    this.#count(machine, machine.sandbox.lua.memoryBytes);
    return machine;
  }

  /** @param isBroken whether an exception has left it in an unknown state */
  giveBack(machine: Machine, isBroken = false): void {
    const { isSpent, memoryBytes } = machine.sandbox.lua;
    machine.isBusy = false;
    machine.host.end();
    if (machine.countedBytes === 0) return this.#free(machine);
    if (isBroken || isSpent || memoryBytes > MACHINE_BYTES_KEPT) return this.discard(machine.key);
    this.#count(machine, memoryBytes);
    if (this.#bytes <= BYTES_MAX) return;
    for (const key of this.#byKey.keys()) if (this.#bytes > BYTES_MAX) this.discard(key);
  }

  /** Undefined if there is none. A busy one is discarded, since it cannot take a change. */
  idle(key: number): Machine | undefined {
    if (this.#byKey.get(key)?.isBusy === true) this.discard(key);
    return this.#byKey.get(key);
  }

  /** A busy machine first finishes its request. */
  discard(key: number): void {
    const machine = this.#byKey.get(key);
    if (machine === undefined) return;
    this.#byKey.delete(key);
    this.#count(machine, 0);
    if (this.#latest === machine) this.#latest = undefined;
    if (!machine.isBusy) this.#free(machine);
  }

  forgetTenant(tenant: number): void {
    this.discard(functionsKey(tenant));
    this.#sequences.delete(tenant);
  }

  clear(): void {
    for (const key of this.#byKey.keys()) this.discard(key);
  }

  #count(machine: Machine, bytes: number): void {
    this.#bytes += bytes - machine.countedBytes;
    machine.countedBytes = bytes;
  }

  /** Releases its pages in steps. The garbage collector would free them in one stall: 30 ms for 256 MB. */
  #free(machine: Machine): void {
    const memory = machine.sandbox.lua.release();
    const { pages, timers } = this.#node.runtime;
    const releaseFrom = (from: number): void => {
      if (pages?.release === undefined || from >= memory.byteLength) return;
      timers.defer(() => {
        pages.release?.(memory, from, from + RELEASE_STEP_BYTES);
        releaseFrom(from + RELEASE_STEP_BYTES);
      });
    };
    releaseFrom(0);
  }

  /** A new machine that belongs to no tenant yet. */
  start(key: number): Machine {
    const { clock } = this.#node.runtime;
    const sinceUs = clock.monotonicUs();
    const host = new NodeHost(this.#node);
    const limits = {
      get memoryBytesMax(): number {
        return host.memoryBytesMax;
      },
      onProgress: () => host.checkTime(),
    };
    let redis: LuaLibrary = {};
    const tenant = Math.max(key, functionsKey(key));
    const sequence = this.#sequences.get(tenant) ?? new RandomSequence();
    this.#sequences.set(tenant, sequence);
    const libraries = (lua: LuaMachine) => ({
      redis: (redis = redisLibrary(lua, host)),
      // Valkey's name for it.
      server: redis,
      os: systemLibrary(lua, host),
    });
    const sandbox = new Sandbox(limits, libraries, sequence);
    const { lua } = sandbox;
    const names = { keys: lua.nameOf('KEYS'), argv: lua.nameOf('ARGV') };
    const [reply, loader] = [new LuaToReply(lua), new LibraryLoader(sandbox, redis)];
    return {
      key,
      sandbox,
      host,
      reply,
      longStart: new LongStart(sandbox),
      replyInstead: undefined,
      names,
      functions: new Map(),
      loader,
      libraries: new Map(),
      isBusy: false,
      startUs: clock.monotonicUs() - sinceUs,
      countedBytes: 0,
    };
  }
}
