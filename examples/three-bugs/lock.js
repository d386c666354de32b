// A lock that expires, so that a crashed owner cannot keep it.
import { randomBytes } from 'node:crypto';

const RELEASE = `
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
  return redis.call('DEL', KEYS[1])`;

/** Resolves to the result of `work`, or to false if the lock is taken. */
export async function withLock(redis, name, work) {
  const owner = randomBytes(4).toString('hex');
  if (!(await redis.set(`lock:${name}`, owner, 'PX', 500, 'NX'))) return false;
  try {
    return await work();
  } finally {
    await redis.eval(RELEASE, 1, `lock:${name}`, owner);
  }
}
