/**
 * Clients' scripts: `src/lua` runs them, and they are given the node's commands here.
 *
 * Reading order: `scripts.ts` (how one is kept and carried out), `shebang.ts` (what it says of itself),
 * `time-limit.ts`, `spare-memory.ts`, `redis-library.ts` (what it may call), `script-request.ts` and `reply-to-lua.ts` (a
 * command that it calls), `lua-to-reply.ts` (what it returns).
 */
export { Scripts, type Script } from './scripts.ts';
