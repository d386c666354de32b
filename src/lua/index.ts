/**
 * Lua 5.1 for scripts that run inside a node: no clock, no files, bounded memory and time.
 *
 * Reading order:
 * - `binary.ts`, `web-assembly.ts` and `metered.ts`: the program, and how it is ended wherever it is.
 * - `instructions.ts`, `fast-paths.ts` and `shortcuts.ts`: WebAssembly of our own, which makes it faster.
 * - `interpreter.ts`: Lua itself.
 * - `machine.ts`: its stack, with `heap.ts` (how its values are stored) and `numbers.ts`.
 * - `sandbox.ts`: the world that a script sees.
 * - `libraries/`: what Redis adds to Lua, which is `libraries/json.ts` (`cjson`) with
 *   `libraries/json-reader.ts`, `libraries/table-builder.ts` and `libraries/json-writer.ts`,
 *   `libraries/message-pack.ts` (`cmsgpack`)
 *   with `libraries/message-pack-writer.ts`, `libraries/struct.ts` and `libraries/bit.ts`; and where Lua's own functions differ:
 *   `libraries/integers.ts`, `libraries/random.ts` and `libraries/chunks.ts`.
 *   `libraries/shared-tables.ts` keeps scripts apart, and `libraries/string-argument.ts` reads parts of
 *   long strings.
 */
export { LUA_TYPE, type LuaHeap } from './heap.ts';
export * as wasm from './instructions.ts';
export { STACK_SLOTS_MAX, type LuaMachine } from './machine.ts';
export { NUMBER_BYTES_MAX, putInteger } from './numbers.ts';
export { Sandbox, type LuaLibrary } from './sandbox.ts';
export { Instance, Module, type WasmMemory as LuaMemory } from './web-assembly.ts';
