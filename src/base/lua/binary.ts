/**
 * Loads the WebAssembly build of Lua 5.1. It is part of the program, and is read like an import.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { invariant } from '../runtime/index.ts';
import { FAST_PATHS } from './fast-paths.ts';
import { metered } from './metered.ts';
import { Module, type WasmModule } from './web-assembly.ts';

/** Loop iterations between two calls of `TICK_IMPORT`: under a millisecond. */
export const STEPS_BETWEEN = 10_000;
export const MEMORY_IMPORT = 'memory';
/** The build's clock import, reused as the step callback. Scripts get no clock. */
export const TICK_IMPORT = 'emscripten_date_now';

/** `heap.ts` and `fast-paths.ts` depend on details of this build. */
const SHA_256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610';

let compiled: WasmModule | undefined;

/** Compiled at the first call. */
export function luaModule(): WasmModule {
  if (compiled !== undefined) return compiled;
  const path = createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  const binary = readFileSync(path);
  invariant(hash('sha256', binary) === SHA_256, `${path} is not the expected build of Lua`);
  compiled = new Module(metered(binary, STEPS_BETWEEN, TICK_IMPORT, MEMORY_IMPORT, FAST_PATHS));
  return compiled;
}
