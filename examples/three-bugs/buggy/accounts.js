// Deposits, one at a time for each account.
//
// Bug: the lock has no fencing. An owner that is paused until its lock has expired still writes,
// and overwrites the deposits of later owners.
import { withLock } from '../lock.js';

/** Resolves to whether the deposit was made. */
export function deposit({ redis, db }, account, amount) {
  return withLock(redis, account, async () => {
    const { balance } = await db.get(account);
    await db.set(account, { balance: balance + amount });
    return true;
  });
}
