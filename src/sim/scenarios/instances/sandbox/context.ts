/**
 * Which instance the running code belongs to, and the helpers that replace parts of Node.js for
 * instances only. The context follows promises and callbacks, so all other code in the process,
 * such as the test runner, reaches the real functions.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Sandbox } from './sandbox.ts';

export const context = new AsyncLocalStorage<Sandbox | undefined>();

/** Runs `body` as code that belongs to no instance. */
export const outside = <T>(body: () => T): T => context.run(undefined, body);

/** A call that an instance has made. */
export interface Call {
  readonly sandbox: Sandbox;
  readonly args: readonly unknown[];
  readonly self: unknown;
  /** Makes the call to the real function. */
  readonly real: () => unknown;
}

/** Replaced properties, which `restore` puts back. */
export class Patches {
  readonly #undo: Array<() => void> = [];

  define(owner: object, name: PropertyKey, descriptor: PropertyDescriptor): void {
    const own = Object.getOwnPropertyDescriptor(owner, name);
    const enumerable = own?.enumerable ?? false;
    Object.defineProperty(owner, name, { configurable: true, enumerable, ...descriptor });
    this.#undo.push(() => {
      if (own === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, own);
    });
  }

  /**
   * Sends the calls of instances to `handle`. A library that is loaded during a run may keep the
   * replacement for good, so `handle` must hold no state of the run. Skips a function that this
   * version of Node.js lacks.
   */
  intercept(owner: object, name: string, handle: (call: Call) => unknown): void {
    const original: unknown = Reflect.get(owner, name);
    if (typeof original !== 'function') return;
    const dispatch = (self: unknown, args: unknown[], real: () => unknown): unknown => {
      const sandbox = context.getStore();
      return sandbox === undefined ? real() : handle({ sandbox, args, self, real });
    };
    const value = new Proxy(original, {
      apply: (target, self, args) => dispatch(self, args, () => Reflect.apply(target, self, args)),
      construct: (target, args, newTarget) =>
        objectOf(dispatch(newTarget, args, () => Reflect.construct(target, args, newTarget))),
    });
    this.define(owner, name, { value, writable: true });
  }

  /** Gives instances their own value of a constant. */
  override(owner: object, name: string, read: (sandbox: Sandbox) => unknown): void {
    const real: unknown = Reflect.get(owner, name);
    const get = (): unknown => {
      const sandbox = context.getStore();
      return sandbox === undefined ? real : read(sandbox);
    };
    this.define(owner, name, { get });
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).toReversed()) undo();
  }
}

/** The value if it is an object, or else an empty one. */
export const objectOf = (value: unknown): object =>
  (typeof value === 'object' && value !== null) || typeof value === 'function' ? value : {};

/** A property of a value of unknown shape. */
export const fieldOf = (value: unknown, name: PropertyKey): unknown =>
  Reflect.get(objectOf(value), name);

/** Calls a value if it is a function. */
export function invoke(callback: unknown, args: readonly unknown[], self?: unknown): unknown {
  return typeof callback === 'function' ? Reflect.apply(callback, self, args) : undefined;
}
