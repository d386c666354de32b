/**
 * Calls between the interpreter and host functions, in both directions. It keeps the `lua_State` of
 * the running host function, and saves that function's continuation if the program is suspended.
 */
import { CallStack, type Continuation } from './call-stack.ts';

/** Leaves a host function whose error handler was suspended. The function would never continue. */
const ABANDONED = new Error('a host function has raised an error');

/** Yields where the program may be suspended, and after each call that may have suspended it. */
export type HostSteps = Generator<undefined, void>;

export class HostCalls extends CallStack {
  /** The `lua_State` of the running program or coroutine. */
  state = 0;

  /** Runs a host function for the interpreter. */
  run(call: Continuation, argument: number, state: number): number {
    const outer = this.state;
    let result = 0;
    this.state = state;
    this.opaqueFrames++;
    try {
      result = call(argument);
    } catch (error) {
      if (error !== ABANDONED) throw error;
    } finally {
      this.state = outer;
      this.opaqueFrames--;
    }
    if (this.isSuspensionDue && !this.isSuspended && this.suspendIfDue()) this.#saveResult(result);
    return result;
  }

  #saveResult(result: number): void {
    this.saveHostFrame(() => result);
  }

  /**
   * Calls into the interpreter, then `next` with the result: at once, or after a suspension. The
   * host function must return what this returns.
   */
  callThen(call: (state: number) => number, next: Continuation): number {
    const result = this.enter(call, this.state);
    return this.isSuspended ? this.continueWith(next) : next(result);
  }

  /** Saves the rest of the running host function, which must return what this returns. */
  continueWith(next: Continuation): number {
    const { state } = this;
    this.saveHostFrame((result) => this.run(next, result, state));
    return 0;
  }

  /** Like `continueWith`, but suspends the program here. It requires `canSuspend`. */
  suspendThen(next: Continuation): number {
    this.suspend();
    return this.continueWith(next);
  }

  /** Runs the steps, and calls `next`. The host function must return what this returns. */
  stepsThen(steps: HostSteps, next: () => number): number {
    while (steps.next().done !== true) {
      if (this.isSuspensionDue && this.canSuspend) this.suspend();
      if (this.isSuspended) return this.continueWith(() => this.stepsThen(steps, next));
    }
    return next();
  }

  /** Makes a call that raises an error. The handler of `xpcall` runs within it, for any time. */
  raise(call: (state: number) => unknown): never {
    this.enter(call, this.state);
    throw this.isSuspended ? ABANDONED : new Error('a call that raises an error has returned');
  }
}
