/**
 * Runs a node, a proxy or a meta peer in this process. It turns settings into options, checks them
 * against the machine, connects the server to the real runtime, and handles signals and shutdown.
 *
 * Start with `serve-clients.ts` (nodes and proxies) and `running-meta.ts` (meta peers).
 */
