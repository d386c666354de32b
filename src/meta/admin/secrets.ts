/**
 * Generates secrets, which are shown once and stored as a hash. Hashes are computed off the event
 * loop, a few at a time, so that heartbeats do not wait for them.
 */
import { formatSecretHash, SECRET_HASH } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';

const SECRET_BYTES = 24;
/** Concurrent hashes, limited to leave threads of the pool for disk I/O. */
const RUNNING_MAX = 2;

export interface MadeSecret {
  /** 32 letters, digits, - and _. */
  readonly secret: string;
  /** `scrypt$N$r$p$salt$hash`, the last two in base64. */
  readonly hash: string;
}

type Made = (made: MadeSecret) => void;

export class SecretMaker {
  readonly #runtime: Pick<Runtime, 'crypto' | 'random'>;
  readonly #waiting: Made[] = [];
  #running = 0;

  constructor(runtime: Pick<Runtime, 'crypto' | 'random'>) {
    this.#runtime = runtime;
  }

  /** @param done called asynchronously */
  make(done: Made): void {
    this.#waiting.push(done);
    this.#next();
  }

  #next(): void {
    if (this.#running >= RUNNING_MAX) return;
    const done = this.#waiting.shift();
    if (done === undefined) return;
    this.#running++;
    const { random, crypto } = this.#runtime;
    const secret = Buffer.from(random.bytes(SECRET_BYTES)).toString('base64url');
    const salt = random.bytes(SECRET_HASH.saltBytes);
    crypto.scrypt(
      Buffer.from(secret),
      salt,
      SECRET_HASH.keyBytes,
      SECRET_HASH.cost,
      (error, key) => {
        this.#running--;
        // The cost parameters are valid, so an error can only mean a lack of memory. Retry.
        if (error === undefined) done({ secret, hash: formatSecretHash(salt, key) });
        else this.#waiting.unshift(done);
        this.#next();
      },
    );
  }
}
