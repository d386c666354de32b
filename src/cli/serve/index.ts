/**
 * Runs a node, a proxy or a meta peer in this process.
 *
 * Reading order:
 * - Nodes and proxies: `serve-clients.ts`, `node-settings.ts` and `proxy-settings.ts`, `running-node.ts`,
 *   `held-address.ts`, `data-directory.ts`. Start-up checks: `machine-fit.ts`, `announced-host.ts`, `joining.ts`.
 * - Meta peers: `meta-settings.ts`, `running-meta.ts`, `alert-webhook.ts`, and for external stores
 *   `store-address.ts` and `store-network.ts`.
 * - All servers: `until-stopped.ts` (signals), `last-resort.ts` (unhandled stream errors),
 *   `listen-error.ts`, `run-record.ts` (reports an unclean exit at the next start).
 *
 * The console's key browser, in a meta peer: `key-browser.ts` with `value-pages.ts`.
 */
