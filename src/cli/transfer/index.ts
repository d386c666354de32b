/**
 * Support for `import` and `export`.
 *
 * Reading order: `transfer-command.ts` (what both commands do), `endpoints.ts` (how the two sides are
 * named), `tenant-access.ts` (namespaces), `selection-flags.ts`, `notices.ts` (what a transfer leaves out),
 * `files.ts`, `backup-file.ts` and `transfer-report.ts`.
 */
