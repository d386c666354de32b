/**
 * The other proxies of the cluster. Those that share this one's port are its siblings: the kernel
 * picks one of them for each connection, so they have to answer questions about clients together.
 */
import { isProxy, type MapNode } from '../model/index.ts';
import {
  CARRY_LISTENERS,
  type Call,
  type Command,
  type NodeParts,
  type Session,
} from '../node/index.ts';
import { writeInteger, writeVerbatim } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { answerHere } from './answer-here.ts';
import { contentOf, integerIn, isError, JoinedReply } from './joined-reply.ts';
import type { KeySpaces } from './key-spaces.ts';
import { bytesOf, encoded, give, DISCARD_REPLY, receiverFor, whenWhole } from './request.ts';

/** Replaces a key space id while the client awaits only the replies to its publishes. */
export const PUBLISHING = -1;
const VERBATIM_MARK = 0x3d;
const VERBATIM_PREFIX = 'txt:';

export class OtherProxies {
  all: readonly MapNode[] = [];
  siblings: readonly MapNode[] = [];
  readonly #node: NodeParts;
  readonly #spaces: KeySpaces;

  constructor(node: NodeParts, spaces: KeySpaces) {
    this.#node = node;
    this.#spaces = spaces;
  }

  mapChanged(): void {
    const { self, nodes } = this.#spaces.routing;
    const own = this.#node.options.sharesPorts === true ? nodes.get(self) : undefined;
    this.all = [...nodes.values()].filter(
      (it) => isProxy(it) && it.id !== self && it.state !== 'down',
    );
    this.siblings = this.all.filter(
      ({ host, replicationPort }) => host === own?.host && replicationPort === own.replicationPort,
    );
  }

  /**
   * Sends the request to these proxies, in the client's name.
   *
   * @param done gets their replies in a later turn, with an error for each that cannot be reached
   */
  ask(
    session: Session,
    proxies: readonly MapNode[],
    request: Uint8Array,
    done: (replies: readonly Uint8Array[]) => void = () => {},
  ): void {
    if (proxies.length === 0) {
      this.#node.runtime.timers.defer(() => done([]));
      return;
    }
    let replies: readonly Uint8Array[] = [];
    const joined = new JoinedReply({
      ...{ number: 0, parts: proxies.length, changes: false, takesErrors: true },
      receiver: {
        ...whenWhole(DISCARD_REPLY, () => done(replies)),
        loseReply: () => session.loseReply(0),
      },
      join: (_, all) => (replies = all),
    });
    const links = this.#spaces.nodeLinksOf(session);
    for (const [part, proxy] of proxies.entries()) {
      links.ask(proxy, (out) => out.append(request), joined, part);
    }
  }

  /** `CLIENT LIST`, `KILL`, `PAUSE` and `UNPAUSE`: executed here and at all siblings. */
  askAboutClients(call: Call, command: Command): void {
    const { session, version } = call;
    const own = answerHere(call, command);
    const client = { receiver: receiverFor(session), number: session.expectReply(true) };
    this.ask(session, this.siblings, bytesOf(call), (others) => {
      const replies = [own, ...others].filter((reply) => !isError(reply));
      const out = new OutputBuffer(256);
      if (replies.length === 0) out.append(own);
      else if (integerIn(replies[0]) !== undefined) writeInteger(out, sumOf(replies));
      else if (command.proxy !== 'client-list') out.append(replies[0]);
      else writeVerbatim(out, 'txt', replies.map(textOf).join(''), version);
      give(client, out.view());
    });
  }

  /** `PUBLISH` and `SPUBLISH`: the reply counts the subscribers at all siblings, too. */
  publish(call: Call, command: Command): void {
    const { session } = call;
    const own = answerHere(call, command);
    if (isError(own)) {
      call.out.append(own);
      return;
    }
    const client = { receiver: receiverFor(session), number: session.expectReply() };
    session.proxy.askedSpace = PUBLISHING;
    this.countListeners(session, command.isOfChannels, call.copy(1), (count) => {
      const out = new OutputBuffer(32);
      writeInteger(out, sumOf([own]) + count);
      give(client, out.view());
    });
  }

  /** Asks the siblings how many of their clients subscribe to a channel. */
  countListeners(
    session: Session,
    isOfShard: boolean,
    channel: Uint8Array,
    done: (count: number) => void,
  ): void {
    const request = encoded([CARRY_LISTENERS, isOfShard ? 'SHARD' : 'ALL', channel]);
    this.ask(session, this.siblings, request, (replies) => done(sumOf(replies)));
  }
}

const sumOf = (replies: readonly Uint8Array[]): number =>
  replies.reduce((sum, reply) => sum + (integerIn(reply) ?? 0), 0);

function textOf(reply: Uint8Array): string {
  const text = Buffer.from(contentOf(reply)).toString('latin1');
  return reply[0] === VERBATIM_MARK ? text.slice(VERBATIM_PREFIX.length) : text;
}
