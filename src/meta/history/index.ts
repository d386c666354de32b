/**
 * Load history for the console, and each tenant's daily usage.
 *
 * Both are stored periodically. A change of leader loses the history that was not stored yet, but
 * no usage. Start with `history-loop.ts` or `usage-loop.ts`.
 */
export { HistoryLoop } from './history-loop.ts';
export { UsageLoop } from './usage-loop.ts';
