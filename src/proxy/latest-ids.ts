/**
 * Resolves `$` in `XREAD BLOCK … STREAMS key $` to the stream's last id before the read is sent.
 * Otherwise a retry after a failover would resolve it again, and skip the entries in between.
 *
 * One request resolves all of them, so that no transaction falls between two. Only if the last entries
 * together exceed the limit of a reply are they fetched in parts.
 */
import { latin1, type Call, type Command } from '../node/index.ts';
import { elementsOf, isError } from './joined-reply.ts';
import { encoded } from './request.ts';

const LAST = '$';
const NONE = '0-0';
const TOO_LONG = '-ERR the reply has ';
/** Matches the start of an array with one entry, and captures its id. */
const ONE_ENTRY = /^\*1\r\n\*2\r\n\$\d+\r\n(\d+-\d+)\r\n/;
const BEGINNING_BYTES = 64;

interface Asking {
  /** Sends a request about the client's streams. */
  ask(request: Uint8Array, done: (reply: Uint8Array) => void): void;
  /** Continues with the request in which all ids are resolved. */
  proceed(request: Uint8Array): void;
  /** A node has replied with this error. */
  fail(reply: Uint8Array): void;
}

/** Resolves each `$` in the request. Returns false if there is none to resolve. */
export function nameLatestIds(call: Call, command: Command, asking: Asking): boolean {
  if (command.fullName !== 'xread' || command.spec.timeout?.indexIn(call) === undefined)
    return false;
  const { first, count } = command.keysOf(call);
  const unnamed: number[] = [];
  for (let key = first; key < first + count; key++)
    if (call.is(key + count, LAST)) unnamed.push(key);
  if (unnamed.length === 0) return false;
  const words = Array.from({ length: call.count }, (_, index) => call.copy(index));
  const nameAt = (key: number): string => latin1(words[key], 0, words[key].length);
  const resolve = (keys: readonly number[], done: () => void): void => {
    const names = [...new Map(keys.map((key) => [nameAt(key), words[key]])).values()];
    const request = encoded(['XREAD', 'COUNT', '1', 'STREAMS', ...names, ...names.map(() => '+')]);
    asking.ask(request, (reply) => {
      if (names.length > 1 && beginningOf(reply).startsWith(TOO_LONG)) {
        const half = keys.length >>> 1;
        return resolve(keys.slice(0, half), () => resolve(keys.slice(half), done));
      }
      if (isError(reply)) return asking.fail(reply);
      const ids = idsIn(reply);
      for (const key of keys) words[key + count] = Buffer.from(ids.get(nameAt(key)) ?? NONE);
      done();
    });
  };
  resolve(unnamed, () => asking.proceed(encoded(words)));
  return true;
}

const beginningOf = (reply: Uint8Array): string =>
  latin1(reply, 0, Math.min(reply.length, BEGINNING_BYTES));

/** The id of each stream's entry, by name. RESP2 has an array of pairs, and RESP3 a map. */
function idsIn(reply: Uint8Array): Map<string, string | undefined> {
  const elements = elementsOf(reply);
  const flat = beginningOf(reply).startsWith('%') ? elements : elements.flatMap(elementsOf);
  const ids = new Map<string, string | undefined>();
  for (let at = 0; at < flat.length; at += 2) {
    const name = flat[at];
    const start = beginningOf(name).indexOf('\n') + 1;
    ids.set(latin1(name, start, name.length - 2), ONE_ENTRY.exec(beginningOf(flat[at + 1]))?.[1]);
  }
  return ids;
}
