/**
 * Load history for the console, and each tenant's daily usage.
 *
 * Both are computed from heartbeats and stored periodically, so a change of leader loses only what
 * was not stored yet. Start with `history-loop.ts` or `usage-loop.ts`.
 */
export { HistoryLoop } from './history-loop.ts';
export { UsageLoop } from './usage-loop.ts';
