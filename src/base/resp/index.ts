/**
 * RESP2 and RESP3, for servers and clients, over byte ranges of the caller's buffers.
 *
 * A server pushes received chunks into a `RequestReader`, which parses them in place, and writes
 * replies straight into an output buffer. A client encodes requests the same way, and gets values
 * from a `ReplyParser`. The skimmers only find boundaries, for key prefetching and load generators.
 * `ClientConnection` is a pipelined client for all uses except the hot paths of the proxy and SDK.
 *
 * Guarantees:
 * - A byte stream gives the same requests, replies and errors however it is split into chunks.
 * - Memory is bounded by the bytes received, never by a declared length.
 * - On the server, a request costs no allocation, string, closure or exception.
 *
 * Start with `request-parser.ts`, `writer.ts` and `reply-parser.ts`.
 */

export * from './client-connection.ts';
export * from './integer.ts';
export * from './limits.ts';
export * from './reply-parser.ts';
export * from './reply-skimmer.ts';
export * from './reply.ts';
export * from './request-encoder.ts';
export * from './request-parser.ts';
export * from './request-reader.ts';
export * from './request-skimmer.ts';
export * from './writer.ts';
