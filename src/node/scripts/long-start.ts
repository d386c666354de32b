/**
 * Starts a script that takes long to compile, or has very many arguments. A host function does both
 * as a part of the program, where it can be suspended, and then calls the script.
 */
import type { LuaMachine, Sandbox } from '../../base/lua/index.ts';
import type { RequestArguments } from '../exec/request.ts';

/** Shorter source compiles within a few milliseconds. */
export const COMPILED_AT_ONCE_BYTES = 32 * 1024;

export const SOURCE = '@user_script';

export interface Start {
  /** The handle of the compiled function, or its source. */
  readonly code: number | Uint8Array;
  /** Called with the handle of the new function, or with the compiler's error. */
  readonly onCompiled: (result: number | string) => void;
  /** Undefined if the script is only compiled. The keys are arguments `[keysStart, keysEnd)`. */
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
    const lua = this.#lua;
    const start = this.#start;
    this.#start = undefined;
    if (start === undefined) return 0;
    const { code, onCompiled } = start;
    this.#sandbox.pushHandler();
    if (typeof code === 'number') {
      lua.pushKept(code);
      return this.#pushArguments(start);
    }
    return lua.loadThen(code, SOURCE, (isLoaded) => {
      lua.pushCopy(-1);
      onCompiled(isLoaded ? lua.keep() : lua.text(-1));
      return isLoaded ? this.#pushArguments(start) : 0;
    });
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
    for (; at < to && !lua.calls.isSuspensionDue; at++) {
      lua.long.pushBytes(argumentBytes, starts[at], ends[at]);
      if (lua.calls.isSuspended) break;
      lua.setItem(-2, at - first + 1);
    }
    if (at === to) return next();
    const isPushed = lua.calls.isSuspended;
    if (!isPushed) lua.calls.suspend();
    return lua.calls.continueWith(() => {
      if (isPushed) lua.setItem(-2, at - first + 1);
      return this.#pushItems(request, first, isPushed ? at + 1 : at, to, next);
    });
  }

  /** The error handler has added the script's location to an error, which is then raised again. */
  #call(): number {
    const lua = this.#lua;
    const end = (hasReturned: boolean): number => (hasReturned ? 1 : lua.raise());
    const hasReturned = lua.start(lua.top - 2, 1);
    if (hasReturned !== undefined) return end(hasReturned);
    return lua.calls.continueWith((status) => end(lua.isFine(status)));
  }
}
