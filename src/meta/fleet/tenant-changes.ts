/**
 * Tracks recent changes to tenants and namespaces, so that nodes can be sent deltas.
 *
 * The history is limited in size and starts when this process loaded the store. A node that is
 * further behind is sent everything.
 */
import { asRevision, METADATA_KEYS, type Revision } from '../../model/index.ts';

const CHANGES_MAX = 10_000;

export class TenantChanges {
  /** The revision of each key's last change, oldest first. */
  readonly #revisions = new Map<string, Revision>();
  /** All changes after this revision are known. */
  #since = asRevision(0);
  #last = asRevision(0);

  /** The revision of the last known change. */
  get revision(): Revision {
    return this.#last;
  }

  /** Restarts the history after the state was loaded at `revision`. */
  restart(revision: Revision): void {
    this.#revisions.clear();
    this.#since = revision;
    this.#last = revision;
  }

  note(key: string, revision: Revision): void {
    const isOne = key.startsWith(METADATA_KEYS.tenants) || key.startsWith(METADATA_KEYS.namespaces);
    if (!isOne) return;
    this.#revisions.delete(key);
    this.#revisions.set(key, revision);
    this.#last = revision;
    if (this.#revisions.size <= CHANGES_MAX) return;
    for (const [oldest, at] of this.#revisions) {
      this.#revisions.delete(oldest);
      this.#since = at;
      break;
    }
  }

  /** Keys that changed after `revision`; undefined if the history does not reach back that far. */
  after(revision: Revision): string[] | undefined {
    if (revision < this.#since) return undefined;
    return [...this.#revisions].filter(([, at]) => at > revision).map(([key]) => key);
  }
}
