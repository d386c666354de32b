/** One tenant's scripts, by SHA1. No other tenant can see, flush or evict them. */
import { createHash } from 'node:crypto';
import { haveSameBytes, viewOf, withView } from '../../base/runtime/index.ts';
import { latin1 } from '../exec/call.ts';
import { STEP_BYTES, type Work } from '../exec/work.ts';
import { readHeading, type Heading } from './shebang.ts';

export interface Script {
  readonly sha: string;
  /** `sha` as ASCII bytes. */
  readonly shaBytes: Uint8Array;
  readonly body: Uint8Array;
  readonly heading: Heading;
  /** Pinned by `SCRIPT LOAD`. Other scripts are evicted oldest first. */
  isLoaded: boolean;
  /** See `CheckedScript`. */
  mayAdd?: boolean;
}

export const SHA_LENGTH = 40;
const HEADING_BYTES_MAX = 1024;
/** Limits for scripts that were only sent with `EVAL`. */
const CALLED_MAX = 500;
const CALLED_BYTES_MAX = 16 * 1024 * 1024;
export const LOADED_BYTES_MAX = 16 * 1024 * 1024;
/** Memory that a script takes besides its text. */
const SCRIPT_BYTES = 512;

export type Source = Pick<Script, 'sha' | 'body'>;

/** Hashes and copies a script's text. */
export function* readSource(text: Uint8Array): Work<Source> {
  const hash = createHash('sha1');
  const body = withView(new Uint8Array(text.length));
  for (let at = 0; at < text.length; at += STEP_BYTES) {
    const piece = text.subarray(at, at + STEP_BYTES);
    hash.update(piece);
    body.set(piece, at);
    yield;
  }
  return { sha: hash.digest('hex'), body };
}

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

  /** Its scripts, by SHA1. */
  copy(): Map<string, Script> {
    return new Map(this.#scripts);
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

  /** Finds a recently used script by its text in `bytes[start, end)`. */
  findRecent(bytes: Uint8Array, start: number, end: number): Script | undefined {
    const recent = this.#byLength.get(end - start);
    return recent && haveSameBytes(recent.body, 0, bytes, start, end - start) ? recent : undefined;
  }

  /** Finds or caches the script. */
  of(source: Source): Script {
    const script = this.#scripts.get(source.sha) ?? this.#remember(source);
    this.#byLength.set(source.body.length, script);
    return script;
  }

  #remember({ sha, body }: Source): Script {
    const heading = readHeading(latin1(body, 0, Math.min(body.length, HEADING_BYTES_MAX)));
    const script = {
      sha,
      shaBytes: new Uint8Array(Buffer.from(sha)),
      body,
      heading,
      isLoaded: false,
    };
    this.#calledBytes += body.length;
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
    if (this.#scripts.get(script.sha) !== script) return;
    this.#scripts.delete(script.sha);
    if (this.#called.delete(script)) this.#calledBytes -= script.body.length;
    else this.#loadedBytes -= script.body.length;
    this.#byLength.delete(script.body.length);
    this.#byShaStart.delete(startOf(script.shaBytes, 0));
    this.#onForget(script);
  }
}

const startOf = (sha: Uint8Array, start: number): number => viewOf(sha).getInt32(start) >> 1;
