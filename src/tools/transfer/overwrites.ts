/**
 * Decides which keys a copy from cachectl must not overwrite. If an import has skipped a key, cachectl can have
 * an outdated value for it, and the old server has the only current one. So a key is protected if the two sides
 * differ at the start, and the import's record lists it as skipped or the source could not have held the
 * target's value.
 *
 * The protection ends when the source's value changes. An announcement is not enough: the feed also reports a
 * new TTL, an expiry, and a key of the same name in another database.
 */
import type { RdbEntry } from '../../base/rdb/index.ts';
import { reportsLimits, whyNotStored } from './abilities.ts';
import { EXPIRING_MS, type Sink, type Source } from './contracts.ts';
import { nameOf } from './key-set.ts';
import { KeyReader, scan } from './servers/index.ts';
import { digestOf, LARGE_BYTES } from './sinks/index.ts';
import { ServerSource } from './sources/index.ts';
import type { Tally } from './tally.ts';
import type { Target } from './target.ts';

/** A key of the target that the source may have refused. */
interface Doubt {
  readonly key: Buffer;
  readonly value: string;
  readonly why: string;
  readonly whyIfLarge: string | undefined;
}

interface Protection {
  readonly reason: string;
  /** The fingerprint of the source's value. */
  readonly fingerprint: string;
  deadlineMs: number;
}

const fingerprintOf = (entry: RdbEntry): string =>
  entry.type === 'unsupported' ? entry.description : `${entry.type} ${digestOf(entry, 0)}`;

export class Overwrites {
  readonly #source: Source;
  readonly #tally: Tally;
  readonly #protected = new Map<string, Protection>();

  constructor(source: Source, tally: Tally) {
    this.#source = source;
    this.#tally = tally;
  }

  /**
   * Reads the target before the first write, and lists the protected keys as skipped.
   *
   * @param ignoresSize if true, only a type that the source lacks protects a key
   */
  async survey(target: Target, ignoresSize: boolean, stop: AbortSignal): Promise<void> {
    const source = this.#source;
    if (!(source instanceof ServerSource) || !source.server.isCachectl) return;
    const reader = new KeyReader(target.server);
    const knowsLimits = reportsLimits(source);
    const whyNot = (entry: RdbEntry, bytesMax: number): string | undefined =>
      whyNotStored(source, entry, ignoresSize || !knowsLimits ? undefined : bytesMax) ??
      (!ignoresSize && source.imported?.wasSkipped(entry.database, entry.keyBytes()) === true
        ? 'skipped by the last import'
        : undefined);
    for (const database of target.keysOf(source).keys()) {
      if (!source.keys.has(database)) continue;
      if (!knowsLimits) {
        this.#tally.warnings.add(
          `${source.name} does not report its size limits, so a key that an import has skipped for its size can be overwritten`,
        );
      }
      for await (const page of scan(target.server, database)) {
        const keys = source.selection.filter(page);
        const unconfirmed = new Map<string, Doubt>();
        await reader.read(database, keys, (index, entry): undefined => {
          if (entry === undefined) return;
          const reason = whyNot(entry, entry.type === 'string' ? Infinity : LARGE_BYTES);
          if (reason === undefined) return;
          const whyIfLarge = whyNot(entry, Infinity);
          const key = keys[index];
          unconfirmed.set(nameOf(database, key), {
            key,
            value: fingerprintOf(entry),
            why: reason,
            whyIfLarge,
          });
        });
        const put = (own: RdbEntry): void => {
          const found = unconfirmed.get(nameOf(database, own.keyBytes()));
          const fingerprint = fingerprintOf(own);
          if (found === undefined || found.value === fingerprint) return;
          // A large value on the source shows that it accepts one under this name.
          const reason = own.size > LARGE_BYTES ? found.whyIfLarge : found.why;
          if (reason !== undefined) this.#protect(own, fingerprint, reason);
        };
        const sink = { put, remove() {}, backPressure(): undefined {}, async flush() {} };
        const names = [...unconfirmed.values()].map(({ key }) => key);
        await source.readAgain(sink, database, names);
        stop.throwIfAborted();
      }
    }
  }

  /** A sink that leaves out the protected keys. */
  guard(sink: Sink): Sink {
    return {
      put: (entry) => {
        if (this.#protected.size === 0 || this.#admits(entry)) sink.put(entry);
      },
      remove: (database, key) => sink.remove(database, key),
      backPressure: () => sink.backPressure(),
      flush: () => sink.flush(),
    };
  }

  protects(database: number, key: Buffer): boolean {
    return this.#protected.size > 0 && this.#protected.has(nameOf(database, key));
  }

  /** Ends the protection of a key that is gone from the source, unless it may have expired, or was evicted or lost. */
  noteDeleted(
    database: number,
    key: Buffer,
    { server, evictedAtMs, suspicion }: ServerSource,
  ): void {
    if (this.#protected.size === 0 || evictedAtMs > -Infinity || suspicion !== undefined) return;
    const protection = this.#protected.get(nameOf(database, key));
    if (protection === undefined) return;
    const nowMs = server.endpoint.runtime.clock.wallUs() / 1000;
    if (protection.deadlineMs !== 0 && protection.deadlineMs <= nowMs + EXPIRING_MS) return;
    this.#release(database, key, protection);
  }

  #protect(own: RdbEntry, fingerprint: string, why: string): void {
    const reason = `not overwritten, because the target's value may be newer: ${why}`;
    const { database, deadlineMs } = own;
    this.#protected.set(nameOf(database, own.keyBytes()), { reason, fingerprint, deadlineMs });
    this.#tally.skipped.add(reason, database, own.keyBytes());
    this.#tally.warnings.add(
      'the target has values that the source could not have held, so those keys are not overwritten. To replace one, delete it on the target and run the command again',
    );
  }

  #admits(entry: RdbEntry): boolean {
    const protection = this.#protected.get(nameOf(entry.database, entry.keyBytes()));
    if (protection === undefined) return true;
    protection.deadlineMs = entry.deadlineMs;
    if (entry.type === 'unsupported' || fingerprintOf(entry) === protection.fingerprint)
      return false;
    this.#release(entry.database, entry.keyBytes(), protection);
    return true;
  }

  #release(database: number, key: Buffer, { reason }: Protection): void {
    this.#protected.delete(nameOf(database, key));
    this.#tally.skipped.withdraw(reason, database, key);
  }
}
