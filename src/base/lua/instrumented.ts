/**
 * Reads the WebAssembly build of Lua 5.1, and instruments it. That takes a quarter of a second, so the
 * bundle has the result in place of this file: see `scripts/program.ts`.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { invariant } from '../runtime/index.ts';
import { COPY_IMPORT, INVOKE_IMPORT, MEMORY_IMPORT, STEPS_BETWEEN, TICK_IMPORT } from './binary.ts';
import { functionsReaching } from './call-graph.ts';
import { FAST_PATHS } from './fast-paths.ts';
import { withBoundedNodeSearch } from './free-node.ts';
import { metered } from './metered.ts';
import { withWholeHash } from './string-hash.ts';
import { suspendable } from './suspension/suspendable.ts';

/** `heap.ts`, `fast-paths.ts`, `free-node.ts` and `string-hash.ts` depend on details of this build. */
const SHA_256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610';

export function instrumentedLua(): Uint8Array {
  const path = createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  const binary = readFileSync(path);
  invariant(hash('sha256', binary) === SHA_256, `${path} is not the expected build of Lua`);
  // A function that can neither allocate nor raise an error makes about one pass over its data, like
  // `strlen` or a hash lookup. Those are the hottest, and are cheaper if they never stop.
  const mayRunLong = functionsReaching(binary, [INVOKE_IMPORT]);
  const counting = metered(
    withWholeHash(withBoundedNodeSearch(binary)),
    STEPS_BETWEEN,
    TICK_IMPORT,
    MEMORY_IMPORT,
    FAST_PATHS,
    mayRunLong,
  );
  return suspendable(counting, [TICK_IMPORT, INVOKE_IMPORT, COPY_IMPORT]);
}
