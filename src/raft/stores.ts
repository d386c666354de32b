/**
 * The interfaces of the log store, snapshot store, transport and state machine.
 *
 * The vocabulary is that of hashicorp/raft, so that another Raft package could replace this one.
 * Callbacks are never called synchronously. Any store error is fatal: the peer steps down and
 * stops, because the disk's contents are unknown after a failed sync.
 */
import type { Address, SystemError } from '../base/runtime/ports.ts';
import type { Index, Message, PeerId, SnapshotMetadata } from './types.ts';

export type { LogBatch, LogContents, LogStore } from './types.ts';

/** Takes the bytes of one snapshot in order. */
export interface SnapshotSink {
  write(bytes: Uint8Array, done: (error: SystemError | undefined) => void): void;
  /** Atomically and durably makes it the current snapshot. Older ones may then be deleted. */
  finish(snapshot: SnapshotMetadata, done: (error: SystemError | undefined) => void): void;
  /** Throws away what was written. */
  cancel(done: (error: SystemError | undefined) => void): void;
}

export interface SnapshotStore {
  /** The current one: complete, durable, its checksum verified when the store was opened. */
  readonly latest: SnapshotMetadata | undefined;
  /** Any number of sinks may be open at a time. */
  create(): SnapshotSink;
  /** `undefined` if `snapshot` has been deleted. Returns fewer bytes at its end. */
  read(
    snapshot: SnapshotMetadata,
    offset: number,
    lengthMax: number,
    done: (error: SystemError | undefined, bytes: Uint8Array | undefined) => void,
  ): void;
}

export interface TransportHandler {
  onMessage(message: Message): void;
  /** Messages to this peer are being lost. */
  onUnreachable(peer: PeerId): void;
}

/** Carries messages; may lose, delay, reorder and repeat them, never alters them. */
export interface Transport {
  start(handler: TransportHandler): void;
  /** Best effort and non-blocking. The message is dropped if the output queue is full. */
  send(message: Message): void;
  /** Sets the peers to stay connected to. Called with every new configuration. */
  setPeers(peers: ReadonlyMap<PeerId, Address>): void;
  stop(done: () => void): void;
}

/**
 * The replicated state. `apply` must be deterministic: it may depend only on the state and its
 * arguments, not on time, randomness or the peer.
 */
export interface StateMachine {
  /** @returns the answer for the proposer. */
  apply(command: Uint8Array, index: Index): Uint8Array;
  /** The state as of this call, in pieces; later `apply`s must not show in pieces taken later. */
  snapshot(): Iterable<Uint8Array>;
  /** Replaces the whole state with a snapshot, given in arbitrary pieces. */
  restore(pieces: Iterable<Uint8Array>): void;
}
