/**
 * What a log stores, and its interface. `Term` and `Index` are safe integers, asserted on creation.
 * Index 0 precedes the first entry, and term 0 the first election. Byte arrays are immutable once
 * they have been passed on.
 */
import { invariant } from '../runtime/invariant.ts';
import type { Address, SystemError } from '../runtime/ports.ts';

declare const brand: unique symbol;

export type Term = number & { readonly [brand]: 'Term' };
export type Index = number & { readonly [brand]: 'Index' };
/** A group's permanent id. Messages from another cluster are ignored. */
export type ClusterId = string & { readonly [brand]: 'ClusterId' };
/** Identifies a peer *and its disk*: a peer that lost its disk rejoins under a new id. */
export type PeerId = string & { readonly [brand]: 'PeerId' };

function assertTerm(value: number): asserts value is Term {
  invariant(Number.isSafeInteger(value) && value >= 0, 'the term is not an integer in [0, 2^53)');
}

function assertIndex(value: number): asserts value is Index {
  invariant(Number.isSafeInteger(value) && value >= 0, 'the index is not an integer in [0, 2^53)');
}

const IDENTIFIER = /^[A-Za-z0-9._:-]{1,128}$/;

function assertClusterId(value: string): asserts value is ClusterId {
  invariant(IDENTIFIER.test(value), 'the cluster id is not 1 to 128 letters, digits or . _ : -');
}

function assertPeerId(value: string): asserts value is PeerId {
  invariant(IDENTIFIER.test(value), 'the peer id is not 1 to 128 letters, digits or . _ : -');
}

/** @throws {InvariantError} unless `value` is a safe integer ≥ 0. */
export function asTerm(value: number): Term {
  assertTerm(value);
  return value;
}

/** @throws {InvariantError} unless `value` is a safe integer ≥ 0. */
export function asIndex(value: number): Index {
  assertIndex(value);
  return value;
}

/** @throws {InvariantError} unless `value` is 1 to 128 letters, digits or `. _ : -`. */
export function asClusterId(value: string): ClusterId {
  assertClusterId(value);
  return value;
}

/** @throws {InvariantError} unless `value` is 1 to 128 letters, digits or `. _ : -`. */
export function asPeerId(value: string): PeerId {
  assertPeerId(value);
  return value;
}

/**
 * - `noop`: what a leader writes first in its term; no bytes.
 * - `data`: for the state machine.
 * - `configuration`: `bytes` decode to a `Configuration`, in force from the moment of appending.
 */
export type EntryKind = 'noop' | 'data' | 'configuration';

export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly bytes: Uint8Array;
}

/** A place in a log: the entry at `index` has `term`. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}

/** The state that a peer must persist in addition to its log. */
export interface HardState {
  readonly term: Term;
  /** Whom this peer voted for in `term`. */
  readonly vote: PeerId | undefined;
}

/**
 * The members of a group. Each list is sorted and has no duplicates. The lists are disjoint, except
 * that a peer in `votersOutgoing` may also be in `voters` or `learnersNext`.
 *
 * The configuration is *joint* while `votersOutgoing` is not empty: then every decision needs a
 * majority of `voters` and a majority of `votersOutgoing`.
 */
export interface Configuration {
  readonly voters: readonly PeerId[];
  /** The voters of the configuration that is being left. */
  readonly votersOutgoing: readonly PeerId[];
  /** They receive the log, but do not vote. */
  readonly learners: readonly PeerId[];
  /** Voters going out that become learners when the joint configuration is left. */
  readonly learnersNext: readonly PeerId[];
  /** Where each member listens. Has exactly the members of the four lists. */
  readonly addresses: ReadonlyMap<PeerId, Address>;
}

/** Describes a snapshot of the state after applying `index`. */
export interface SnapshotMetadata {
  readonly index: Index;
  readonly term: Term;
  /** The one in force at `index`. */
  readonly configuration: Configuration;
  readonly sizeBytes: number;
  /** CRC-32 (IEEE) of all its bytes. */
  readonly checksum: number;
}

/** An atomic log write. */
export interface LogBatch {
  readonly hardState: HardState | undefined;
  /** Consecutive. If the first index is already in the log, the log is truncated before it. */
  readonly entries: readonly Entry[];
  /** If set, all entries are dropped first, and the log starts right after this snapshot. */
  readonly snapshot: SnapshotMetadata | undefined;
}

/** What a log store holds when it is opened. */
export interface LogContents {
  readonly hardState: HardState;
  /** The last snapshot recorded in the log. */
  readonly snapshot: SnapshotMetadata | undefined;
  /** Consecutive. The first is at or before `snapshot.index + 1`. */
  readonly entries: readonly Entry[];
  /**
   * Set if the disk has lost entries that were durable: the position that the log had reached.
   * `entries` then ends before the damage. Until its log reaches this position again, the peer
   * votes as if it still had it and does not campaign, so its earlier acknowledgements stay valid.
   */
  readonly lostThrough: Position | undefined;
}

/** Log storage and stable storage in one: term and vote are records of the same log. */
export interface LogStore {
  /**
   * Batches become durable in call order, and one sync may cover many. `done` is called when this
   * batch, and so all earlier ones, is durable.
   */
  append(batch: LogBatch, done: (error: SystemError | undefined) => void): void;
  /**
   * Records a durable snapshot in the log, and may then drop the entries through `dropTo` (at most
   * `snapshot.index`).
   */
  compact(
    snapshot: SnapshotMetadata,
    dropTo: Index,
    done: (error: SystemError | undefined) => void,
  ): void;
  close(done: (error: SystemError | undefined) => void): void;
}
