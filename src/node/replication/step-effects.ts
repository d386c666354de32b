/**
 * What a transaction or a script changes, to be written to the stream at its end, all at once: what a
 * frame brings a follower applies in one go, and a frame never ends within what was written so. Nobody
 * ever sees half of it, nor does a follower that becomes the primary.
 *
 * Only what each key is in the end is written, however often it was changed.
 */
import { REPLICATED_VALUE_BYTES_MAX } from '../../cluster/index.ts';
import { beginsAnew, type Domain } from '../../engine/index.ts';
import { copyBytes, OutputBuffer } from '../../runtime/index.ts';
import { appendEdit, appendRecord, appendRemoval } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import type { KeySpaces } from './shard-records.ts';

interface ChangedKey {
  readonly domain: Domain;
  readonly key: Uint8Array;
  /** All that has become of the collection there, in order, where it is one. */
  edits: OutputBuffer | undefined;
}

/** What one step may write to a stream: a frame with more of it would be taken by nobody. */
const STEP_BYTES_MAX = REPLICATED_VALUE_BYTES_MAX;
const EDITS_BYTES = 256;

export class StepEffects {
  /** By shard, and there by domain and key. */
  readonly #changed = new Map<HeldShard, Map<string, ChangedKey>>();

  /**
   * The key in `bytes[start, end)` has changed.
   *
   * @param edits what has become of the collection there; undefined: it is a string, or gone
   */
  note(
    held: HeldShard,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    edits: OutputBuffer | undefined,
  ): void {
    let keys = this.#changed.get(held);
    if (keys === undefined) {
      keys = new Map();
      this.#changed.set(held, keys);
    }
    // Not by `slice`: that of a Buffer copies nothing.
    const key = new Uint8Array(end - start);
    copyBytes(bytes, start, key, 0, key.length);
    const name = `${domain.id}:${Buffer.from(key.buffer).toString('latin1')}`;
    let changed = keys.get(name);
    if (changed === undefined) {
      changed = { domain, key, edits: undefined };
      keys.set(name, changed);
    }
    if (edits === undefined) {
      changed.edits = undefined;
      return;
    }
    changed.edits ??= new OutputBuffer(EDITS_BYTES);
    // One that is new has nothing to do with what was there before.
    if (beginsAnew(edits)) changed.edits.length = 0;
    changed.edits.append(edits.bytes, 0, edits.length);
  }

  /**
   * Calls back with what the keys of each shard are now.
   *
   * @param write `effects` is undefined where there are more than a follower takes: it needs a copy
   */
  end(
    spaces: KeySpaces,
    write: (
      held: HeldShard,
      effects: OutputBuffer | undefined,
      changed: Iterable<ChangedKey>,
    ) => void,
  ): void {
    const { engine } = spaces;
    for (const [held, keys] of this.#changed) {
      const effects = new OutputBuffer();
      for (const { domain, key, edits } of keys.values()) {
        const ref = engine.find(domain, key, 0, key.length);
        const namespace = spaces.numberOf(domain);
        if (ref === 0) appendRemoval(effects, namespace, key);
        else if (edits !== undefined) appendEdit(effects, namespace, engine.arena, ref, edits);
        else appendRecord(effects, namespace, engine.arena, ref);
        if (effects.length > STEP_BYTES_MAX) break;
      }
      write(held, effects.length > STEP_BYTES_MAX ? undefined : effects, keys.values());
    }
  }
}
