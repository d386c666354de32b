/** Clients that send long and short requests at once, and record them for `namespace-history.ts`. */
import assert from 'node:assert/strict';
import { Stream, type Draws } from '../../../src/sim/kernel/keyed-random.ts';
import { CLOSED, type SimClient } from './client.ts';
import type { Entry, Part } from './namespace-history.ts';
import type { SimWorld } from './world.ts';

const VALUE = 'v'.repeat(1000);
const LISTS = ['left', 'right'];

/** Executes the commands in its arguments, each preceded by its number of words. */
const EXECUTE = `
local at, replies = 1, {}
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

export const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

export interface Request {
  readonly way: 'alone' | 'transaction' | 'script';
  readonly parts: readonly Part[];
}

export type Draw = (draws: Draws) => Request;

export function drawRequest(draws: Draws): Request {
  const key = draws.pick(LISTS);
  const way = draws.pick(['transaction', 'script'] as const);
  const push = (count: number, to = key): Part => ({ kind: 'push', key: to, count });
  const pool = (kind: 'add' | 'trim', count: number): Part => ({ kind, key: 'pool', count });
  return draws.pick<Request>([
    { way, parts: times(100, () => push(2)) },
    { way, parts: [push(1), { kind: 'ballast', count: 200 }, push(1)] },
    { way: 'transaction', parts: times(40, () => push(40)) },
    { way, parts: LISTS.map((each) => push(1, each)) },
    { way, parts: LISTS.map((each) => ({ kind: 'length', key: each })) },
    { way: 'alone', parts: [{ kind: 'ballast', count: 1500 }] },
    { way: 'alone', parts: [pool('add', 5000)] },
    {
      way: 'transaction',
      parts: [
        { kind: 'cardinality', key: 'pool' },
        { kind: 'keys' },
        pool('trim', 600),
        { kind: 'keys' },
      ],
    },
    { way: 'alone', parts: [{ kind: 'flush' }] },
  ]);
}

/** Few of the requests above meet a flush that takes several slices. */
export function drawAroundFlushes(draws: Draws): Request {
  return draws.pick<Request>([
    { way: 'alone', parts: [{ kind: 'ballast', count: 800 }] },
    { way: 'alone', parts: [{ kind: 'flush' }] },
    { way: 'transaction', parts: [{ kind: 'keys' }] },
    { way: 'transaction', parts: LISTS.map((key) => ({ kind: 'push', key, count: 1 })) },
    { way: 'transaction', parts: LISTS.map((key) => ({ kind: 'length', key })) },
  ]);
}

/** Reads all that the model knows. */
export const drawRead: Draw = () => ({
  way: 'transaction',
  parts: [
    ...LISTS.map((key): Part => ({ kind: 'length', key })),
    { kind: 'cardinality', key: 'pool' },
  ],
});

export interface Client {
  readonly name: string;
  readonly namespace: string;
  readonly draw: Draw;
  connection: SimClient;
  /** How many requests it has yet to send. */
  left: number;
  /** Replaces a connection that has closed, or whose request has failed. Default: neither may happen. */
  readonly reconnect?: (() => SimClient) | undefined;
  sent?: (Request & { readonly count: number; readonly at: number }) | undefined;
}

export class HistoryClients {
  /** A request that has failed has an unknown outcome, unless it was refused for lack of memory or replicas. */
  readonly history: Entry[] = [];
  readonly #world: SimWorld;
  readonly #draws: Draws;
  #names = 0;

  constructor(world: SimWorld, seed: number) {
    this.#world = world;
    this.#draws = new Stream(seed, 'requests').sequence(0);
  }

  /** Returns once the clients have sent all their requests, and have the replies. */
  play(clients: readonly Client[], eachMs = (): void => {}): void {
    for (let ms = 0; clients.some(({ left, sent }) => left > 0 || sent !== undefined); ms++) {
      assert(ms < 120_000, 'a request is not answered');
      for (const client of clients) {
        if (client.sent !== undefined) this.#receive(client, client.sent);
        else if (client.left > 0 && this.#draws.chance([1, 4])) this.#send(client);
      }
      this.#world.run(1);
      eachMs();
    }
  }

  #send(client: Client): void {
    const request = client.draw(this.#draws);
    const words = this.#encode(request);
    if (!client.connection.replies.includes(CLOSED)) client.connection.send(...words);
    client.sent = { ...request, count: words.length, at: this.#world.nowMs };
    client.left--;
  }

  #receive(client: Client, sent: NonNullable<Client['sent']>): void {
    const { name, namespace, connection, reconnect } = client;
    const { replies } = connection;
    if (replies.length < sent.count && !replies.includes(CLOSED)) return;
    const reply = replies[sent.count - 1] ?? CLOSED;
    const isRefused = replies
      .splice(0, sent.count)
      .some((each) => /\b(OOM|NOREPLICAS) /.test(each));
    client.sent = undefined;
    if (isRefused && /^(EXECABORT|OOM|NOREPLICAS) /.test(reply) && !/,(\d|OOM)/.test(reply)) return;
    const entry = { client: name, key: namespace, input: sent.parts, calledAt: sent.at };
    if (/^(\d|OK|OOM)/.test(reply) || reconnect === undefined) {
      const returned = { at: this.#world.nowMs, output: reply.split(',') };
      this.history.push({ ...entry, returned });
    } else {
      this.history.push(entry);
      client.connection = reconnect();
    }
  }

  #encode({ way, parts }: Request): string[][] {
    const commands = parts.map((part) => this.#wordsOf(part));
    if (way === 'alone') return commands;
    if (way === 'transaction') return [['MULTI'], ...commands, ['EXEC']];
    return [['EVAL', EXECUTE, '0', ...commands.flatMap((words) => [`${words.length}`, ...words])]];
  }

  #wordsOf(part: Part): string[] {
    const name = (): string => `name:${this.#names++}`;
    switch (part.kind) {
      case 'push':
        return ['RPUSH', part.key, ...times(part.count, () => VALUE)];
      case 'add':
        return ['ZADD', part.key, ...times(part.count, () => ['1', name()]).flat()];
      case 'trim':
        return ['ZREMRANGEBYRANK', part.key, '0', `${part.count - 1}`];
      case 'ballast':
        return ['MSET', ...times(part.count, () => [name(), VALUE]).flat()];
      case 'length':
        return ['LLEN', part.key];
      case 'cardinality':
        return ['ZCARD', part.key];
      case 'keys':
        return ['DBSIZE'];
      case 'flush':
        return ['FLUSHDB'];
    }
  }
}
