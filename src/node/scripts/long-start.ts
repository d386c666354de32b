/**
 * Starts a script or function that takes long to load, or has very many or long arguments. A host
 * function prepares both as a part of the program, where it can be suspended, and then makes the call.
 */
import type { LuaMachine, Sandbox } from '../../base/lua/index.ts';
import type { RequestArguments } from '../request/request.ts';
import { STEP_BYTES } from '../exec/work.ts';

/** Shorter source compiles within a few milliseconds. */
export const COMPILED_AT_ONCE_BYTES = 32 * 1024;

export interface Start {
  /** Pushes the function and returns what `next` returns, or returns 0. See `HostCalls.callThen`. */
  readonly load: (next: () => number) => number;
  /** Undefined if the code is only loaded. The keys are arguments `[keysStart, keysEnd)`. */
  readonly request: RequestArguments | undefined;
  readonly keysStart: number;
  readonly keysEnd: number;
  /** The names of the globals for keys and arguments; undefined: they are passed to the function. */
  readonly globals: { readonly keys: number; readonly argv: number } | undefined;
}

export class LongStart {
  readonly #sandbox: Sandbox;
  readonly #lua: LuaMachine;
  #start: Start | undefined;

  constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox;
    this.#lua = sandbox.lua;
  }

  /** Pushes the function to call in place of the script, without arguments. */
  push(start: Start): void {
    this.#start = start;
    this.#lua.pushFunction(this.#run);
  }

  readonly #run = (): number => {
    const start = this.#start;
    this.#start = undefined;
    if (start === undefined) return 0;
    this.#sandbox.pushHandler();
    return start.load(() => this.#pushArguments(start));
  };

  #pushArguments({ request, keysStart, keysEnd, globals }: Start): number {
    if (request === undefined) return 0;
    const push = (from: number, to: number, name: number | undefined, next: () => number) =>
      this.#lua.long.newTableThen(to - from, () =>
        this.#pushItems(request, from, from, to, () => {
          if (name !== undefined) this.#sandbox.setGlobal(name);
          return next();
        }),
      );
    return push(keysStart, keysEnd, globals?.keys, () =>
      push(keysEnd, request.argumentCount, globals?.argv, () => this.#call()),
    );
  }

  #pushItems(
    request: RequestArguments,
    first: number,
    from: number,
    to: number,
    next: () => number,
  ): number {
    const lua = this.#lua;
    const { argumentBytes, starts, ends } = request;
    let at = from;
    const afterPush = (): number => {
      lua.setItem(-2, at - first + 1);
      return this.#pushItems(request, first, at + 1, to, next);
    };
    for (; at < to && !lua.calls.isSuspensionDue; at++) {
      if (ends[at] - starts[at] > STEP_BYTES) {
        return lua.long.pushThen(argumentBytes.subarray(starts[at], ends[at]), afterPush);
      }
      lua.long.pushBytes(argumentBytes, starts[at], ends[at]);
      if (lua.calls.isSuspended) return lua.calls.continueWith(afterPush);
      lua.setItem(-2, at - first + 1);
    }
    if (at === to) return next();
    return lua.calls.suspendThen(() => this.#pushItems(request, first, at, to, next));
  }

  /** The error handler has added the script's location to an error, which is then raised again. */
  #call(): number {
    const lua = this.#lua;
    return lua.startThen(lua.top - 2, 1, (hasReturned) => (hasReturned ? 1 : lua.raise()));
  }
}
