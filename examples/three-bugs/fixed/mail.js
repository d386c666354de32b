// A queue of mails.
//
// Fix: a job counts as queued only once a replica has it too. The tenant setting `ack: replica`
// does the same for every write.
export { sendQueuedMails } from '../buggy/mail.js';

/** Resolves to whether the job was queued. */
export async function queueMail({ redis }, job) {
  // The pipeline sends WAIT over the connection that has made the write.
  const [[error], [, replicas]] = await redis.pipeline().lpush('mail', job).wait(1, 200).exec();
  return error === null && replicas >= 1;
}
