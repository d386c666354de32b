// Prices, with a cache in front of the database.
//
// Bug: a reader that has loaded the old price can store it after a writer has deleted the key.

export async function getPrice({ redis, db }, product) {
  const key = `price:${product}`;
  const cached = await redis.get(key);
  if (cached !== null) return Number(cached);
  const price = await db.get(key);
  await redis.set(key, price, 'EX', 60);
  return price;
}

export async function raisePrice({ redis, db }, product) {
  const key = `price:${product}`;
  const price = await db.update(key, (old) => old + 1);
  await redis.del(key);
  return price;
}
