/**
 * Exercises many client features at once from one process: pipelines, transactions, scripts,
 * subscriptions, suppressed replies, leases and tracking, in RESP2 or RESP3. Checks that every
 * reply and push message belongs to this client and is the expected one.
 */
import type { Address, Runtime } from '../../../../base/runtime/index.ts';
import type { DataClient } from '../client.ts';
import { nodeAddress } from '../parts.ts';
import type { QuotaChecker } from '../quota-checker.ts';
import { clientNumber, isNode, isProxy, type ClusterScenario } from '../scenario.ts';
import type { Account } from '../tenants.ts';
import { Line } from './line.ts';
import {
  ask,
  get,
  isList,
  lease,
  muted,
  publish,
  script,
  set,
  subscribe,
  transaction,
  type Plain,
  type Question,
} from './questions.ts';

export interface ConversationOptions {
  readonly name: string;
  readonly number: number;
  readonly account: Account;
  readonly nodes: readonly Address[];
  /** Whether it may send requests now. */
  isReady(): boolean;
  /** Notified of each call. */
  readonly quotas: Pick<QuotaChecker, 'called'> | undefined;
}

const PACE_MS = 50;
/** The number of hash tags, which spread the keys over shards. */
const TAGS = 6;

/** The purpose of a connection. In RESP3, one connection serves both. */
type Use = 'requests' | 'messages';

export class Conversation {
  readonly #options: ConversationOptions;
  /** Whether it speaks RESP3. */
  readonly #isResp3: boolean;
  readonly #isTracking: boolean;
  readonly #lines = new Map<string, Line>();
  /** The last known node for each hash tag and channel. */
  readonly #homes = new Map<string, string>();
  /** The subscribed channels of each connection. */
  readonly #channels = new Map<string, Set<string>>();
  #turn = 0;

  constructor(options: ConversationOptions) {
    this.#options = options;
    this.#isResp3 = options.number % 2 === 1;
    this.#isTracking = options.number % 4 === 3;
  }

  run(runtime: Runtime): void {
    runtime.timers.after(PACE_MS, () => {
      if (this.#options.isReady()) this.#sendNext(runtime);
      this.run(runtime);
    });
  }

  #sendNext(runtime: Runtime): void {
    const turn = this.#turn++;
    const tag = `{${turn % TAGS}}`;
    const channel = channelOf(tag);
    const line = this.#line(runtime, this.#homeOf(tag, turn), 'requests');
    if (line.isReady) this.#ask(line, this.#questions(Math.floor(turn / TAGS), tag, `${turn}`));
    const use = this.#isResp3 ? 'requests' : 'messages';
    const address = this.#homeOf(channel, turn);
    const listener = this.#line(runtime, address, use);
    const channels = this.#channels.get(nameOf(address, use));
    if (!listener.isReady || channels?.has(channel) !== false) return;
    channels.add(channel);
    const question = subscribe(channel);
    const isAnswer = (value: Plain): boolean => {
      // A MOVED reply to an earlier request may have removed the channel, and the shard has since
      // returned.
      channels.add(channel);
      return question.isAnswer?.(value) === true;
    };
    this.#ask(listener, [{ ...question, isAnswer }]);
  }

  #homeOf(name: string, turn: number): Address {
    const { nodes } = this.#options;
    const home = this.#homes.get(name);
    return nodes.find(({ host }) => host === home) ?? nodes[turn % nodes.length];
  }

  /**
   * If a tenant keeps all its keys in one shard, a channel and the keys with its tag live apart.
   */
  #moved([command]: readonly string[], tag: string, host: string, channels: Set<string>): void {
    const isOfChannel = command === 'SSUBSCRIBE' || command === 'SPUBLISH';
    const areTogether = this.#options.account.slot === undefined;
    if (areTogether || !isOfChannel) this.#homes.set(tag, host);
    if (!areTogether && !isOfChannel) return;
    this.#homes.set(channelOf(tag), host);
    channels.delete(channelOf(tag));
  }

  #ask(line: Line, questions: readonly Question[]): void {
    for (const _ of questions) this.#options.quotas?.called(this.#options.account.name);
    line.send(questions);
  }

  #questions(kind: number, tag: string, word: string): Question[] {
    const { name, account } = this.#options;
    const key = `${tag}${name}`;
    switch (kind % 7) {
      case 0:
        return [get(key), script(key, word), set(key, word), get(key)];
      case 1:
        return transaction(key, word, false);
      case 2:
        return [publish('SPUBLISH', channelOf(tag), `${account.name} ${name} ${word}`), get(key)];
      case 3:
        return transaction(key, word, true);
      case 4:
        return muted(key, word);
      case 5:
        return [script(key, word), lease(`${key}:lease`), get(key)];
      default:
        return [script(key, word)];
    }
  }

  #line(runtime: Runtime, address: Address, use: Use): Line {
    const name = nameOf(address, use);
    const known = this.#lines.get(name);
    if (known !== undefined) return known;
    const channels = new Set<string>();
    this.#channels.set(name, channels);
    const line = new Line(runtime, {
      name: this.#options.name,
      address,
      greeting: this.#greeting(),
      isForMe: (message) => this.#isForMe(message, channels),
      onMoved: ({ args }, host) => {
        const tag = /\{\d+\}/.exec(args.join(' '))?.[0];
        if (tag !== undefined) this.#moved(args, tag, host, channels);
      },
      onClose: () => this.#lines.delete(name),
    });
    this.#lines.set(name, line);
    return line;
  }

  #greeting(): Question[] {
    const { account } = this.#options;
    const isFine = (): boolean => true;
    const auth = account.number === 0 ? [] : ['AUTH', account.name, 'any'];
    if (!this.#isResp3) return auth.length === 0 ? [] : [{ args: auth, isAnswer: isFine }];
    return [
      { args: ['HELLO', '3', ...auth], isAnswer: isFine },
      ...(this.#isTracking ? [ask(['CLIENT', 'TRACKING', 'ON'], 'OK')] : []),
    ];
  }

  #isForMe([kind, about, word]: readonly Plain[], channels: Set<string>): boolean {
    const { account, name } = this.#options;
    if (kind === 'invalidate') {
      const isOwn = (key: Plain): boolean => typeof key === 'string' && key.includes(`}${name}`);
      return this.#isTracking && (about === null || (isList(about) && about.every(isOwn)));
    }
    if (kind === 'lease') return typeof about === 'string' && about.endsWith(`}${name}:lease`);
    if (typeof about !== 'string' || !channels.has(about)) return false;
    if (kind === 'sunsubscribe') return channels.delete(about);
    return kind === 'smessage' && typeof word === 'string' && word.startsWith(`${account.name} `);
  }
}

/** A client's conversations: one with the nodes, and one through the proxies if there are any. */
export function conversationsOf(
  { peers }: ClusterScenario,
  client: DataClient,
  isOver: () => boolean,
  quotas: QuotaChecker | undefined,
): readonly Conversation[] {
  const { name, account } = client;
  const common = {
    account,
    number: clientNumber(name),
    quotas,
    isReady: () => client.isWarm && !isOver(),
  };
  const addressesOf = (matches: (peer: string) => boolean): Address[] =>
    peers.filter((peer) => matches(peer.name)).map((peer) => nodeAddress(peer.name));
  return [
    { ...common, name, nodes: addressesOf(isNode) },
    { ...common, name: `${name}-proxied`, nodes: addressesOf(isProxy) },
  ]
    .filter(({ nodes }) => nodes.length > 0)
    .map((options) => new Conversation(options));
}

const channelOf = (tag: string): string => `${tag}news`;

const nameOf = ({ host }: Address, use: Use): string => `${host} ${use}`;
