/** The engine's options and listeners. */
import type { Pages, Random } from '../base/runtime/index.ts';
import type { Domain, VolatileObserver } from './domain.ts';
import type { IsOwn } from './domain-policies.ts';
import type { MemoryClaim } from './memory-claim.ts';

/** Why the engine removed a record. `emptied`: all fields of a hash have expired. */
export type RemovalReason = 'expired' | 'emptied' | 'evicted';

/** Called with the record of a hash that lost expired fields and still has others. */
export type FieldsListener = (domain: Domain, ref: number) => void;

/** Called for each expired or evicted record, while its key is still readable. */
export type RemovalListener = (
  domain: Domain,
  octets: Uint8Array,
  keyStart: number,
  keyLength: number,
  reason: RemovalReason,
) => void;

/**
 * Notified of every added and removed record, while the record is readable. Overwriting a value in
 * place keeps the record, and is not reported.
 */
export interface RecordObserver extends VolatileObserver {
  /** Bytes of the records that other nodes own, even if not yet marked as copies. */
  readonly copyBytes?: number;
  added(domain: Domain, ref: number): void;
  removed(domain: Domain, ref: number): void;
  /** A collection grew by `bytes`, or shrank if that is negative. */
  resized(domain: Domain, ref: number, bytes: number): void;
  /** All records of the domain are gone. */
  cleared(domain: Domain): void;
}

/** The state of the running request. */
export interface EngineContext {
  /** The current Unix time in milliseconds, set by the caller. */
  nowMs: number;
  readonly claim: MemoryClaim;
}

export interface EngineOptions {
  /** For a caller that switches between requests. Default: the engine has a context of its own. */
  host?: { readonly context: EngineContext };
  /** All memory the engine may hold: records, index, policies. At least 1 MiB. */
  memoryBytes: number;
  random: Random;
  pages?: Pages | undefined;
  onRemoval?: RemovalListener;
  onFieldsExpired?: FieldsListener;
  /** Called before an edit of a collection copies a huge element. It must not use the engine. */
  onHugeEdit?: () => void;
  /** Optional, so that an engine without an observer pays nothing. */
  records?: RecordObserver;
  /** Set if the engine can hold replica records: whether this node may evict a key. */
  isOwn?: IsOwn;
}
