/**
 * Starts a script or function that takes long to load, or has very many or long arguments. A host
 * function prepares both as a part of the program, where it can be suspended, and then makes the call.
 */
import type { HostSteps, Sandbox } from '../../base/lua/index.ts';
import type { RequestArguments } from '../request/request.ts';
import { STEP_BYTES } from '../exec/work.ts';

export interface Start {
  /** Pushes the function and returns what `next` returns, or returns 0. See `CallStack.callThen`. */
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
  #start: Start | undefined;

  constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox;
  }

  /** Pushes the function to call in place of the script, without arguments. */
  push(start: Start): void {
    this.#start = start;
    this.#sandbox.lua.pushFunction(this.#run);
  }

  readonly #run = (): number => {
    const start = this.#start;
    this.#start = undefined;
    if (start === undefined) return 0;
    const { lua } = this.#sandbox;
    const { load, request, keysStart, keysEnd, globals } = start;
    this.#sandbox.pushHandler();
    if (request === undefined) return load(() => 0);
    const keys = this.#pushArray(request, keysStart, keysEnd, globals?.keys);
    const argv = this.#pushArray(request, keysEnd, request.argumentCount, globals?.argv);
    // The error handler has added the script's location to an error, which is then raised again.
    const call = (): number =>
      lua.startThen(lua.top - 2, 1, (hasReturned) => (hasReturned ? 1 : lua.raise()));
    return load(() => lua.calls.stepsThen(keys, () => lua.calls.stepsThen(argv, call)));
  };

  /** Pushes the arguments `[from, to)` as an array, or sets the global of this name to it. */
  *#pushArray(request: RequestArguments, from: number, to: number, name?: number): HostSteps {
    const { lua } = this.#sandbox;
    const { argumentBytes, starts, ends } = request;
    lua.long.newTable(to - from, 0);
    yield;
    for (let at = from; at < to; at++) {
      if (ends[at] - starts[at] <= STEP_BYTES)
        lua.long.pushBytes(argumentBytes, starts[at], ends[at]);
      else yield* lua.long.push(argumentBytes.subarray(starts[at], ends[at]));
      yield;
      lua.setItem(-2, at - from + 1);
    }
    if (name !== undefined) this.#sandbox.setGlobal(name);
  }
}
