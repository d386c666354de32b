/** Checks one scan of a database against the server's own counts of its keys. */
import { keysByDatabase, sumOf, volatileKeys, type Info } from '../servers/index.ts';

/** A scan can miss a key that is created or deleted while it runs. */
const CHURN_SHARE = 0.05;
const CHURN_KEYS = 100;

export class Coverage {
  /** Keys that the scan has returned, selected or not. */
  seen = 0;
  /** The fewest keys that the scan should have returned, by any sample. */
  expected = Infinity;
  readonly #database: number;
  readonly #states = new Set<string>();
  #isBusy = false;

  constructor(database: number) {
    this.#database = database;
  }

  get isComplete(): boolean {
    const isBusy = this.#isBusy || this.#states.size > 1;
    return this.seen >= this.expected - (isBusy ? this.expected * CHURN_SHARE + CHURN_KEYS : 0);
  }

  /** Takes a sample from before, during or after the scan. */
  observe(infos: ReadonlyMap<string, Info>): void {
    const all = [...infos.values()];
    const count = keysByDatabase(infos).get(this.#database) ?? 0;
    const isRedis = all.every((info) => info.get('server_name') !== 'cachectl');
    // Expired keys are counted until they are removed. Only a Redis primary does that as it scans them.
    const reaps = isRedis && all.every((info) => info.get('role') !== 'slave');
    const unreaped = reaps ? 0 : volatileKeys(all, this.#database);
    this.expected = Math.min(this.expected, count - unreaped);
    this.#isBusy ||= !isRedis || !all.every((info) => info.has('rdb_changes_since_last_save'));
    if (this.#states.size < 2)
      this.#states.add(`${count} ${sumOf(all, 'rdb_changes_since_last_save')}`);
  }
}
