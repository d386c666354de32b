/**
 * `CONFIG` at a proxy. A parameter is set where it has its effect, or refused:
 *
 * - limits for clients at all proxies: at a node they would limit the proxies' own connections;
 * - `maxmemory` is the total of all nodes, as in `INFO`;
 * - all others at the nodes.
 */
import type { MapNode } from '../model/index.ts';
import { PARAMETERS, type Call, type Command, type NodeParts } from '../node/index.ts';
import { REPLIES, writeBulkText } from '../base/resp/index.ts';
import { answerHere } from './answer-here.ts';
import type { FanOuts } from './fan-outs.ts';
import {
  contentOf,
  elementsOf,
  headerEnd,
  isError,
  isNotServed,
  type Join,
} from './joined-reply.ts';
import { MemorySizes } from './memory-sizes.ts';
import type { OtherProxies } from './other-proxies.ts';
import { bytesOf, encoded, give, receiverFor } from './request.ts';

const SECRET = 'requirepass';
const MEMORY = 'maxmemory';
const FOR_PROXIES: ReadonlySet<string> = new Set([
  ...[SECRET, 'maxclients', 'timeout', 'request-timeout', 'output-timeout', 'output-pause'],
  ...['output-max', 'maxmemory-clients'],
]);
/** Read-only facts about the server that the client is connected to. */
const OF_LISTENER: ReadonlySet<string> = new Set(['bind', 'port', 'tls-port', 'cluster-enabled']);
/** Limits that both apply, since a request or tracked key passes through a proxy and a node. */
const FOR_BOTH: ReadonlySet<string> = new Set([
  ...['input-max', 'proto-max-bulk-len', 'max-key-size', 'tracking-table-max-keys'],
]);

/** A name in lower case, and its value. */
type Pair = readonly [string, string];

const isForProxies = ([name]: Pair): boolean => FOR_PROXIES.has(name) || FOR_BOTH.has(name);
const parameterOf = (name: string) => PARAMETERS.find((known) => known.name === name);
const textOf = (element: Uint8Array): string => Buffer.from(contentOf(element)).toString('latin1');

const requestOf = (pairs: readonly Pair[]): Uint8Array =>
  encoded(['CONFIG', 'SET', ...pairs.flat().map((word) => Buffer.from(word, 'latin1'))]);

export class Config {
  readonly #node: NodeParts;
  readonly #fanOuts: FanOuts;
  readonly #proxies: OtherProxies;

  constructor(node: NodeParts, fanOuts: FanOuts, proxies: OtherProxies) {
    this.#node = node;
    this.#fanOuts = fanOuts;
    this.#proxies = proxies;
  }

  get(call: Call, command: Command): void {
    this.#fanOuts.askAll(call, command, { isOfNodes: true, join: this.#joinGet });
  }

  resetStatistics(call: Call, command: Command): void {
    const { session } = call;
    const request = bytesOf(call);
    answerHere(call, command);
    const onSuccess = (done: () => void): void =>
      this.#proxies.ask(session, this.#proxies.siblings, request, () => done());
    this.#fanOuts.askAll(call, command, { onSuccess });
  }

  readonly #joinGet: Join = (out, replies) => {
    const lists = replies.map(elementsOf);
    const [first] = lists;
    out.append(replies[0], 0, headerEnd(replies[0]));
    for (let at = 0; at < first.length; at += 2) {
      const name = textOf(first[at]).toLowerCase();
      out.append(first[at]);
      if (name === MEMORY) {
        const values = lists.map(
          (list) => list[list.findIndex((it) => textOf(it).toLowerCase() === MEMORY) + 1],
        );
        writeBulkText(out, String(values.reduce((sum, value) => sum + Number(textOf(value)), 0)));
      } else if (FOR_PROXIES.has(name) || OF_LISTENER.has(name)) {
        writeBulkText(out, parameterOf(name)?.read(this.#node) ?? '');
      } else {
        out.append(first[at + 1]);
      }
    }
  };

  /** Applies it at the nodes first: they validate it, and nothing changes here if they refuse. */
  set(call: Call, command: Command): void {
    const { session } = call;
    if (call.count % 2 !== 0) {
      call.out.append(answerHere(call, command));
      return;
    }
    const pairs = Array.from({ length: call.count / 2 - 1 }, (_, index): Pair => {
      const name = call.word(2 + index * 2);
      // Nodes quote an unknown name as it was given.
      return [
        parameterOf(name) === undefined ? call.text(2 + index * 2) : name,
        call.text(3 + index * 2),
      ];
    });
    const here = pairs.filter(isForProxies);
    const refusal = this.#refusalOf(here);
    if (refusal !== undefined) {
      call.fail(refusal);
      return;
    }
    const onSuccess = (done: (failure?: Uint8Array) => void): void => {
      const changes = here.filter(([name]) => name !== SECRET);
      for (const [name, value] of changes)
        parameterOf(name)?.write?.(this.#node.settings, value, this.#node);
      this.#node.settingsChanged();
      const proxies = changes.length === 0 ? [] : this.#proxies.all;
      this.#proxies.ask(session, proxies, requestOf(changes), (replies) =>
        replies.some(isNotServed) ? session.loseReply(0) : done(replies.find(isError)),
      );
    };
    const there = pairs.filter(([name]) => !FOR_PROXIES.has(name));
    if (there.length === 0) {
      const client = { receiver: receiverFor(session), number: session.expectReply(true) };
      onSuccess((failure) => give(client, failure ?? REPLIES.ok));
      return;
    }
    const sizes = new MemorySizes();
    const requestFor = (node: MapNode, nodes: readonly MapNode[]): Uint8Array =>
      requestOf(
        there.map(([name, value]) => [
          name,
          name === MEMORY ? sizes.shareOf(value, node, nodes) : value,
        ]),
      );
    const setsMemory = there.some(([name]) => name === MEMORY);
    const first = setsMemory ? { first: sizes.question } : {};
    this.#fanOuts.askAll(call, command, { ...first, requestFor, onSuccess });
  }

  #refusalOf(pairs: readonly Pair[]): string | undefined {
    const settings = { ...this.#node.settings };
    for (const [index, [name, value]] of pairs.entries()) {
      const isRepeated = pairs.findIndex(([other]) => other === name) < index;
      const problem = isRepeated
        ? 'duplicate parameter'
        : (this.#problemHere(name, value) ??
          parameterOf(name)?.write?.(settings, value, this.#node));
      if (problem !== undefined) {
        return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`;
      }
    }
    return undefined;
  }

  #problemHere(name: string, value: string): string | undefined {
    // A process that starts later would not require the secret.
    if (name === SECRET && value !== this.#node.settings.secret) {
      return 'cannot be changed through a proxy: start a standalone node with CACHECTL_SECRET, or in a cluster run: cachectl tenant rotate-secret default';
    }
    const isShare = name === 'maxmemory-clients' && value.endsWith('%');
    return isShare ? 'a proxy has no maxmemory to take a percentage of: give a size' : undefined;
  }
}
