/** The server that is written to, with the checks before the first write and between steps. */
import { CachectlError } from '../../model/index.ts';
import type { Source } from './contracts.ts';
import {
  countSelected,
  datasetIdIn,
  growthOf,
  keysByDatabase,
  readInfos,
  requireCounts,
  scan,
  sumOf,
  totalOf,
  wipesIn,
  type Info,
  type Server,
} from './servers/index.ts';
import type { Tally } from './tally.ts';

/** Counts are not exact: a write can expire at once, and a hash disappears with its last field. */
const UNEXPLAINED_SHARE_MAX = 0.1;

export class Target {
  readonly server: Server;
  /** Whether it has evicted keys since it was opened. */
  hasEvicted = false;
  /** Flushes since the last `checkWritten`, of any database or tenant. */
  #wipes = 0;
  /** `Tally.deleted` at the last `check`. */
  #deleted = 0;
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

  /** As of the last `check`. */
  get datasetId(): number | undefined {
    return datasetIdIn(this.#infos);
  }

  /** The number of keys in each database that the source covers, as of the last `check`. */
  keysOf(source: Source): Map<number, number> {
    return new Map([...keysByDatabase(this.#infos)].filter(([number]) => source.covers(number)));
  }

  /** Like `keysOf`, but only those that the source's patterns select. With patterns, it takes a scan. */
  countSelected(source: Source): Promise<ReadonlyMap<number, number>> {
    return countSelected(this.server, this.keysOf(source), source.selection);
  }

  /** Fails if the target lacks one of these databases of the source. */
  async requireDatabases(databases: Iterable<number>): Promise<void> {
    for (const database of databases) await this.server.select(database);
  }

  /** Notes failovers and flushes in `server.changes`, and fails if keys were evicted. */
  async check(): Promise<void> {
    const { server } = this;
    const before = this.#infos;
    await server.probe();
    this.#infos = await readInfos(server);
    this.#wipes += wipesIn(before, this.#infos);
    if (this.#hasLostKeys(before)) this.noteLoss();
    if (growthOf(before, this.#infos, 'evicted_keys') === 0) return;
    server.budget.shrink();
    this.hasEvicted = true;
    const message = `${server.name} is full, and has evicted keys`;
    if (this.#allowsEviction) {
      this.#tally.warnings.add(message);
      return;
    }
    const ifLocked = server.isCachectl
      ? " If the tenant is within its quota, another tenant's long request may have held the node's memory: run the command again."
      : '';
    throw new CachectlError('ERR_CACHECTL_SERVER', message, {
      hint: `Raise its memory limit or quota, or pass --allow-eviction.${ifLocked}`,
    });
  }

  /** Notices a flush that later writes have hidden from `check`. */
  async checkWritten(source: Source): Promise<void> {
    if (this.#wipes === 0 || this.hasEvicted) return;
    this.#wipes = 0;
    if (totalOf(await this.countSelected(source)) < this.#tally.keys) this.noteLoss();
  }

  /** Marks all slots to be copied again. */
  noteLoss(): void {
    this.server.changes.noteAll();
    this.#tally.warnings.add(
      `${this.server.name} had fewer keys than expected, so all were compared or copied again`,
    );
  }

  /** Whether more keys are gone than were deleted, expired or evicted. A failover is noted by its slots. */
  #hasLostKeys(before: ReadonlyMap<string, Info>): boolean {
    const now = this.#infos;
    const deleted = this.#tally.deleted - this.#deleted;
    this.#deleted = this.#tally.deleted;
    if (![...before.keys()].every((node) => now.has(node))) return false;
    const keysIn = (infos: typeof now): number =>
      [...keysByDatabase(infos).values()].reduce((sum, count) => sum + count, 0);
    const growth = (field: string): number =>
      Math.max(0, sumOf(now.values(), field) - sumOf(before.values(), field));
    const explained = deleted + growth('expired_keys') + growth('evicted_keys');
    return keysIn(before) - keysIn(now) - explained > keysIn(before) * UNEXPLAINED_SHARE_MAX;
  }

  /** Yields, in pages, the selected keys that the source does not have. */
  async *surplus(
    source: Source,
    slots?: Uint8Array,
  ): AsyncGenerator<{ database: number; keys: Buffer[] }, void> {
    requireCounts(this.server, this.#infos);
    for (const database of this.keysOf(source).keys()) {
      for await (const keys of scan(this.server, database, slots)) {
        yield { database, keys: await source.lacks(database, keys) };
      }
    }
  }
}
