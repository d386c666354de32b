/**
 * The real network with TLS, for servers and those who call them.
 *
 * Read `certificate-files.ts` (what people give), `credentials.ts` (what a process makes of it) and
 * `secure-network.ts`, with `first-bytes.ts`, `over-tcp.ts` and `handshake-error.ts`;
 * `secure-http.ts` is the same for HTTP.
 * `secure-client.ts` is for services, and `certificate-maker.ts` for `cachectl cert`: both are loaded only where
 * they are needed.
 */
export { Credentials, type CallerFiles } from './credentials.ts';
export { serveHttps } from './secure-http.ts';
export { SecureNetwork } from './secure-network.ts';
