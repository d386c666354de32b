/**
 * The host's side of suspension: the frames of a suspended program, and the rules for when it may
 * be suspended. See `suspendable.ts` for the interpreter's side.
 *
 * A host function is opaque: JavaScript cannot save its frame, so the program is not suspended
 * while one is on the stack. A request to suspend then takes effect when it returns. A host
 * function that runs Lua code for long does so through `enter`, and continues in a callback.
 *
 * It also keeps the `lua_State` of the running host function, and saves that function's
 * continuation if the program is suspended.
 */
import { invariant } from '../../runtime/index.ts';
import type { LuaHeap } from '../heap.ts';
import { ADDRESS } from './layout.ts';

/** Implements `longjmp`: a Lua error on its way to its handler. */
export const LONG_JUMP = new Error('an error of Lua');

/** Leaves a host function whose error handler was suspended. The function would never continue. */
const ABANDONED = new Error('a host function has raised an error');

/** Yields where the program may be suspended, and after each call that may have suspended it. */
export type HostSteps = Generator<undefined, void>;

/** Takes the result of the frame above, and returns its own. */
type Continuation = (result: number) => number;

/** A protected call. It receives the errors of the frames above. */
interface Catcher {
  recover(): void;
}

type Frame = Uint8Array | Continuation | Catcher;

/** Saved frames are not on the native stack, whose size would otherwise limit recursion. */
const FRAMES_MAX = 20_000;

export class CallStack {
  /** The `lua_State` of the running program or coroutine. */
  state = 0;
  /** Set to suspend the program at the next opportunity. */
  isSuspensionDue = false;
  /** Host functions on the stack, including the host's outermost call. */
  opaqueFrames = 1;
  /** Whether the stack is being unwound, or has been and is not yet resumed. */
  isSuspended = false;
  readonly #heap: LuaHeap;
  /** Outermost first. */
  readonly #frames: Frame[] = [];
  /** The frames of the current unwinding, innermost first. */
  readonly #unwound: Frame[] = [];

  constructor(heap: LuaHeap) {
    this.#heap = heap;
  }

  /** Whether the running host function is the only opaque frame. */
  get canSuspend(): boolean {
    return this.opaqueFrames === 1;
  }

  /** To be called just before the host returns to the interpreter. */
  suspendIfDue(): boolean {
    if (!this.isSuspensionDue || this.opaqueFrames > 0) return false;
    this.suspend();
    return true;
  }

  suspend(): void {
    this.isSuspensionDue = false;
    this.#setSuspended(true);
  }

  #setSuspended(isSuspended: boolean): void {
    this.isSuspended = isSuspended;
    this.#heap.words[ADDRESS.isUnwinding >> 2] = isSuspended ? 1 : 0;
  }

  /** Takes the frame that the interpreter has just saved. */
  saveInterpreterFrame(): void {
    const { bytes, words } = this.#heap;
    this.#unwound.push(bytes.slice(ADDRESS.frame, words[ADDRESS.frame >> 2]));
  }

  saveHostFrame(frame: Continuation | Catcher): void {
    this.#unwound.push(frame);
  }

  /** Calls into the interpreter, which may be suspended. The caller must check `isSuspended`. */
  enter<Argument, Result>(call: (argument: Argument) => Result, argument: Argument): Result {
    this.opaqueFrames--;
    try {
      return call(argument);
    } finally {
      this.opaqueFrames++;
    }
  }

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

  /**
   * Continues the program until it ends or is suspended again, and returns its result.
   *
   * @param resumeFrame runs the interpreter's frame at `ADDRESS.frame`
   */
  resume(resumeFrame: () => void): number {
    const frames = this.#frames;
    for (const frame of this.#unwound.splice(0).toReversed()) frames.push(frame);
    if (frames.length > FRAMES_MAX) throw new RangeError('the program is nested too deeply');
    this.#setSuspended(false);
    while (frames.length > 0 && !this.isSuspended) this.enter(this.#resumeInnermost, resumeFrame);
    return this.#heap.words[ADDRESS.result >> 2];
  }

  readonly #resumeInnermost = (resumeFrame: () => void): void => {
    const heap = this.#heap;
    const frame = this.#frames.pop();
    try {
      if (frame instanceof Uint8Array) {
        heap.bytes.set(frame, ADDRESS.frame);
        resumeFrame();
      } else if (typeof frame === 'function') {
        // The memory may grow meanwhile.
        const result = frame(heap.words[ADDRESS.result >> 2]);
        heap.words[ADDRESS.result >> 2] = result;
      }
    } catch (error) {
      if (error !== LONG_JUMP) throw error;
      this.#popCatcher().recover();
    }
  };

  #popCatcher(): Catcher {
    for (;;) {
      const frame = this.#frames.pop();
      invariant(frame !== undefined, 'an error of Lua has no protected call');
      if ('recover' in frame) return frame;
    }
  }
}
