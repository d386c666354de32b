/** Checks that configurations change one step at a time, and that snapshots carry them. */
import { crc32 } from 'node:zlib';
import { encodeConfiguration } from '../../base/wal/configuration.ts';
import type { RaftCore } from '../core.ts';
import type { Input } from '../effects.ts';
import type { RaftLog } from '../log.ts';
import type { Entry, PeerId } from '../types.ts';
import { quorumsIntersect, type Broken } from './properties.ts';

export class Memberships {
  readonly #fail: Broken;
  /** Checksums of the committed configurations, by index. */
  readonly #committed = new Map<number, number>();

  constructor(broken: Broken) {
    this.#fail = broken;
  }

  committed({ index, kind, bytes }: Entry): void {
    if (kind === 'configuration') this.#committed.set(index, crc32(bytes));
  }

  /** A leader has appended a configuration. */
  appended(id: PeerId, { log, term }: RaftCore, { kind }: Input): void {
    const index = log.configurationIndex;
    if (kind === 'change' && log.termAt(log.commit) !== term) {
      const message = `${id} begins a change before it has committed in term ${term}`;
      this.#fail('one-change-at-a-time', message);
    }
    if (!quorumsIntersect(log.configurationBefore, log.configuration)) {
      const message = `the configuration at ${index} has a quorum that does not overlap with the previous one`;
      this.#fail('quorums-intersect', message);
    }
    for (let at = index - 1; at > log.commit; at -= 1) {
      if (log.entryAt(at)?.kind !== 'configuration') continue;
      const message = `${id} appends a change at ${index} while the change at ${at} is uncommitted`;
      this.#fail('one-change-at-a-time', message);
    }
  }

  /** A peer has installed the snapshot of `index` that it was sent. */
  installed(id: PeerId, { configuration }: RaftLog, index: number): void {
    const at = Math.max(0, ...[...this.#committed.keys()].filter((known) => known <= index));
    const committed = this.#committed.get(at);
    if (committed === undefined || committed === crc32(encodeConfiguration(configuration))) return;
    const message = `${id} installs a snapshot of ${index} without the configuration of ${at}`;
    this.#fail('configuration-of-snapshot', message);
  }
}
