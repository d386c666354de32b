/** Creates the domains' eviction policies, replica-aware if the engine can hold replicas. */
import { invariant, type Random } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { KeyHash } from './hash.ts';
import {
  CopyAwarePolicy,
  createPolicy,
  type CopyMarks,
  type EvictionPolicy,
  type PolicyName,
} from './policy/index.ts';
import type { TableMemory } from './table-memory.ts';

/** Whether this node is the key's primary, and so may evict or expire it. */
export type IsOwn = (
  domain: Domain,
  octets: Uint8Array,
  keyStart: number,
  keyLength: number,
) => boolean;

export interface RecordMemory {
  readonly arena: Arena;
  readonly tables: TableMemory;
  readonly hash: KeyHash;
}

export class DomainPolicies {
  readonly #arena: Arena;
  readonly #tables: TableMemory;
  readonly #random: Random;
  readonly #marks: CopyMarks | undefined;

  /** Without `isOwn`, the engine holds no replica records. */
  constructor(
    { arena, tables, hash }: RecordMemory,
    domains: ReadonlyArray<Domain | undefined>,
    { random, isOwn }: { readonly random: Random; readonly isOwn?: IsOwn },
  ) {
    this.#arena = arena;
    this.#tables = tables;
    this.#random = random;
    this.#marks = isOwn === undefined ? undefined : marksIn(arena, hash, domains, isOwn);
  }

  create(name: PolicyName, nowMs: number): EvictionPolicy {
    const policy = createPolicy(name, this.#arena, this.#random.uint32(), this.#tables);
    policy.nowSeconds = Math.floor(nowMs / 1000);
    return this.#marks === undefined ? policy : new CopyAwarePolicy(policy, this.#marks);
  }
}

function marksIn(
  arena: Arena,
  hash: KeyHash,
  domains: ReadonlyArray<Domain | undefined>,
  isOwn: IsOwn,
): CopyMarks {
  const domainOf = (ref: number): Domain => {
    const domain = domains[arena.domain(ref)];
    invariant(domain !== undefined, 'a live record has no domain');
    return domain;
  };
  return {
    isCopy: (ref) => arena.isCopy(ref),
    setCopy: (ref, isCopy) => {
      arena.setCopy(ref, isCopy);
      if (arena.hasDeadline(ref))
        domainOf(ref).volatileBytes += (isCopy ? -1 : 1) * arena.recordBytes(ref);
    },
    recordBytes: (ref) => arena.recordBytes(ref),
    hashOf: (ref) => hash.ofRecord(arena, ref),
    isOwn: (ref) =>
      isOwn(domainOf(ref), arena.octets(ref), arena.keyStart(ref), arena.keyLength(ref)),
  };
}
