/** The counts and findings of an operation, for its progress display and its report. */
import { isUtf8 } from 'node:buffer';
import type { ImportRecord } from './import-record.ts';
import { KeySet, nameOf } from './key-set.ts';

const EXAMPLES_MAX = 10;
/** Reasons can quote data, so their number is limited. Further ones are counted together. */
const REASONS_MAX = 50;
const KEY_BYTES_SHOWN = 100;

export interface Finding {
  readonly reason: string;
  count: number;
  /** The first few keys. */
  readonly examples: Array<{ readonly database: number; readonly key: string }>;
}

/** A key as printable text, with escapes as in `redis-cli`. */
export function keyText(key: Buffer): string {
  const encoding = isUtf8(key) ? 'utf8' : 'latin1';
  const escape = (text: string): string =>
    Buffer.from(text, encoding).toString('hex').replaceAll(/../g, '\\x$&');
  const text = key.toString(encoding, 0, KEY_BYTES_SHOWN);
  const shown = text.replaceAll(encoding === 'utf8' ? /\p{C}/gu : /[^ -~]/g, escape);
  return key.length > KEY_BYTES_SHOWN ? `${shown}…` : shown;
}

/** Keys grouped by what is wrong with them. Each is counted once. */
class Findings {
  count = 0;
  /** Called for every `add`, also of a key that is already listed. */
  onAdd: ((database: number, key: Buffer) => void) | undefined;
  readonly #byReason = new Map<string, Finding>();
  readonly #seen = new KeySet();
  readonly #withdrawn = new Set<string>();

  readonly #onEach: Findings['onAdd'];

  /** @param onEach like `onAdd`, for the owner */
  constructor(onEach?: Findings['onAdd']) {
    this.#onEach = onEach;
  }

  get all(): Finding[] {
    return [...this.#byReason.values()].filter(({ count }) => count > 0);
  }

  add(given: string, database: number, key: Buffer): void {
    this.#onEach?.(database, key);
    this.onAdd?.(database, key);
    if (!this.#seen.add(database, key) && !this.#withdrawn.delete(nameOf(database, key))) return;
    const reason = this.#listedAs(given);
    const finding = this.#byReason.get(reason) ?? { reason, count: 0, examples: [] };
    this.#byReason.set(reason, finding);
    this.count++;
    if (finding.count++ < EXAMPLES_MAX) finding.examples.push({ database, key: keyText(key) });
  }

  has(database: number, key: Buffer): boolean {
    if (this.count === 0 || !this.#seen.has(database, key)) return false;
    return !this.#withdrawn.has(nameOf(database, key));
  }

  /** Removes a key, if it is listed. The reason must be the one that it was added with. */
  withdraw(given: string, database: number, key: Buffer): void {
    const finding = this.has(database, key) ? this.#byReason.get(this.#listedAs(given)) : undefined;
    if (finding === undefined) return;
    this.#withdrawn.add(nameOf(database, key));
    this.count--;
    finding.count--;
    const text = keyText(key);
    const at = finding.examples.findIndex((it) => it.database === database && it.key === text);
    if (at !== -1) finding.examples.splice(at, 1);
  }

  #listedAs(given: string): string {
    const hasRoom = this.#byReason.has(given) || this.#byReason.size < REASONS_MAX;
    return hasRoom ? given.replaceAll(/\p{C}/gu, '?') : 'other reasons';
  }
}

/** The database number for an item that is not a key, such as a function library. */
export const NO_DATABASE = -1;

export class Tally {
  /** Keys that were copied, compared or examined. */
  keys = 0;
  /** Keys that were copied again, after a change or a failover. */
  updates = 0;
  /** Keys that were deleted on the target, because the source does not have them. */
  deleted = 0;
  /** Whether writes count as `updates`. */
  isUpdating = false;
  /** Keys of a file that had expired. */
  expired = 0;
  libraries = 0;
  /** The record that an import is making. */
  record: ImportRecord | undefined;
  readonly skipped = new Findings((database, key) => this.record?.note('skipped', database, key));
  /** Skipped keys for which the target has an earlier value. */
  readonly outdated = new Findings();
  /** Keys that a live copy has left on the target, although the source does not have them. */
  readonly kept = new Findings();
  readonly differences = new Findings();
  readonly warnings = new Set<string>();

  wrote(count: number): void {
    if (this.isUpdating) this.updates += count;
    else this.keys += count;
  }
}
