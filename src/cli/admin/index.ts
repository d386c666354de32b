/**
 * Support for commands that call the admin API. Such a command extends `AdminCommand`, which
 * selects the cluster from flags, the environment or a context, sends operations to the meta
 * leader, and prints their warnings. The command then turns the result into a report.
 *
 * Start with `admin-command.ts`, `cluster-target.ts` and `admin-views.ts`.
 */
