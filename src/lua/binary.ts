/** Lua 5.1 itself, compiled to WebAssembly: a part of the program's code, read as an import would be. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { metered } from './metered.ts';
import { Module, type WasmModule } from './web-assembly.ts';

/** Rounds of its loops between two calls of `LOOK_IMPORT`: less than a millisecond. */
export const STEPS_BETWEEN = 10_000;
export const MEMORY_IMPORT = 'memory';
/** By which it asked for the time, which it gets from nobody. */
export const LOOK_IMPORT = 'emscripten_date_now';

let compiled: WasmModule | undefined;

/** Compiled at the first call. */
export function luaModule(): WasmModule {
  const path = createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  compiled ??= new Module(metered(readFileSync(path), STEPS_BETWEEN, LOOK_IMPORT, MEMORY_IMPORT));
  return compiled;
}
