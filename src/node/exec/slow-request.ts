/** Copies a slow request for the log, with arguments truncated and secrets redacted. */
import { DEFAULT_TENANT, formatAddress } from '../../model/index.ts';
import { excerpt } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import { isSecretArgument, REDACTED } from './secret-arguments.ts';

/** A copy of a request, which outlives its input buffer. */
export interface SlowRequest {
  readonly atSeconds: number;
  readonly arguments: readonly Buffer[];
  readonly address: string;
  readonly clientName: string;
  readonly command: string;
  readonly tenant: string;
  /** A prefix of its first key, if it has one. */
  readonly key: Buffer | undefined;
  readonly isKeyCut: boolean;
}

const ARGUMENTS_MAX = 32;
const ARGUMENT_BYTES_MAX = 128;
const KEY_BYTES_MAX = 64;
const NAME_LENGTH_MAX = 1024;

export function describeRequest(call: Call): SlowRequest {
  const { command, session } = call;
  const key = command === undefined || command.isOfChannels ? 0 : command.keysOf(call).first;
  const start = key === 0 ? 0 : call.starts[key];
  const length = key === 0 ? 0 : call.length(key);
  return {
    atSeconds: Math.floor(call.nowMs / 1000),
    arguments: shorten(call),
    address: formatAddress(session.connection.remote),
    clientName: excerpt(session.labels.name, NAME_LENGTH_MAX),
    command: command?.fullName ?? '',
    tenant: session.namespace?.tenant.record.name ?? DEFAULT_TENANT,
    key:
      key === 0
        ? undefined
        : Buffer.from(call.bytes.slice(start, start + Math.min(length, KEY_BYTES_MAX))),
    isKeyCut: length > KEY_BYTES_MAX,
  };
}

function shorten(call: Call): Buffer[] {
  const shown = call.count > ARGUMENTS_MAX ? ARGUMENTS_MAX - 1 : call.count;
  const kept = Array.from({ length: shown }, (_, index) => {
    if (isSecretArgument(call, index)) return Buffer.from(REDACTED);
    const extra = call.length(index) - ARGUMENT_BYTES_MAX;
    if (extra <= 0) return call.copy(index);
    const start = call.starts[index];
    const head = Buffer.from(call.bytes.slice(start, start + ARGUMENT_BYTES_MAX));
    return Buffer.concat([head, Buffer.from(`... (${extra} more bytes)`)]);
  });
  if (shown < call.count) {
    kept.push(Buffer.from(`... (${call.count - shown} more arguments)`));
  }
  return kept;
}
