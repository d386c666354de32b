/**
 * The global variables of one instance: its `process`, and those that its program defines, as in
 * `globalThis.redis ??= new Redis()`. Each is a property of the real global object that answers
 * according to the instance that reads it.
 */
import { EventEmitter } from 'node:events';
import process from 'node:process';
import { context, type Patches } from './context.ts';
import type { Sandbox } from './sandbox.ts';

let run: { readonly patches: Patches; readonly names: Set<PropertyKey> } | undefined;

export function patchGlobals(patches: Patches): void {
  run = { patches, names: new Set() };
  separate('process');
}

function separate(name: PropertyKey): void {
  if (run === undefined || run.names.has(name)) return;
  run.names.add(name);
  let shared: unknown = Reflect.get(globalThis, name);
  run.patches.define(globalThis, name, {
    get: () => {
      const own = context.getStore()?.globals;
      return own?.has(name) === true ? own.get(name) : shared;
    },
    set: (value: unknown) => {
      const own = context.getStore()?.globals;
      if (own === undefined) shared = value;
      else own.set(name, value);
    },
  });
}

/** The `globalThis` of a program's modules. */
export function globalObjectOf({ globals }: Sandbox): object {
  const keep = (name: PropertyKey, value: unknown): boolean => {
    if (Object.getOwnPropertyDescriptor(globalThis, name)?.configurable === false) return false;
    separate(name);
    globals.set(name, value);
    return true;
  };
  return new Proxy(globalThis, {
    get: (real, name): unknown => Reflect.get(real, name),
    set: (real, name, value) => keep(name, value) || Reflect.set(real, name, value),
    defineProperty: (real, name, descriptor) =>
      ('value' in descriptor &&
        descriptor.configurable !== false &&
        keep(name, descriptor.value)) ||
      Reflect.defineProperty(real, name, descriptor),
    deleteProperty: (_, name) => keep(name, undefined),
  });
}

/** An object that inherits from the real `process`, but has its own listeners. */
export function ownProcess(): EventEmitter {
  const own = new EventEmitter();
  const methods = Object.getOwnPropertyDescriptors(EventEmitter.prototype);
  Object.defineProperties(own, { ...methods, ...Object.getOwnPropertyDescriptors(own) });
  Object.setPrototypeOf(own, process);
  return own;
}
