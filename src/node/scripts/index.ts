/**
 * Clients' scripts: `src/lua` runs them, and they are given the node's commands here.
 *
 * Reading order: `scripts.ts` (how one is executed), `script-cache.ts` (how they are kept),
 * `shebang.ts` (what it says of itself),
 * `spare-memory.ts`, `redis-library.ts` (what it may call), `script-request.ts` and `reply-to-lua.ts` (a
 * command that it calls), `lua-to-reply.ts` (what it returns). `node-host.ts` connects a machine with the node.
 * Functions: `function-libraries.ts` (how they are kept), `library-edits.ts` and `library-loader.ts`.
 */
export { SHA_LENGTH, type Script } from './script-cache.ts';
export {
  FunctionLibraries,
  LIBRARIES_TOO_LARGE,
  type FoundFunction,
} from './function-libraries.ts';
export { adding, deleting, type LibraryEdit } from './library-edits.ts';
export { Scripts, tenantOf } from './scripts.ts';
