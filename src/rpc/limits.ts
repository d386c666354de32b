/** Limits on the resources that one side can make the other hold. */

export interface RpcServerLimits {
  /** One message either way. A longer request is refused, a longer answer becomes an error. */
  readonly messageBytesMax: number;
  /** Unanswered calls per session. Further ones are refused as overloaded. */
  readonly callsMax: number;
  /** Unsent output per session. Beyond it, the client is disconnected. */
  readonly outputBytesMax: number;
  /** A session that sends nothing for this long, not even a ping, is closed. */
  readonly idleTimeoutMs: number;
  /** Further connections get an error and are closed. */
  readonly sessionsMax: number;
}

/** A list of 10,000 tenants is about 4 MiB; a map of 16,384 shards about 3 MiB. */
export const RPC_SERVER_LIMITS: RpcServerLimits = Object.freeze({
  messageBytesMax: 64 * 1024 * 1024,
  callsMax: 1024,
  outputBytesMax: 128 * 1024 * 1024,
  idleTimeoutMs: 60_000,
  sessionsMax: 10_000,
});

export interface RpcClientLimits {
  /** Unsettled calls. Further ones fail as overloaded. */
  readonly callsMax: number;
  /** One message from the server; a longer one ends the connection. */
  readonly messageBytesMax: number;
  /** Unsent output. Beyond it, calls fail as overloaded. */
  readonly outputBytesMax: number;
  /** The longest backoff between rounds. The actual delay is a random part of it. */
  readonly retryMsMax: number;
}

export const RPC_CLIENT_LIMITS: RpcClientLimits = Object.freeze({
  callsMax: 1024,
  messageBytesMax: 128 * 1024 * 1024,
  outputBytesMax: 128 * 1024 * 1024,
  retryMsMax: 200,
});
