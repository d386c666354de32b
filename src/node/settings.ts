/** Settings that can change at run time. The docs are generated from the frozen defaults. */
import type { PolicyName } from '../engine/index.ts';
import { REQUEST_LIMITS, type RequestLimits } from '../base/resp/index.ts';

export interface NodeSettings {
  /** The memory limit for keys, values, index and eviction state, in bytes. */
  memoryBytes: number;
  policy: PolicyName;
  /** The password for `AUTH`; empty for none. */
  secret: string;
  /** The longest value, in bytes. */
  valueBytesMax: number;
  /** The longest key, in bytes. */
  keyBytesMax: number;
  /** Arguments of one command. */
  argumentCountMax: number;
  /** Bytes of one command with all its arguments. */
  requestBytesMax: number;
  /** Bytes of an inline command. */
  inlineBytesMax: number;
  /** Bytes of unfinished commands, over all clients. */
  inputBytesMax: number;
  /** Concurrent connections. */
  clientsMax: number;
  /** The node stops reading from a client that has this much unread output. */
  outputBytesPaused: number;
  /** A client with this much unread output is disconnected. */
  outputBytesMax: number;
  /** Unread output of all clients. Above it, the client with the most is disconnected. */
  unreadBytesMax: number;
  /** A client whose output stays unread for this long is disconnected. 0: never. */
  outputTimeoutMs: number;
  /** A client that is silent for this long is disconnected. 0: never. */
  idleTimeoutMs: number;
  /** A client that is silent for this long in the middle of a command is disconnected. */
  requestTimeoutMs: number;
  /** Commands that take this long or longer are put into the slow log. Negative: none. */
  slowlogUs: number;
  /** Entries that the slow log keeps. */
  slowlogLength: number;
  /** The threshold for latency events. 0 disables them. */
  latencyThresholdMs: number;
  /** Keys whose readers are remembered for invalidation. */
  trackingKeysMax: number;
  /** The keyspace notifications to publish, in the notation of `notify-keyspace-events`. */
  keyspaceEvents: string;
  /** CPU time after which a transaction or a script that has not written is stopped. */
  scriptMsMax: number;
  /** The same for one that has written. */
  scriptHardMsMax: number;
  /** Memory of the scripts of one tenant. */
  scriptBytesMax: number;
  /** Operations sampled per second to find hot keys. 0 disables sampling. */
  hotKeySamples: number;
  /** Reads per second that make a key hot: clients may cache it or use replicas. 0: never. */
  hotKeyRate: number;
}

export const NODE_SETTINGS: Readonly<NodeSettings> = Object.freeze({
  memoryBytes: 256 * 1024 * 1024,
  policy: 'tinylfu',
  secret: '',
  valueBytesMax: 64 * 1024 * 1024,
  keyBytesMax: 64 * 1024,
  argumentCountMax: REQUEST_LIMITS.argumentCountMax,
  /** Large enough for any allowed value; `inputBytesMax` limits the total. */
  requestBytesMax: 1024 * 1024 * 1024,
  inlineBytesMax: REQUEST_LIMITS.lineBytesMax,
  inputBytesMax: 256 * 1024 * 1024,
  clientsMax: 20_000,
  outputBytesPaused: 1024 * 1024,
  outputBytesMax: 1024 * 1024 * 1024,
  unreadBytesMax: 256 * 1024 * 1024,
  outputTimeoutMs: 60_000,
  idleTimeoutMs: 0,
  requestTimeoutMs: 60_000,
  slowlogUs: 10_000,
  slowlogLength: 128,
  latencyThresholdMs: 0,
  trackingKeysMax: 1_000_000,
  keyspaceEvents: '',
  scriptMsMax: 500,
  scriptHardMsMax: 10_000,
  scriptBytesMax: 64 * 1024 * 1024,
  hotKeySamples: 2000,
  hotKeyRate: 1000,
});

export function requestLimits(settings: NodeSettings): RequestLimits {
  return {
    argumentCountMax: settings.argumentCountMax,
    argumentBytesMax: Math.max(settings.valueBytesMax, settings.keyBytesMax),
    requestBytesMax: settings.requestBytesMax,
    lineBytesMax: settings.inlineBytesMax,
  };
}

/** Names the setting that a request exceeded, given the parser's error. */
export function tooSmallSettingOf(errorText: string): string {
  return errorText.startsWith('request') ? ' (max-request-size)' : ' (max-value-size)';
}
