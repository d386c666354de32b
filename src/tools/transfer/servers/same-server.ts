/**
 * Keeps all connections to one address on one server. A reader endpoint or a load balancer gives each
 * new connection to another one, and changes that one server announces cannot be read from another yet.
 */
import { ReplyError } from '../../../base/resp/index.ts';
import { infoOf } from './info.ts';
import type { ServerLink } from './link.ts';
import { isTransient } from './retry.ts';

/** Enough to find one of five replicas, if each connection goes to a random one. */
const DIALS_MAX = 48;

export class SameServer {
  #runId: string | undefined;
  #links: ServerLink[] = [];

  /**
   * Dials until it reaches the server of the earlier connections. If that one is gone, they are
   * closed, so that their users connect again and notice the change.
   */
  async dial(open: () => Promise<ServerLink | ReplyError>): Promise<ServerLink | ReplyError> {
    for (let dials = 1; ; dials++) {
      const link = await open();
      if (link instanceof ReplyError) return link;
      const reply = await link.ask('INFO', 'server');
      if (reply instanceof ReplyError && isTransient(reply)) {
        link.close();
        return reply;
      }
      const runId = reply instanceof ReplyError ? undefined : infoOf(reply).get('run_id');
      const isOther = runId !== (this.#runId ?? runId);
      if (isOther && dials < DIALS_MAX) {
        link.close();
        continue;
      }
      if (isOther) for (const old of this.#links) old.abort('its address leads to another server');
      this.#runId = runId;
      this.#links = [...this.#links.filter(({ failure }) => failure === undefined), link];
      return link;
    }
  }
}
