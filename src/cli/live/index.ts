/**
 * `sim live`: plays a scenario's timeline against a cluster of real processes on loopback, while a
 * user's command runs against it.
 *
 * The timeline is planned before anything starts, and a step that cannot be played is refused then.
 * Process faults are signals. Network faults are rules that each member applies to its own sockets,
 * so nothing needs root. A separate guardian process removes every process and file of the run,
 * however this one ends.
 *
 * Start with `run.ts` (the whole run), `plan.ts` (what can be played) and `timeline.ts`.
 */
