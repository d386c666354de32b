// Deposits, one at a time for each account.
//
// Fix: each owner takes a fencing token, and the database refuses a write with an old one. The
// token comes from the database, because a failover can set a counter in the cache back.
import { withLock } from '../lock.js';

/** Resolves to whether the deposit was made. */
export function deposit({ redis, db }, account, amount) {
  return withLock(redis, account, async () => {
    const { balance, fence } = await db.update(account, (row) => ({
      ...row,
      fence: (row.fence ?? 0) + 1,
    }));
    const saved = await db.update(account, (row) =>
      row.fence === fence ? { fence, balance: balance + amount } : row,
    );
    return saved.fence === fence;
  });
}
