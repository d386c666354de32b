/**
 * A proxy's graceful shutdown. It never drops the reply to a request that it has forwarded.
 *
 * 1. Blocking commands are cancelled at the nodes. Their clients get what was already popped, and
 *    are disconnected. So is each client that is idle.
 * 2. Other requests are served for `POLITE_MS`, since a load balancer takes a moment to notice.
 * 3. No further request is executed, and each client is disconnected after its last reply.
 */
import type { MapNode } from '../model/index.ts';
import type { NodeParts, Session } from '../node/index.ts';
import type { FanOuts } from './fan-outs.ts';
import type { KeySpaces } from './key-spaces.ts';
import { NodeLinks, type NodeLinksHost } from './node-links.ts';
import type { OwnLinks } from './own-links.ts';
import { DISCARD_REPLY, encoded } from './request.ts';
import type { WaitQueues } from './wait-queues.ts';

const TICK_MS = 50;
/** A client that has been silent this long is considered idle. */
const SILENT_MS = 250;
const POLITE_MS = 1500;
/** Longer than a node waits for its replicas. */
const TIMEOUT_MS = 8000;

export interface DrainingHost extends Omit<NodeLinksHost, 'runtime'> {
  readonly node: NodeParts;
  readonly spaces: KeySpaces;
  readonly ownLinks: OwnLinks;
  readonly waitQueues: WaitQueues;
  readonly fanOuts: FanOuts;
}

export class Draining {
  /** Whether it is in step 3. */
  isClosing = false;
  readonly #host: DrainingHost;
  /** In the namespace of the operator, who may unblock any client. */
  readonly #links: NodeLinks;
  readonly #sinceUs: number;
  readonly #unansweredBefore: number;
  /** Clients that had not read their replies at the timeout. */
  #unread = 0;

  constructor(host: DrainingHost) {
    const { node, spaces } = host;
    this.#host = host;
    this.#links = new NodeLinks({ ...host, runtime: node.runtime }, (to: MapNode) =>
      spaces.destinationIn(to, { domain: node.defaultDomain, user: undefined }, 2),
    );
    this.#sinceUs = node.runtime.clock.monotonicUs();
    this.#unansweredBefore = spaces.counts.unanswered;
  }

  /** Final once the proxy's connections to the nodes are closed. */
  get undelivered(): number {
    return this.#host.spaces.counts.unanswered - this.#unansweredBefore + this.#unread;
  }

  /** Calls back once all clients have their replies, or at the timeout. */
  run(done: () => void): void {
    const { node, fanOuts } = this.#host;
    const { clock, timers } = node.runtime;
    const ageMs = (clock.monotonicUs() - this.#sinceUs) / 1000;
    this.isClosing = ageMs >= POLITE_MS;
    this.#cancelBlocking();
    if (this.isClosing) fanOuts.endWaits();
    const activeMs = clock.wallUs() / 1000 - SILENT_MS;
    for (const session of node.sessions.values()) {
      if (session.isBehindOthers) {
        if (this.isClosing) session.closeAfterReply();
      } else if (this.isClosing || isIdle(session, activeMs)) session.close();
    }
    const sessions = [...node.sessions.values()];
    const isOwed = sessions.some((it) => it.isBehindOthers || hasUnread(it));
    if (sessions.length > 0 && (!this.isClosing || (isOwed && ageMs < TIMEOUT_MS))) {
      timers.after(TICK_MS, () => this.run(done));
      return;
    }
    this.isClosing = true;
    this.#unread = sessions.filter(hasUnread).length;
    this.#links.close();
    done();
  }

  /** Repeated, because a node may block a command only after the cancellation has arrived. */
  #cancelBlocking(): void {
    const blocked = this.#host.ownLinks.cancelBlocking();
    this.#host.waitQueues.cancel();
    for (const { node, clientId } of blocked) {
      const request = encoded(['CLIENT', 'UNBLOCK', String(clientId), 'ERROR']);
      this.#links.ask(node, (out) => out.append(request), DISCARD_REPLY, 0);
    }
  }
}

function isIdle({ isWaiting, reader, lastActiveMs }: Session, activeMs: number): boolean {
  return !isWaiting && !reader.hasUnfinished && lastActiveMs <= activeMs;
}

/** Messages for subscribers are delivered at most once in any case. */
function hasUnread({ connection, subscriptions }: Session): boolean {
  return connection.bytesQueued > 0 && subscriptions === undefined;
}
