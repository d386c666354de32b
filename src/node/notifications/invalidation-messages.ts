/** Encodes the invalidations of client-side caching. One that many clients get is encoded once. */
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeNull,
  writePushHeader,
  type RespVersion,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import { SharedMessages } from '../connection/shared-messages.ts';

type Keys = readonly Uint8Array[];

/** Broadcast lists of this many keys are shared. */
const SHARED_KEYS_MIN = 16;
const FRAMING_BYTES = 64;
const KEY_FRAMING_BYTES = 16;

/** The encodings of shared lists, by protocol version. */
const encodings = new WeakMap<Keys, Partial<Record<RespVersion, SharedMessages>>>();

/** Call before many clients get this list. It must not be modified afterwards. */
export function share(keys: Keys): void {
  encodings.set(keys, {});
}

export const takesPushes = ({ version, origin }: Session): boolean =>
  version === 3 || origin.takesPushes === 'always';

/**
 * Sends a RESP3 push, or a Pub/Sub message to a RESP2 subscriber.
 *
 * @param keys undefined: all keys
 */
export function pushInvalidation(listener: Session, keys: Keys | undefined): void {
  const version = takesPushes(listener) ? 3 : 2;
  if (version === 2 && listener.subscriptions === undefined) return;
  if (keys !== undefined && keys.length >= SHARED_KEYS_MIN && !encodings.has(keys)) share(keys);
  const known = keys && encodings.get(keys);
  if (known === undefined) listener.push((out) => writeInvalidation(out, keys, version));
  else listener.pushShared((known[version] ??= encode(keys ?? [], version)));
}

export function pushBrokenRedirect(session: Session, redirect: number): void {
  session.push((out) => {
    writePushHeader(out, 2, 3);
    writeBulkText(out, 'tracking-redir-broken');
    writeInteger(out, redirect);
  });
}

function encode(keys: Keys, version: RespVersion): SharedMessages {
  const bytes = keys.reduce((sum, key) => sum + key.length + KEY_FRAMING_BYTES, FRAMING_BYTES);
  return SharedMessages.encode(bytes, (out) => writeInvalidation(out, keys, version));
}

function writeInvalidation(out: OutputBuffer, keys: Keys | undefined, version: RespVersion): void {
  writePushHeader(out, version === 3 ? 2 : 3, version);
  if (version === 2) writeBulkText(out, 'message');
  writeBulkText(out, version === 3 ? 'invalidate' : '__redis__:invalidate');
  if (keys === undefined) return writeNull(out, version);
  writeArrayHeader(out, keys.length);
  for (const key of keys) writeBulk(out, key);
}
