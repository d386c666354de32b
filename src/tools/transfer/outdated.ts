/** Finds the skipped keys for which the target keeps an earlier value. */
import { absentKeys, type Server } from './servers/index.ts';
import { NO_DATABASE, type Tally } from './tally.ts';

const PAGE_KEYS = 1000;
const REASON = 'skipped, but the target has an earlier value';

export class OutdatedKeys {
  readonly #server: Server;
  readonly #tally: Tally;
  readonly #skipped: Array<{ readonly database: number; readonly key: Buffer }> = [];

  constructor(target: Server, tally: Tally) {
    this.#server = target;
    this.#tally = tally;
  }

  /** Considers the keys that are skipped from now on. */
  watch(): void {
    this.#tally.skipped.onAdd = (database, key) => {
      if (database !== NO_DATABASE) this.#skipped.push({ database, key: Buffer.from(key) });
    };
  }

  /** Unlists a key that has been overwritten or deleted. */
  forget(database: number, key: Buffer): void {
    this.#tally.outdated.withdraw(REASON, database, key);
  }

  /** Call it with no write in flight. */
  async check(): Promise<void> {
    const { outdated, warnings } = this.#tally;
    for (const [database, all] of Map.groupBy(this.#skipped.splice(0), (it) => it.database)) {
      for (let at = 0; at < all.length; at += PAGE_KEYS) {
        const keys = all.slice(at, at + PAGE_KEYS).map(({ key }) => key);
        // A key that an ACL user may not write can be unreadable too.
        const absent = new Set(await absentKeys(this.#server, database, keys).catch(() => []));
        for (const key of keys.filter((it) => !absent.has(it))) {
          outdated.add(REASON, database, key);
          warnings.add(
            'the target keeps an outdated value for a skipped key. Delete or correct such keys before clients read them',
          );
        }
      }
    }
  }
}
