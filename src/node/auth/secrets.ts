/**
 * Verifies secrets against their scrypt hashes.
 *
 * scrypt is slow by design, so it runs off the event loop with limited concurrency. Once a secret
 * has matched, its HMAC is cached, and later attempts are accepted or refused in microseconds.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { digestOf } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';

/** The prefix of a Redis-style password hash. */
const SHA256 = 'sha256$';

/** `busy`: too many are being checked; the client may try again. */
export type SecretVerdict = 'right' | 'wrong' | 'busy';

interface ParsedHash {
  readonly cost: { readonly N: number; readonly r: number; readonly p: number };
  readonly salt: Buffer;
  readonly key: Buffer;
}

interface Check {
  readonly hash: string;
  readonly parsed: ParsedHash;
  readonly secret: Uint8Array;
  readonly digest: Buffer;
  readonly waiting: Array<(verdict: SecretVerdict) => void>;
}

/** Limits concurrent checks, to leave threads of the pool for disk I/O. */
const RUNNING_MAX = 2;
const WAITING_MAX = 256;
/** The size of the cache of verified secrets. */
const KNOWN_MAX = 20_000;
/** The limit on N * r * p. A check uses 128 * N * r bytes of memory. */
const COST_MAX = 2 ** 20;

export class Secrets {
  readonly #runtime: Pick<Runtime, 'crypto'>;
  readonly #hmacKey: Uint8Array;
  /** The HMAC of each verified secret, by its scrypt hash. */
  readonly #known = new Map<string, Buffer>();
  readonly #checks = new Map<string, Check>();
  readonly #queue: Check[] = [];
  #running = 0;

  constructor(runtime: Pick<Runtime, 'crypto' | 'random'>) {
    this.#runtime = runtime;
    this.#hmacKey = runtime.random.bytes(32);
  }

  /**
   * Checks a secret against several valid hashes. Cached ones are compared first, so a secret that
   * was verified before never waits for scrypt.
   *
   * @param done called once, as in `verify`, with the hash that matched
   */
  verifyAny(
    hashes: readonly string[],
    secret: Uint8Array,
    done: (verdict: SecretVerdict, hash?: string) => void,
  ): void {
    const known = hashes.filter((hash) => this.#isSettled(hash));
    let matched: string | undefined;
    for (const hash of known) {
      this.verify(hash, secret, (verdict) => (matched ??= verdict === 'right' ? hash : undefined));
    }
    const others = hashes.filter((hash) => !known.includes(hash));
    let isRight = matched !== undefined;
    if (isRight || others.length === 0) {
      done(isRight ? 'right' : 'wrong', matched);
      return;
    }
    let left = others.length;
    let worst: SecretVerdict = 'wrong';
    for (const hash of others) {
      this.verify(hash, secret, (verdict) => {
        if (isRight) return;
        isRight = verdict === 'right';
        if (verdict === 'busy') worst = 'busy';
        if (isRight) done('right', hash);
        else if (--left === 0) done(worst);
      });
    }
  }

  /** Whether the hash can be checked synchronously. */
  #isSettled(hash: string): boolean {
    return this.#known.has(hash) || hash.startsWith(SHA256);
  }

  /** @param done called once: synchronously, unless scrypt has to run */
  verify(hash: string, secret: Uint8Array, done: (verdict: SecretVerdict) => void): void {
    if (hash.startsWith(SHA256)) {
      const own = Buffer.from(hash.slice(SHA256.length));
      const given = Buffer.from(digestOf(secret));
      done(own.length === given.length && timingSafeEqual(own, given) ? 'right' : 'wrong');
      return;
    }
    const digest = this.#digest(secret);
    const known = this.#known.get(hash);
    if (known !== undefined) {
      done(timingSafeEqual(known, digest) ? 'right' : 'wrong');
      return;
    }
    const name = nameOf(hash, digest);
    const inFlight = this.#checks.get(name);
    if (inFlight !== undefined) {
      inFlight.waiting.push(done);
      return;
    }
    const parsed = parseHash(hash);
    if (parsed === undefined) {
      done('wrong');
    } else if (this.#queue.length >= WAITING_MAX) {
      done('busy');
    } else {
      const check: Check = { hash, parsed, secret, digest, waiting: [done] };
      this.#checks.set(name, check);
      this.#queue.push(check);
      this.#next();
    }
  }

  #next(): void {
    if (this.#running >= RUNNING_MAX) return;
    const check = this.#queue.shift();
    if (check === undefined) return;
    this.#running++;
    const { salt, key, cost } = check.parsed;
    this.#runtime.crypto.scrypt(check.secret, salt, key.length, cost, (error, found) => {
      this.#running--;
      const isRight = error === undefined && timingSafeEqual(found, key);
      this.#finish(check, isRight ? 'right' : 'wrong');
      this.#next();
    });
  }

  #finish(check: Check, verdict: SecretVerdict): void {
    const { hash, digest, waiting } = check;
    this.#checks.delete(nameOf(hash, digest));
    if (verdict === 'right') {
      this.#known.set(hash, digest);
      if (this.#known.size > KNOWN_MAX) {
        for (const oldest of this.#known.keys()) {
          this.#known.delete(oldest);
          break;
        }
      }
    }
    for (const done of waiting) done(verdict);
  }

  #digest(secret: Uint8Array): Buffer {
    return createHmac('sha256', this.#hmacKey).update(secret).digest();
  }
}

function nameOf(hash: string, digest: Buffer): string {
  return `${hash}$${digest.toString('base64')}`;
}

/** Parses `scrypt$N$r$p$salt$key`. Undefined if it is malformed or too costly to check. */
function parseHash(text: string): ParsedHash | undefined {
  const match = /^scrypt\$(\d{1,8})\$(\d{1,4})\$(\d{1,4})\$([\w+/]+=*)\$([\w+/]+=*)$/.exec(text);
  if (match === null) return undefined;
  const [N, r, p] = [match[1], match[2], match[3]].map(Number);
  const [salt, key] = [match[4], match[5]].map((part) => Buffer.from(part, 'base64'));
  const isSane = key.length >= 16 && p >= 1 && r >= 1 && N * r * p <= COST_MAX;
  return isSane ? { cost: { N, r, p }, salt, key } : undefined;
}
