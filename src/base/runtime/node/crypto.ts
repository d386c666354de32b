import { scrypt } from 'node:crypto';
import { SystemError, type Crypto } from '../ports.ts';

export const crypto: Crypto = {
  scrypt(secret, salt, length, { N, r, p }, done) {
    try {
      // Runs in the thread pool, without blocking the event loop.
      scrypt(secret, salt, length, { N, r, p, maxmem: 256 * N * r }, (error, key) => {
        done(error === null ? undefined : new SystemError('EIO', error.message), key);
      });
    } catch (cause) {
      const message = cause instanceof Error ? cause.message : 'bad cost';
      setImmediate(() => done(new SystemError('EINVAL', message), new Uint8Array(0)));
    }
  },
};
