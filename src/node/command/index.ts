/**
 * What a command is, and how one is carried out. The commands themselves are in `../commands`.
 *
 * Reading order: `command.ts` (a row of the table), `groups.ts`, `command-table.ts`,
 * `command-description.ts` (what `COMMAND` tells), `request-keys.ts`, `scan-size.ts`, `request.ts` and `call.ts` (one command being
 * carried out), `numbers.ts` and `glob.ts` (how arguments are read), `errors.ts`, `wrong-type.ts`,
 * `failure.ts` (what throws), `refusal.ts` (unknown commands), `secret-arguments.ts`, `numbered-databases.ts` (what commands work on),
 * `transaction.ts` and `steps.ts` (several as one) with `memory-check.ts`, `growth.ts`, `time-budget.ts` and
 * `interruptions.ts` (their limits), `long-commands.ts` (one in several turns of the
 * event loop) with `long-reply.ts`, and `work-in-steps.ts` with `sort-in-steps.ts` (what is done with large
 * collections), `store-in-steps.ts`, `maker.ts` and `key-holds.ts`.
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
export { Steps } from './steps.ts';
export { WrongTypeError } from './wrong-type.ts';
export type { QueuedRequest } from './transaction.ts';
