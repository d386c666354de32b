/**
 * The HTTP server of a meta peer: the admin API, metrics and the console.
 *
 * Routes are generated from the table of admin operations. Any peer authenticates a request and
 * passes it to the leader as an RPC, so both transports run the same code.
 *
 * Start with `server.ts`, then `access.ts`.
 */
export { startHttp } from './server.ts';
