/**
 * Support for commands that read and write keys.
 *
 * Reading order: `data-client.ts` (connection settings and the SDK client), `node-access.ts` (a
 * node's port and network, with or without TLS), and for `bench`, `load-flags.ts` and
 * `bench-report.ts`.
 */
