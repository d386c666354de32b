/** Memory for tables that belong to no domain, such as the client tracking table. */
import type { Engine } from './engine.ts';
import { CHUNK_BYTES } from './policy/index.ts';

/** Lends chunks of engine memory. They count against its limit and can cause evictions. */
export class OtherTables {
  readonly #engine: Pick<Engine, 'tables' | 'usedBytes' | 'memoryBytes'>;

  constructor(engine: Pick<Engine, 'tables' | 'usedBytes' | 'memoryBytes'>) {
    this.#engine = engine;
  }

  /** Returns undefined while the engine is over its limit. May move records. */
  take(): number | undefined {
    const { tables, usedBytes, memoryBytes } = this.#engine;
    if (usedBytes > memoryBytes) return undefined;
    tables.bytesOfOthers += CHUNK_BYTES;
    return tables.take();
  }

  words(chunk: number): Uint32Array {
    return this.#engine.tables.words(chunk);
  }

  give(chunk: number): void {
    this.#engine.tables.bytesOfOthers -= CHUNK_BYTES;
    this.#engine.tables.give(chunk);
  }
}
