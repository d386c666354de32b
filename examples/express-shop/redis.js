import { Redis } from 'ioredis';

export const redis = new Redis(process.env.REDIS_URL, {
  commandTimeout: 1000,
  socketTimeout: 2000,
  retryStrategy: (attempt) => Math.min(50 * attempt, 500),
});

// A failed command fails its request, which is reported there.
redis.on('error', () => {});
