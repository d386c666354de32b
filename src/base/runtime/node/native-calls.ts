/**
 * Binds C functions of the running process through `node:ffi`.
 *
 * Its functions check their arguments in wrappers that all share one body, so V8 can neither specialize
 * them nor call C directly: a call takes 450 ns instead of 50. A server therefore runs with
 * `--expose-internals`, and takes the functions from beneath the wrappers. Without that flag, or if the
 * internals change, the wrapped functions do the same.
 */
import type * as Ffi from 'node:ffi';

/** The warnings that these modules are unstable are not ones that an operator could act on. */
function quietly<Result>(load: () => Result): Result {
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {};
  try {
    return load();
  } finally {
    process.emitWarning = emitWarning;
  }
}

const member = (holder: unknown, name: string): unknown =>
  holder === undefined || holder === null ? undefined : Reflect.get(Object(holder), name);

/** `DynamicLibrary.prototype.getFunction`, before loading `node:ffi` replaces it. */
function findUnwrapped(): unknown {
  const bindingOf = member(process.getBuiltinModule('internal/test/binding'), 'internalBinding');
  if (typeof bindingOf !== 'function') return undefined;
  try {
    const binding: unknown = Reflect.apply(bindingOf, undefined, ['ffi']);
    return ['DynamicLibrary', 'prototype', 'getFunction'].reduce(member, binding);
  } catch {
    return undefined;
  }
}

interface Loaded {
  readonly ffi: typeof Ffi;
  /** The process itself: Node.js, with libc, libuv and OpenSSL. */
  readonly lib: Ffi.DynamicLibrary;
  readonly getUnwrapped: unknown;
}

let loaded: Loaded | undefined;

/** Throws if Node.js has no `node:ffi`. */
export const native = (): Loaded =>
  (loaded ??= quietly(() => {
    const getUnwrapped = findUnwrapped();
    const ffi = process.getBuiltinModule('node:ffi');
    return { ffi, lib: new ffi.DynamicLibrary(null), getUnwrapped };
  }));

export const signature = <
  const Result extends Ffi.ReturnType,
  const Arguments extends Ffi.ArgumentType[],
>(
  result: Result,
  ...args: Arguments
) => ({ return: result, arguments: args });

/** For a function that is called for each request. It must not call back into JavaScript. */
export function bindDirect<
  const Result extends 'i32' | 'u64',
  const Arguments extends Array<'i32' | 'u64'>,
>(name: string, result: Result, ...args: Arguments) {
  const { lib, getUnwrapped } = native();
  const types = signature(result, ...args);
  const wrapped = lib.getFunction(name, types);
  if (typeof getUnwrapped !== 'function') return wrapped;
  const direct: unknown = Reflect.apply(getUnwrapped, lib, [name, types]);
  // Other functions take their arguments from a buffer that only the wrapper fills.
  const isPlain = (found: unknown): found is typeof wrapped =>
    typeof found === 'function' &&
    Object.getOwnPropertySymbols(found).some(({ description }) =>
      /fast.*arg/i.test(`${description}`),
    );
  return isPlain(direct) ? direct : wrapped;
}
