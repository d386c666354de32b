/**
 * Code shared by all commands, so that a command only parses its arguments, calls a library and
 * prints.
 *
 * It provides one output format (`output/`), one way to fail, with an exit code for each error
 * (`failure.ts`), and one way to pass settings (`input/`). Each other folder supports one group of
 * commands. No index here re-exports anything: a command imports single files, so that it starts
 * quickly.
 *
 * Start with `main.ts` (the entry point) and `base-command.ts`, and then read a command, such as
 * `version`.
 */
