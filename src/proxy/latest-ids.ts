/**
 * Resolves `$` in `XREAD … STREAMS key $` to the stream's last id before the read is sent.
 * Otherwise a retry after a failover would resolve it again, and skip the entries in between.
 */
import type { Call, Command } from '../node/index.ts';
import { encoded } from './request.ts';

const LAST = '$';
const NONE = '0-0';
const ERROR = 0x2d;
/** Matches the start of a reply with one entry, and captures its id. */
const ONE_ENTRY = /^\*1\r\n\*2\r\n\$\d+\r\n(\d+-\d+)\r\n/;
const BEGINNING_BYTES = 64;

interface Asking {
  /** Sends a request about a stream of the client's. */
  ask(request: Uint8Array, done: (reply: Uint8Array) => void): void;
  /** Continues with the request in which all ids are resolved. */
  proceed(request: Uint8Array): void;
  /** A node has replied with this error. */
  fail(reply: Uint8Array): void;
}

/** Resolves each `$` in the request. Returns false if there is none. */
export function nameLatestIds(call: Call, command: Command, asking: Asking): boolean {
  if (command.spec.keys?.[0].behind === undefined) return false;
  const { first, count } = command.keysOf(call);
  const end = first + count;
  const unnamed: number[] = [];
  for (let key = first; key < end; key++) if (call.is(key - first + end, LAST)) unnamed.push(key);
  if (unnamed.length === 0) return false;
  const words = Array.from({ length: call.count }, (_, index) => call.copy(index));
  const next = (): void => {
    const key = unnamed.pop();
    if (key === undefined) {
      asking.proceed(encoded(words));
      return;
    }
    const request = encoded(['XREVRANGE', words[key], '+', '-', 'COUNT', '1']);
    const whole = (reply: Uint8Array): void => {
      if (reply[0] === ERROR) {
        asking.fail(reply);
        return;
      }
      const beginning = Buffer.from(reply.subarray(0, BEGINNING_BYTES)).toString('latin1');
      words[key - first + end] = Buffer.from(ONE_ENTRY.exec(beginning)?.[1] ?? NONE);
      next();
    };
    asking.ask(request, whole);
  };
  next();
  return true;
}
