/**
 * The machinery for executing commands. The commands themselves are in `../commands`.
 *
 * Each command has a spec, from which arity, key positions, ACL categories and documentation are
 * derived. A request is looked up in the command table, admitted (`../admission`), and run with the
 * node's single reused `Call`, through which it reads keys, reports changes and replies.
 *
 * Most commands finish in one event loop turn. Transactions and scripts run atomically, within
 * memory and time limits; long ones lock their namespace and run in slices. Commands on large
 * collections run incrementally on a snapshot, and other clients are served between their steps.
 *
 * Start with `command.ts` and `call.ts`; then `atomic-execution.ts` for atomic execution.
 */
export { Call } from './call.ts';
export { commandOf, type Command } from './command.ts';
export { CommandTable } from './command-table.ts';
export { Databases } from './numbered-databases.ts';
export { ERRORS } from './errors.ts';
export { failureOf } from './failure.ts';
export { LongCommands } from './long-commands.ts';
export { resolve } from './refusal.ts';
export type { RequestArguments } from './request.ts';
export { AtomicExecution } from './atomic-execution.ts';
export { Suspensions } from './suspensions.ts';
export { WrongTypeError } from './wrong-type.ts';
export type { QueuedRequest } from './transaction.ts';
