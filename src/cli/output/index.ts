/**
 * Command output: data on stdout in the requested format, messages on stderr.
 *
 * Reading order: `output.ts` (one report), `report-stream.ts` (a series of them), `standard-output.ts`
 * (closed pipes and full disks). For terminals: `wrap.ts`, `paint.ts` and `colours.ts`, `progress.ts`,
 * and `repeatedly.ts` with `pause.ts` (polling).
 */
