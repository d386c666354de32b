/**
 * User input: flags, arguments, environment variables, files and prompts. A `Kind` defines how one
 * type of value is parsed and printed, so that every source accepts the same syntax and gives the
 * same errors. A setting has one name as a flag, a variable and a file entry.
 *
 * Start with `kinds.ts` and `settings.ts`.
 */
