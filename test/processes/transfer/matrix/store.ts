/** One side of a transfer as the test sees it, by commands that share no code with the transfer. */
import { createHash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { clientOf, FAR_MS, type Words } from '../data.ts';

/** The value of each key and whether it has a TTL, by database and name. */
export type Contents = Map<string, string>;

export const KEYS = 1200;
/** The hash tag of the keys whose slot migrates in a Redis Cluster. */
export const MOVING = '{a}';
/** Its slot is on the same node as that of `MOVING`, and stays there. */
const STAYING = '{d}';
const PAGE_BYTES = 150_000;

export const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Hashes have `hash` in their names, and all other keys are strings. */
export const keyOf = (index: number): string =>
  `${index % 10 === 0 ? MOVING : ''}${index % 3 === 0 ? 'hash' : 'text'}:${index}`;

export function writeOf(index: number, value: string): Words {
  const key = keyOf(index);
  if (key.includes('hash')) return ['HSET', key, 'field', value];
  return index % 4 === 0 ? ['SET', key, value, 'PXAT', FAR_MS] : ['SET', key, value];
}

/** Together they are larger than the free memory of a server that is near its limit. */
export const pages = (): Words[] =>
  range(30).map((index) => [
    'SET',
    `${STAYING}page:${index}`,
    createHash('shake128', { outputLength: PAGE_BYTES }).update(`${index}`).digest(),
  ]);

export class Store implements Disposable {
  /** The ports of the servers that have its keys now. */
  ports: number[];
  readonly isRedisCluster: boolean;
  readonly #clients = new Map<number, Redis & Disposable>();

  constructor(ports: number[], isRedisCluster = false) {
    this.ports = ports;
    this.isRedisCluster = isRedisCluster;
  }

  /** A cluster has only database 0. */
  get databases(): number[] {
    return this.isRedisCluster ? [0] : [0, 1, 2];
  }

  client(port = this.ports[0]): Redis {
    const client = this.#clients.get(port) ?? clientOf(port);
    this.#clients.set(port, client);
    return client;
  }

  /** Sends a command to each server. */
  everywhere(command: string, ...rest: Array<string | number>): Promise<unknown[]> {
    return Promise.all(this.ports.map((port) => this.client(port).call(command, ...rest)));
  }

  /** Follows redirects. */
  async write(commands: readonly Words[], database = 0): Promise<void> {
    const write = async (words: Words, port: number, isAsking = false): Promise<void> => {
      const [command, ...rest] = words;
      const client = this.client(port);
      try {
        await Promise.all([isAsking && client.asking(), client.call(command, ...rest)]);
      } catch (error) {
        const redirect = /(MOVED|ASK) \d+ .*:(\d+)$/.exec(String(error));
        if (redirect === null) throw error;
        await write(words, Number(redirect[2]), redirect[1] === 'ASK');
      }
    };
    if (database !== 0) await this.client().select(database);
    await Promise.all(commands.map((words) => write(words, this.ports[0])));
    if (database !== 0) await this.client().select(0);
  }

  async contents(): Promise<Contents> {
    const contents: Contents = new Map();
    for (const port of this.ports) {
      const client = this.client(port);
      const ask = async (command: string, key: string): Promise<unknown> => {
        const asking = this.isRedisCluster && client.asking();
        return (await Promise.all([asking, client.callBuffer(command, key)]))[1];
      };
      for (const database of this.databases.toReversed()) {
        await client.select(database);
        const read = async (key: string): Promise<void> => {
          const [value, ttl] = await Promise.all([
            ask(key.includes('hash') ? 'HVALS' : 'GET', key),
            ask('PTTL', key),
          ]);
          // A key can be deleted while a transfer is running.
          if (ttl === -2) return;
          const digest = createHash('sha1').update(String(value)).digest('hex');
          contents.set(`${database} ${key}`, `${digest} ${ttl === -1 ? 'persistent' : 'volatile'}`);
        };
        const keys = await client.keys('*');
        await Promise.all(keys.filter((key) => !key.includes('page')).map(read));
        // One at a time, or the test itself would make the server evict.
        for (const key of keys.filter((it) => it.includes('page'))) await read(key);
      }
    }
    return contents;
  }

  /** The sum of a field of `INFO`. */
  async field(name: string): Promise<number> {
    const infos = await this.everywhere('INFO');
    const values = infos.map((info) => new RegExp(`^${name}:(\\d+)`, 'm').exec(String(info))?.[1]);
    return values.reduce((sum, value) => sum + Number(value), 0);
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client[Symbol.dispose]();
  }
}
