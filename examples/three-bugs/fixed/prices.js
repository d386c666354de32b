// Prices, with a cache in front of the database.
//
// Fix: a reader leaves a lease in the key before it loads, and stores the price only if the lease
// is still there. A writer's DEL revokes it.
import { randomUUID } from 'node:crypto';

export { raisePrice } from '../buggy/prices.js';

const FILL = `
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return nil end
  return redis.call('SET', KEYS[1], ARGV[2], 'EX', 60)`;

export async function getPrice({ redis, db }, product) {
  const key = `price:${product}`;
  const cached = await redis.get(key);
  if (cached !== null && !cached.startsWith('lease:')) return Number(cached);
  const lease = `lease:${randomUUID()}`;
  const isLeased = await redis.set(key, lease, 'PX', 1000, 'NX');
  const price = await db.get(key);
  if (isLeased) await redis.eval(FILL, 1, key, lease, price);
  return price;
}
