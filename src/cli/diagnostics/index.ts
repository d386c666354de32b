/**
 * Support for the troubleshooting commands: `status`, `doctor`, `why` and `top`. They combine the
 * meta leader's view with direct queries to the nodes. Without a leader, `status` and `doctor`
 * still ask the nodes whether the cache is serving. Missing data is reported as unknown.
 *
 * Start with `health-command.ts` and `diagnosis.ts`.
 */
