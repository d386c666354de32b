/**
 * A watcher of a key prefix. It moves from peer to peer, and maintains a copy of the keys from the
 * events that it receives.
 *
 * Each batch of events is checked for order and duplicates, and the copy must equal the peers'
 * state at that revision. At the end, no acknowledged write may be missing.
 */
import { asRevision, type Revision } from '../../../model/index.ts';
import type { Entry, MetadataStore, Watch, WatchEvent } from '../../../meta/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { Revisions } from './revisions.ts';

export interface WatcherOptions {
  readonly simulation: Simulation;
  readonly number: number;
  readonly prefix: string;
  readonly revisions: Revisions;
  /** The peers that can serve a watch now. */
  readonly hosts: () => ReadonlyArray<readonly [SimProcess, MetadataStore]>;
}

/** The delay before it moves to another peer after losing one. */
const TURN_US = 30_000;
/** The probability, per batch, that it leaves a healthy peer. */
const LEAVES = [1, 15] as const;

export class StoreWatcher {
  readonly #options: WatcherOptions;
  readonly #copy = new Map<string, Pick<Entry, 'value' | 'modRevision'>>();
  readonly #received = new Set<string>();
  /** The revision ranges `(from, to]` that it skipped with a full read after a compaction. */
  readonly #gaps: Array<readonly [number, number]> = [];
  #revision: Revision = asRevision(0);
  #host: SimProcess | undefined;
  #watch: Watch | undefined;
  #turns = 0;

  constructor(options: WatcherOptions) {
    this.#options = options;
  }

  /** Starts to watch at a peer; a different one, if there is one. */
  turn(): void {
    this.#watch?.cancel();
    this.#watch = undefined;
    const { simulation, hosts, number, prefix } = this.#options;
    const all = hosts();
    const others = all.filter(([process]) => process !== this.#host);
    const from = others.length > 0 ? others : all;
    this.#turns += 1;
    if (from.length === 0) {
      this.#turnLater();
      return;
    }
    const [process, store] = simulation.stream('watchers').pick(from, number, this.#turns);
    const isMoving = this.#host !== undefined && this.#host !== process && this.#revision > 0;
    simulation.sometimes(isMoving, 'control: a watch goes on at another peer');
    this.#host = process;
    const turn = this.#turns;
    process.enter(process.life, 'watch', () => {
      if (turn !== this.#turns) return;
      this.#watch = store.watch(prefix, this.#revision, {
        onEvents: (revision, events) => this.#receive(revision, events),
        onCompacted: (revision) => this.#resync(store, revision),
      });
    });
  }

  /** Call when any process ends. */
  ended(process: SimProcess): void {
    if (process !== this.#host) return;
    this.#watch = undefined;
    this.#turnLater();
  }

  /** Describes how its copy lags `entries`; undefined if they are equal. */
  pending(entries: readonly Entry[]): string | undefined {
    const { prefix } = this.#options;
    const wanted = formatEntries(entries.filter(({ key }) => key.startsWith(prefix)));
    if (wanted === this.#formatCopy()) return undefined;
    return `the watcher of '${prefix}' at ${this.#host?.name ?? 'no peer'} is at revision ${this.#revision}`;
  }

  /** Checks that it has received every acknowledged put. */
  checkComplete(): void {
    const { prefix, revisions } = this.#options;
    for (const { revision, changes } of revisions.acknowledged) {
      if (revision > this.#revision || this.#gaps.some(([a, b]) => revision > a && revision <= b)) {
        continue;
      }
      for (const change of changes) {
        if (change.kind !== 'put' || !change.key.startsWith(prefix)) continue;
        if (this.#received.has(`${revision} ${change.key} ${change.value}`)) continue;
        this.#violates(`never received ${change.key} ${change.value} at revision ${revision}`);
      }
    }
  }

  #turnLater(): void {
    const turn = this.#turns;
    this.#options.simulation.schedule(TURN_US, 'watcher', () => {
      if (turn === this.#turns) this.turn();
    });
  }

  #receive(revision: Revision, events: readonly WatchEvent[]): void {
    const { prefix, simulation, number } = this.#options;
    let last: number = this.#revision;
    const keys = new Set<string>();
    for (const event of events) {
      const { key, modRevision } = event;
      if (!key.startsWith(prefix)) this.#violates(`receives ${key}`);
      if (modRevision > last) keys.clear();
      if (modRevision < last || modRevision <= this.#revision || keys.has(key)) {
        this.#violates(`receives ${key} at revision ${modRevision} after ${last}`);
      }
      keys.add(key);
      last = modRevision;
      if (event.kind === 'delete') {
        if (!this.#copy.delete(key))
          this.#violates(`receives a deletion of ${key}, which did not exist`);
        continue;
      }
      this.#copy.set(key, { value: event.value, modRevision });
      this.#received.add(`${modRevision} ${key} ${event.value}`);
    }
    if (last !== revision)
      this.#violates(`receives revision ${revision} with changes up to ${last}`);
    this.#revision = revision;
    this.#compare();
    const isLeaving = simulation.stream('watchers').chance(LEAVES, number, this.#turns, revision);
    if (isLeaving) this.turn();
  }

  #resync(store: MetadataStore, compactRevision: Revision): void {
    const { simulation, prefix } = this.#options;
    simulation.reachable('control: a watch has fallen out of the history');
    if (compactRevision <= this.#revision) {
      this.#violates(
        `is told that ${compactRevision} was compacted, but is already at ${this.#revision}`,
      );
    }
    const turn = this.#turns;
    store.read({ prefix }, (outcome) => {
      if (turn !== this.#turns) return;
      if (outcome.kind === 'refused') {
        this.#turnLater();
        return;
      }
      if (outcome.revision < compactRevision) this.#violates(`reads revision ${outcome.revision}`);
      this.#gaps.push([this.#revision, outcome.revision]);
      this.#revision = outcome.revision;
      this.#copy.clear();
      for (const { key, value, modRevision } of outcome.entries) {
        this.#copy.set(key, { value, modRevision });
      }
      this.#compare();
      this.#watch = store.watch(prefix, this.#revision, {
        onEvents: (revision, events) => this.#receive(revision, events),
        onCompacted: (revision) => this.#resync(store, revision),
      });
    });
  }

  /** Compares the copy with the peers' state at its revision, if that was observed. */
  #compare(): void {
    const { prefix, revisions } = this.#options;
    const entries = revisions.stateAt(this.#revision);
    if (entries === undefined) return;
    if (formatEntries(entries.filter(({ key }) => key.startsWith(prefix))) === this.#formatCopy())
      return;
    this.#violates(`differs from the peers at revision ${this.#revision}`);
  }

  #formatCopy(): string {
    return formatEntries([...this.#copy].map(([key, version]) => ({ key, ...version })));
  }

  #violates(message: string): never {
    throw new OracleViolation('watch', `the watcher of '${this.#options.prefix}' ${message}`);
  }
}

function formatEntries(
  entries: ReadonlyArray<Pick<Entry, 'key' | 'value' | 'modRevision'>>,
): string {
  return entries
    .map(({ key, value, modRevision }) => `${key} ${value} ${modRevision}`)
    .sort()
    .join('\n');
}
