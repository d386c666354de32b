/**
 * The host's side of suspension: the frames of a suspended program, and the rules for when it may
 * be suspended. See `suspendable.ts` for the interpreter's side.
 *
 * A host function is opaque: JavaScript cannot save its frame, so the program is not suspended
 * while one is on the stack. A request to suspend then takes effect when it returns. A host
 * function that runs Lua code for long does so through `enter`, and continues in a callback.
 */
import { invariant } from '../../runtime/index.ts';
import type { LuaHeap } from '../heap.ts';
import { ADDRESS } from './layout.ts';

/** Implements `longjmp`: a Lua error on its way to its handler. */
export const LONG_JUMP = new Error('an error of Lua');

/** Takes the result of the frame above, and returns its own. */
export type Continuation = (result: number) => number;

/** A protected call. It receives the errors of the frames above. */
interface Catcher {
  recover(): void;
}

type Frame = Uint8Array | Continuation | Catcher;

/** Saved frames are not on the native stack, whose size would otherwise limit recursion. */
const FRAMES_MAX = 20_000;

export class CallStack {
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
