/**
 * One connection for all databases of a node, so that a transfer needs little of a connection quota.
 * Requests are sent in the order of the calls, and only after their `SELECT` has succeeded: pipelined
 * behind a refused one, they would reach the wrong database.
 */
import { ReplyError } from '../../../base/resp/index.ts';
import type { ServerLink } from './link.ts';

export class SharedLink {
  readonly #link: ServerLink;
  #database = 0;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(link: ServerLink) {
    this.#link = link;
  }

  /**
   * @param database undefined: the requests do not depend on it
   * @param send must send its requests before its first `await`
   * @param refused called instead of `send` if `SELECT` fails
   */
  async use<T>(
    database: number | undefined,
    send: (link: ServerLink) => Promise<T>,
    refused: (error: ReplyError) => T,
  ): Promise<T> {
    const sending = this.#turn.then(async () => {
      if (database !== undefined && database !== this.#database) {
        const reply = await this.#link.ask('SELECT', `${database}`);
        if (reply instanceof ReplyError) return reply;
        this.#database = database;
      }
      // Wrapped, so that the next turn does not wait for the replies.
      return { replies: send(this.#link) };
    });
    this.#turn = sending;
    const sent = await sending;
    return sent instanceof ReplyError ? refused(sent) : sent.replies;
  }
}
