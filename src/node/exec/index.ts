/**
 * The machinery for executing commands. The commands themselves are in `../commands`.
 *
 * Each command has a spec, from which arity, key positions, ACL categories and documentation are
 * derived. A request is looked up in the command table, admitted (`../admission`), and run with the
 * node's single reused `Call`, through which it reads keys, reports changes and replies.
 *
 * Every request takes effect at one moment. Most finish in one event loop turn. A longer one holds its
 * namespace until it ends (`suspensions.ts`), unless it only reads a snapshot (`reading.ts`).
 *
 * Start with `command.ts` and `call.ts`; then `work.ts` and `atomic-execution.ts` for long work.
 */
export { AtomicExecution } from './atomic-execution.ts';
export type { Call } from './call.ts';
export { commandOf, type Command } from './command.ts';
export { CommandTable } from './command-table.ts';
export { ERRORS } from './errors.ts';
export { LongReads } from './long-reads.ts';
export { Databases } from './numbered-databases.ts';
export { Suspensions } from './suspensions.ts';
export { Transactions } from './transaction.ts';
export { WorkingMemory } from './working-memory.ts';
