/**
 * Lua 5.1 for scripts that run inside a node: no clock, no files, bounded memory and time.
 *
 * The reference interpreter runs as WebAssembly. Its loops are instrumented at load time, so that a
 * script can be aborted or suspended (`suspension/`) at any point. The host reads values directly from the interpreter's memory,
 * and `libraries/` implements Redis' additions (`cjson`, `cmsgpack`, `struct`, `bit`) in
 * TypeScript. Scripts see read-only globals, so they cannot affect each other.
 *
 * The binary is that of `wasmoon-lua5.1`, without its wrapper, and direct reads depend on that exact
 * build. Lua's hook is not used: it cannot interrupt pattern matching or sorting, nor yield in `pcall`.
 *
 * Start with `sandbox.ts`, then `machine.ts` and `metered.ts`.
 */
export { LUA_TYPE, type LuaHeap } from './heap.ts';
export * as wasm from './instructions.ts';
export type { LuaMachine } from './machine.ts';
export type { HostSteps } from './suspension/call-stack.ts';
export { STACK_SLOTS_MAX } from './stack.ts';
export { NUMBER_BYTES_MAX, putInteger } from './numbers.ts';
export { Sandbox, type LuaLibrary } from './sandbox.ts';
export { Instance, Module } from './web-assembly.ts';
export { RandomSequence } from './libraries/random.ts';
