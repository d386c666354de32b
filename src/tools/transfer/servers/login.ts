/** Authenticates the connections to one server. */
import { ReplyError, type Reply } from '../../../base/resp/index.ts';
import type { ServerLink, Request } from './link.ts';
import { isTransient } from './retry.ts';

export class Login {
  /** The requests to try, in order. Once one has succeeded, it is the only one. */
  #attempts: readonly Request[];

  /**
   * A name without a password is first tried as the password, as `redis-cli -u` reads `redis://NAME@HOST`.
   * In the other order, the server would record the password in its `ACL LOG`.
   */
  constructor(username: string | undefined, password: string | undefined) {
    const user = username === undefined ? [] : [username];
    if (password !== undefined) this.#attempts = [['AUTH', ...user, password]];
    else if (username === undefined) this.#attempts = [['PING']];
    else this.#attempts = [user, [username, '']].map((words) => ['AUTH', ...words]);
  }

  /** Returns the error, if the server refuses the connection. */
  async run(link: ServerLink): Promise<ReplyError | undefined> {
    let refusal: ReplyError | undefined;
    for (const request of this.#attempts) {
      refusal = refusalIn(await link.ask(...request));
      if (refusal === undefined) this.#attempts = [request];
      if (refusal === undefined || isTransient(refusal)) break;
    }
    return refusal;
  }
}

/** `PING` also fails after a failed save, when reads work, and during a load, which `readInfos` waits for. */
function refusalIn(reply: Reply): ReplyError | undefined {
  return reply instanceof ReplyError && !['MISCONF', 'LOADING'].includes(reply.code)
    ? reply
    : undefined;
}
