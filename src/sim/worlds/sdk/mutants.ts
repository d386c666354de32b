/**
 * Injected bugs from real caches and clients. Each replaces one method while it is tested; the rest
 * is the production code. The oracles must detect every one.
 */
import { FillLeases } from '../../../node/notifications/fill-leases.ts';
import { Budget } from '../../../sdk/nodes/budget.ts';
import { Fill, type Found } from '../../../sdk/reads/fill.ts';
import { Journal } from '../../../sdk/writes/journal.ts';
import { NewestWrites } from '../../../sdk/writes/newest-writes.ts';
import { NearCache } from '../../../sdk/reads/near-cache.ts';
import { Router } from '../../../sdk/nodes/router.ts';
import { WriteQueue } from '../../../sdk/writes/write-queue.ts';

interface SdkMutant<Name extends string = string> {
  readonly name: Name;
  /** A description of the bug. */
  readonly mistake: string;
  /** Where it has occurred, or its common name. */
  readonly seenIn: string;
  /**
   * Injects the bug.
   *
   * @returns a function that removes it
   */
  make(): () => void;
}

/** Replaces a method for all instances of a class. */
function replace<Owner extends object, Name extends keyof Owner>(
  owner: Owner,
  name: Name,
  by: (original: Owner[Name]) => Owner[Name],
): () => void {
  const original = owner[name];
  owner[name] = by(original);
  return () => {
    owner[name] = original;
  };
}

const HANGS_MS = 30_000;

const MUTANTS = [
  {
    name: 'stores-what-is-old',
    mistake: 'a value loaded before a write or deletion is stored after it',
    seenIn: 'memcached’s “stale sets”, for which Facebook added leases (NSDI 2013)',
    make: () => replace(FillLeases.prototype, 'isHeldBy', () => () => true),
  },
  {
    name: 'near-and-deaf',
    mistake: 'a near cache misses invalidations',
    seenIn: 'Redis clients that do not notice the loss of their invalidation connection',
    make: () => replace(NearCache.prototype, 'onPush', () => () => {}),
  },
  {
    name: 'stale-for-ever',
    mistake: 'a stale value served after an origin failure is stored again, and never expires',
    seenIn: 'caches that extend a value’s TTL every time its reload fails',
    make: () => {
      const found = new WeakMap<object, Extract<Found<unknown>, { state: 'stale' }>>();
      return replace(
        Fill.prototype,
        'step',
        (step) =>
          function (this: Fill<unknown>, input, nowMs) {
            if (input.kind === 'found' && input.found.state === 'stale')
              found.set(this, input.found);
            const { token, value } = found.get(this) ?? {};
            const effects = step.call(this, input, nowMs);
            if (input.kind !== 'load-failed' || token === undefined) return effects;
            return [...effects, { kind: 'store', token, value }];
          },
      );
    },
  },
  {
    name: 'waits-for-the-connection',
    mistake: 'a call has no timeout, and waits until its connection breaks',
    seenIn: 'ioredis, whose `commandTimeout` is not set by default',
    make: () =>
      replace(
        Router.prototype,
        'call',
        (call) =>
          function (this: Router, key, args, _timeoutMs, resolve, reject) {
            call.call(this, key, args, HANGS_MS, resolve, reject);
          },
      ),
  },
  {
    name: 'always-tries-again',
    mistake: 'failed calls are retried without a budget',
    seenIn: 'retry storms: “Addressing Cascading Failures”, Site Reliability Engineering (2016)',
    make: () => replace(Budget.prototype, 'take', () => () => true),
  },
  {
    name: 'forgets-what-failed',
    mistake: 'write-behind drops writes that the origin rejects once',
    seenIn: 'write-behind queues that log an error and continue',
    make: () =>
      replace(
        WriteQueue.prototype,
        'failed',
        () =>
          function (this: WriteQueue<unknown>, nowMs) {
            this.saved(nowMs);
            return [];
          },
      ),
  },
  {
    name: 'own-writes-last',
    mistake: 'a late write-behind overwrites a newer write of another process',
    seenIn: 'write-behind queues that ignore other writers',
    make: () =>
      replace(NewestWrites.prototype, 'compare', () => async (_key, { bytes }) => {
        return { bytes, count: 1, hasOthers: false };
      }),
  },
  {
    name: 'accepts-before-the-disk',
    mistake: 'a write-behind is accepted before it is in the journal',
    seenIn: 'queues that are called durable, but are flushed once a second',
    make: () =>
      replace(Journal.prototype, 'append', () => async (_key, _value, then) => {
        then();
      }),
  },
] as const satisfies readonly SdkMutant[];

export type SdkMutantName = (typeof MUTANTS)[number]['name'];
export const SDK_MUTANTS: ReadonlyArray<SdkMutant<SdkMutantName>> = MUTANTS;
