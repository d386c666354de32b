// A queue of mails. A job stays in the list until it is done, so it survives its worker.
//
// Bug: a job counts as queued once the primary has it. A failover can still lose it.

/** Resolves to whether the job was queued. */
export async function queueMail({ redis }, job) {
  await redis.lpush('mail', job);
  return true;
}

export async function sendQueuedMails({ redis, db }) {
  for (let job; (job = await redis.lmove('mail', 'mail', 'RIGHT', 'LEFT'));) {
    await db.set(`sent:${job}`, true);
    await redis.lrem('mail', 0, job);
  }
}
