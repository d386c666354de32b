/** The server that is written to: what is checked before the first write, and between steps. */
import { CachectlError } from '../cluster/index.ts';
import type { Source } from './contracts.ts';
import { keysByDatabase, readInfos, scan, sumOf, type Info, type Server } from './servers/index.ts';
import type { Tally } from './tally.ts';

export class Target {
  readonly server: Server;
  #infos: ReadonlyMap<string, Info> = new Map();
  readonly #tally: Tally;
  readonly #allowsEviction: boolean;

  private constructor(server: Server, tally: Tally, allowsEviction: boolean) {
    this.server = server;
    this.#tally = tally;
    this.#allowsEviction = allowsEviction;
  }

  static async open(server: Server, tally: Tally, allowsEviction: boolean): Promise<Target> {
    const target = new Target(server, tally, allowsEviction);
    await target.check();
    return target;
  }

  /** The number of keys in each database that the source covers, as of the last `check`. */
  keysOf(source: Source): Map<number, number> {
    return new Map([...keysByDatabase(this.#infos)].filter(([number]) => source.covers(number)));
  }

  /** Fails if the target lacks a database of the source. */
  async requireDatabases(source: Source): Promise<void> {
    if (source.keys.size > 0) await this.server.select(Math.max(...source.keys.keys()));
  }

  /** Notes failovers in `server.changes`, and fails if keys were evicted. */
  async check(): Promise<void> {
    const { server } = this;
    const before = this.#infos;
    await server.probe();
    this.#infos = await readInfos(server);
    const hasEvicted = [...this.#infos].some(
      ([node, info]) =>
        sumOf([info], 'evicted_keys') > sumOf([before.get(node) ?? info], 'evicted_keys'),
    );
    if (!hasEvicted) return;
    const message = `${server.name} is full, and has evicted keys`;
    if (this.#allowsEviction) {
      this.#tally.warnings.add(message);
      return;
    }
    throw new CachectlError('ERR_CACHECTL_SERVER', message, {
      hint: 'Raise its memory limit or quota, or pass --allow-eviction.',
    });
  }

  /** Yields, in pages, the keys that the source does not have. */
  async *surplus(
    source: Source,
    slots?: Uint8Array,
  ): AsyncGenerator<{ database: number; keys: Buffer[] }, void> {
    for (const database of this.keysOf(source).keys()) {
      for await (const keys of scan(this.server, database, slots)) {
        yield { database, keys: await source.lacks(database, keys) };
      }
    }
  }
}
