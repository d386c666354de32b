import { Queue, Worker } from 'bullmq';
import { redis } from './redis.js';

const prefix = '{jobs}';

export const queue = new Queue('mail', { connection: redis, prefix });

export const worker = new Worker('mail', (job) => redis.hset(job.data.order, 'mailed', 'yes'), {
  prefix,
  // The worker blocks for `drainDelay` seconds, so its timeout must be longer.
  connection: {
    url: process.env.REDIS_URL,
    socketTimeout: 2500,
    retryStrategy: () => 250,
  },
  drainDelay: 1,
  runRetryDelay: 250,
  lockDuration: 2000,
  stalledInterval: 1000,
  maxStalledCount: 10,
});

for (const each of [queue, worker]) each.on('error', () => {});
