/**
 * The engine's background jobs: active expiry, cleaning, eviction down to a lowered limit, and
 * prefaulting. `Housekeeping` shares each turn between them and the jobs of other components.
 * A write that needs memory also runs `sweep` and `cleaner`: see `allocator.ts`.
 */
import type { Arena } from './arena.ts';
import { Cleaner } from './cleaner.ts';
import type { Collections } from './collections/index.ts';
import { DomainMaintenance } from './domain-maintenance.ts';
import type { DomainRegistry } from './domain-registry.ts';
import type { Domain } from './domain.ts';
import { ExpirySweep } from './expiry-sweep.ts';
import { FieldSweep, type FieldSweepParts } from './field-sweep.ts';
import type { KeyHash } from './hash.ts';
import { Housekeeping, type HousekeepingState } from './housekeeping.ts';
import { LimitEviction } from './limit-eviction.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { MemoryClaim } from './memory-claim.ts';
import { ReadyMemory } from './ready-memory.ts';
import type { RecordKeeper } from './record-keeper.ts';
import { PARTS_DOMAIN } from './record-sizes.ts';
import { relocate } from './relocate.ts';
import type { Slabs } from './slabs.ts';

interface BackgroundParts {
  readonly engine: {
    readonly nowMs: number;
    readonly isOverloaded: boolean;
    readonly allocator: { readonly claim: Pick<MemoryClaim, 'evicted'> };
  };
  readonly arena: Arena;
  readonly slabs: Slabs;
  readonly hash: KeyHash;
  readonly collections: Collections;
  readonly budget: MemoryBudget;
  readonly keeper: Pick<RecordKeeper, 'moves' | 'expire' | 'remove'>;
  readonly registry: Pick<DomainRegistry, 'domains' | 'domainOf' | 'removal' | 'policyChanges'>;
  /** Evicts up to `countMax` records towards the domain's limits. */
  readonly shrink: (domain: Domain, countMax: number) => void;
  readonly options: FieldSweepParts['options'];
}

export class BackgroundWork {
  readonly cleaner: Cleaner;
  readonly sweep: ExpirySweep;
  readonly fieldSweep: FieldSweep;
  readonly readyMemory: ReadyMemory;
  /** Records that cleaning has moved. */
  relocations = 0;
  readonly #parts: BackgroundParts;
  readonly #maintenance: DomainMaintenance;
  readonly #housekeeping: Housekeeping;

  constructor(parts: BackgroundParts) {
    const { arena, slabs, collections, budget, keeper, registry, options } = parts;
    this.#parts = parts;
    this.#maintenance = new DomainMaintenance(registry.domains);
    this.cleaner = new Cleaner(arena, (ref) => this.#relocate(ref));
    this.sweep = new ExpirySweep(arena, (ref) => {
      const domain = registry.domainOf(ref);
      if (domain.isLocked) return false;
      const { account } = domain;
      const bytesBefore = account.ownBytes;
      keeper.expire(domain, ref);
      parts.engine.allocator.claim.evicted(domain, bytesBefore - account.ownBytes);
      return true;
    });
    this.fieldSweep = new FieldSweep({
      arena,
      collections,
      sweep: this.sweep,
      domainOf: (ref) => registry.domainOf(ref),
      expire: (domain, ref) => keeper.expire(domain, ref),
      options,
    });
    this.readyMemory = new ReadyMemory(slabs, () => budget.unusedBytes);
    this.#housekeeping = new Housekeeping([
      registry.removal,
      collections.store.leftovers,
      registry.policyChanges,
      new LimitEviction(this.#maintenance, (domain, countMax) =>
        this.#shrinkSome(domain, countMax),
      ),
      this.cleaner.inTurns(() => budget.isOver),
      this.sweep,
      this.fieldSweep,
      this.readyMemory,
    ]);
  }

  /** Runs one turn: see `Engine.maintain`. */
  run(budgetBytes: number): HousekeepingState {
    const { engine, budget, slabs } = this.#parts;
    budget.adjustSlack();
    budget.refresh();
    const { nowMs, isOverloaded } = engine;
    const { bytesMoved, liveBytesMax } = budget;
    const areClocksCurrent = this.#maintenance.updateClocks(nowMs, liveBytesMax, isOverloaded);
    this.sweep.nowMs = nowMs;
    const state = this.#housekeeping.run(budgetBytes);
    budget.bytesMoved = bytesMoved;
    slabs.giveBackIdle(engine.nowMs);
    return state === 'done' && !areClocksCurrent ? 'more' : state;
  }

  /** Evicts up to `countMax` records towards a lowered limit, and returns the count. */
  #shrinkSome(domain: Domain, countMax: number): number {
    const { keeper, registry, shrink } = this.#parts;
    if (this.sweep.isPaused || registry.removal.isBehind) return 0; // Free removed records first.
    const movesBefore = keeper.moves;
    shrink(domain, countMax);
    return keeper.moves - movesBefore;
  }

  #relocate(ref: number): void {
    const { arena, budget, keeper, registry } = this.#parts;
    const isPart = arena.domain(ref) === PARTS_DOMAIN;
    const domain = isPart ? undefined : registry.domainOf(ref);
    if (domain?.isRemainder === true) {
      keeper.remove(domain, ref);
      return;
    }
    budget.bytesMoved += relocate(this.#parts, domain, ref);
    keeper.moves++;
    this.relocations++;
  }
}
