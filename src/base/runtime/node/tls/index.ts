/**
 * The real network with TLS, for servers and their clients.
 *
 * Certificate files are validated up front and reloaded without a restart. Cluster members
 * authenticate each other by a reserved DNS name in their certificates. A port detects TLS from a
 * connection's first byte, so a cluster can switch to TLS one member at a time. The TLS client and
 * the certificate maker are slow to load, so they are not exported here.
 *
 * Two stacks implement TLS itself: `ffi/` where it is available, and `node-stack.ts`.
 *
 * Start with `credentials.ts`, then `secure-network.ts`.
 */
export { Credentials, type CallerFiles } from './credentials.ts';
export { loadFfiStack } from './ffi/index.ts';
export { serveHttps } from './secure-http.ts';
export { SecureNetwork, type ClientCertificates } from './secure-network.ts';
