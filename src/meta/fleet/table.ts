/** Parsed records of one kind, for `ClusterState`. */
import type { z } from 'zod';
import { readKnown } from '../../model/index.ts';

export class Table<Record, Key> {
  readonly byKey = new Map<Key, Record>();
  readonly #schema: z.ZodType<Record>;
  readonly #keyOf: (record: Record) => Key;
  readonly #keys = new Map<string, Key>();

  constructor(schema: z.ZodType<Record>, keyOf: (record: Record) => Key) {
    this.#schema = schema;
    this.#keyOf = keyOf;
  }

  /**
   * @returns the unknown fields, written by a newer release; undefined if the record cannot be
   * parsed, in which case it is treated as absent
   */
  put(storeKey: string, value: string): readonly string[] | undefined {
    const found = readKnown(this.#schema, JSON.parse(value));
    if (!found.success) {
      this.remove(storeKey);
      return undefined;
    }
    const key = this.#keyOf(found.data);
    this.#keys.set(storeKey, key);
    this.byKey.set(key, found.data);
    return found.passedOver;
  }

  remove(storeKey: string): void {
    const key = this.#keys.get(storeKey);
    if (key === undefined) return;
    this.#keys.delete(storeKey);
    this.byKey.delete(key);
  }
}
