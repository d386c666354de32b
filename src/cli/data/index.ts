/**
 * Support for commands that connect to cache nodes as clients: `kv` and `bench`. They find a node
 * from an address, from the meta peers or on this machine, and use TLS if a CA is configured.
 *
 * Start with `data-client.ts`.
 */
