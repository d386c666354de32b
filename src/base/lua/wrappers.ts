/** Replaces built-in functions with host functions that call them. Errors still name the original. */
import { invariant } from '../runtime/index.ts';
import type { Callables, LuaExports } from './interpreter.ts';
import { addShortcuts, ALWAYS, NEVER, type Condition } from './shortcuts.ts';
import type { LuaHeap } from './heap.ts';

type Hook = (argumentCount: number) => void;

interface Wrapped {
  readonly original: number;
  readonly wrapper: number;
  readonly hooks: Hook[];
  readonly conditions: Condition[];
}

export interface WrappersHost {
  readonly exports: LuaExports;
  readonly heap: LuaHeap;
  readonly callables: Callables<(argumentCount: number) => number>;
  /** The address of a function in the table on top. */
  closureOf(name: string): number;
  /** Calls a built-in function with the current arguments, then `next` with its result count. */
  callThen(builtIn: (state: number) => number, next: (results: number) => number): number;
}

export class Wrappers {
  readonly #host: WrappersHost;
  /** By the address of the function. */
  readonly #wrapped = new Map<number, Wrapped>();

  constructor(host: WrappersHost) {
    this.#host = host;
  }

  /**
   * Wraps a built-in function of the table on top. The wrapper must return what `original` returns,
   * and do any later work in `next`, because the program may be suspended in between.
   *
   * @param needless the condition under which the wrapper is skipped; see `finish`
   */
  wrap(
    name: string,
    around: (original: (next?: (results: number) => number) => number) => number,
    needless = NEVER,
  ): void {
    const host = this.#host;
    const closure = host.closureOf(name);
    const original = host.heap.codeOf(closure);
    const builtIn = host.exports.__indirect_function_table.get(original);
    const callOriginal = (next = unchanged): number => host.callThen(builtIn, next);
    const hooks: Hook[] = [];
    const wrapper = host.callables.add((count) => {
      for (const hook of hooks) hook(count);
      return around(callOriginal);
    });
    invariant(!this.#wrapped.has(closure), 'the function is already wrapped');
    this.#wrapped.set(closure, { original, wrapper, hooks, conditions: [needless] });
  }

  /** Adds a hook that runs before the function, and may change its arguments. See `wrap`. */
  prepend(name: string, before: Hook, needless = NEVER): void {
    const closure = this.#host.closureOf(name);
    if (!this.#wrapped.has(closure)) this.wrap(name, (original) => original(), ALWAYS);
    this.#wrapped.get(closure)?.hooks.unshift(before);
    this.#wrapped.get(closure)?.conditions.push(needless);
  }

  /** Puts all wrappers into effect, each behind a shortcut. */
  finish(): void {
    const { exports, heap } = this.#host;
    let entry = addShortcuts(exports, [...this.#wrapped.values()]);
    for (const closure of this.#wrapped.keys()) heap.setCode(closure, entry++);
    this.#wrapped.clear();
  }
}

const unchanged = (results: number): number => results;
