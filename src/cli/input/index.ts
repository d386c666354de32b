/**
 * User input: flags, arguments, environment variables, files and prompts.
 *
 * Reading order: `kinds.ts` (how each type of value is parsed and printed), `flags.ts` and `arguments.ts`
 * (those types for oclif), `settings.ts` with `settings-file.ts` (one name for a flag, a variable and a
 * file entry), `input.ts` (files and standard input), `confirm.ts`.
 */
