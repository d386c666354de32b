/**
 * Runs servers as child processes, for `--processes` and for `cachectl dev`. A plan gives each
 * child its flags, ports and share of the memory. A process group starts the children in stages,
 * restarts any that dies, and stops them in reverse order. A child exits when its parent does.
 *
 * Start with `serve-together.ts`, `process-group.ts` and `local-part.ts` (one child).
 */
