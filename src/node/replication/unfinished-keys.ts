/**
 * Tracks the collections that a full sync has begun and not finished: large ones with pieces still
 * to come, and renamed ones, which the primary sends again.
 *
 * While there is one, applying the effects would replace a complete collection with a partial one.
 */
import { EDIT, IS_PARTIAL, isOfOther, JournalReader } from '../../engine/index.ts';
import { EffectReader } from './effects.ts';

export class UnfinishedKeys {
  readonly #keys = new Set<string>();
  readonly #effect = new EffectReader();
  readonly #edits = new JournalReader();

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** How many collections were renamed or copied so far. */
  renames = 0;

  /** Takes the next effects, which are valid. */
  scan(effects: Uint8Array, start: number, end: number): void {
    const effect = this.#effect;
    for (let at = start; at < end;) {
      at = effect.next(effects, at, end);
      const isUnfinished = effect.isEdit ? this.#isUnfinishedAfter(effects) : false;
      if (isUnfinished === true) this.#keys.add(this.#name(effects));
      else if (isUnfinished === false && !this.isEmpty) this.#keys.delete(this.#name(effects));
    }
  }

  /** Undefined where the edits change only elements. */
  #isUnfinishedAfter(effects: Uint8Array): boolean | undefined {
    const { valueStart, valueLength } = this.#effect;
    const edits = this.#edits;
    let isUnfinished: boolean | undefined;
    edits.begin(effects, valueStart, valueStart + valueLength);
    while (edits.next()) {
      if (edits.kind === EDIT.begin) isUnfinished = (edits.flags & IS_PARTIAL) !== 0;
      else if (edits.kind === EDIT.whole) isUnfinished = false;
      else if (isOfOther(edits.kind)) {
        isUnfinished = true;
        this.renames++;
      }
    }
    return isUnfinished;
  }

  #name(effects: Uint8Array): string {
    const { namespace, keyStart, valueStart } = this.#effect;
    return `${namespace}:${Buffer.from(effects.subarray(keyStart, valueStart)).toString('latin1')}`;
  }
}
