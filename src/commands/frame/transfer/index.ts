/**
 * Support for `import` and `export`.
 *
 * Reading order: `transfer-command.ts` (what both commands do), `endpoints.ts` (how the two sides are
 * named), `files.ts` and `transfer-report.ts`.
 */
