/** One tenant's scripts, by SHA1. No other tenant can see, flush or evict them. */
import { hash } from 'node:crypto';
import { haveSameBytes, viewOf, withView } from '../../base/runtime/index.ts';
import { latin1 } from '../exec/call.ts';
import { readHeading, type Heading } from './shebang.ts';

export interface Script {
  readonly sha: string;
  /** `sha` as ASCII bytes. */
  readonly shaBytes: Uint8Array;
  readonly body: Uint8Array;
  readonly heading: Heading;
  /** Pinned by `SCRIPT LOAD`. Other scripts are evicted oldest first. */
  isLoaded: boolean;
}

export const SHA_LENGTH = 40;
const HEADING_BYTES_MAX = 1024;
/** Limits for scripts that were only sent with `EVAL`. */
const CALLED_MAX = 500;
const CALLED_BYTES_MAX = 16 * 1024 * 1024;
export const LOADED_BYTES_MAX = 16 * 1024 * 1024;
/** Memory that a script takes besides its text. */
const SCRIPT_BYTES = 512;

export class ScriptCache {
  readonly #scripts = new Map<string, Script>();
  /** The scripts that are not pinned, oldest first. */
  readonly #called = new Set<Script>();
  #calledBytes = 0;
  #loadedBytes = 0;
  /** Recently used scripts, by length and by SHA1 prefix, to avoid hashing or creating a string. */
  readonly #byLength = new Map<number, Script>();
  readonly #byShaStart = new Map<number, Script>();
  readonly #onForget: (script: Script) => void;

  constructor(onForget: (script: Script) => void) {
    this.#onForget = onForget;
  }

  get count(): number {
    return this.#scripts.size;
  }

  get bytes(): number {
    return this.#calledBytes + this.#loadedBytes + this.count * SCRIPT_BYTES;
  }

  /** Finds a script by its SHA1, ignoring case. */
  find(bytes: Uint8Array, start: number, end: number): Script | undefined {
    if (end - start !== SHA_LENGTH) return undefined;
    const recent = this.#byShaStart.get(startOf(bytes, start));
    if (recent !== undefined && haveSameBytes(recent.shaBytes, 0, bytes, start, SHA_LENGTH)) {
      return recent;
    }
    const script = this.#scripts.get(latin1(bytes, start, end).toLowerCase());
    if (script !== undefined) this.#byShaStart.set(startOf(script.shaBytes, 0), script);
    return script;
  }

  /** Finds or caches the script whose source is `bytes[start, end)`. */
  of(bytes: Uint8Array, start: number, end: number): Script {
    const length = end - start;
    const recent = this.#byLength.get(length);
    if (recent !== undefined && haveSameBytes(recent.body, 0, bytes, start, length)) return recent;
    const script = this.#remember(bytes.subarray(start, end));
    this.#byLength.set(length, script);
    return script;
  }

  #remember(body: Uint8Array): Script {
    const sha = hash('sha1', body);
    const known = this.#scripts.get(sha);
    if (known !== undefined) return known;
    const own = withView(new Uint8Array(body));
    const heading = readHeading(latin1(own, 0, Math.min(own.length, HEADING_BYTES_MAX)));
    const script = {
      sha,
      shaBytes: new Uint8Array(Buffer.from(sha)),
      body: own,
      heading,
      isLoaded: false,
    };
    this.#calledBytes += own.length;
    for (const oldest of this.#called) {
      if (this.#called.size < CALLED_MAX && this.#calledBytes <= CALLED_BYTES_MAX) break;
      this.forget(oldest);
    }
    this.#scripts.set(sha, script);
    this.#called.add(script);
    return script;
  }

  canKeep({ isLoaded, body }: Script): boolean {
    return isLoaded || this.#loadedBytes + body.length <= LOADED_BYTES_MAX;
  }

  /** Pins a script until the cache is flushed. */
  keep(script: Script): void {
    if (!this.#called.delete(script)) return;
    script.isLoaded = true;
    this.#calledBytes -= script.body.length;
    this.#loadedBytes += script.body.length;
  }

  forget(script: Script): void {
    if (!this.#scripts.delete(script.sha)) return;
    if (this.#called.delete(script)) this.#calledBytes -= script.body.length;
    else this.#loadedBytes -= script.body.length;
    this.#byLength.delete(script.body.length);
    this.#byShaStart.delete(startOf(script.shaBytes, 0));
    this.#onForget(script);
  }
}

const startOf = (sha: Uint8Array, start: number): number => viewOf(sha).getInt32(start) >> 1;
