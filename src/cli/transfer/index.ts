/**
 * Support for `import` and `export`, which differ only in which side is cachectl. A transfer has
 * one part for each namespace. Both sides of every part are checked, and the user is asked, before
 * the first write. The copying itself is in `src/tools/transfer`.
 *
 * Start with `transfer-command.ts` and `endpoints.ts`.
 */
