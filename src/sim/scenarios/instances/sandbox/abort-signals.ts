/**
 * Tells whether the timer of an `AbortSignal.timeout` can still end a call. node-redis sets one for
 * each command, and stops listening to it once the command is written.
 */
import { getEventListeners } from 'node:events';
import type { Patches } from './context.ts';

/** The signals that `AbortSignal.any` has made from each. */
const dependents = new WeakMap<AbortSignal, AbortSignal[]>();

const isSignal = (value: unknown): value is AbortSignal => value instanceof AbortSignal;

const isHeard = (signal: AbortSignal): boolean =>
  getEventListeners(signal, 'abort').length > 0 || (dependents.get(signal) ?? []).some(isHeard);

export function patchAbortSignals(patches: Patches): void {
  patches.intercept(AbortSignal, 'timeout', ({ sandbox, real }) => {
    const signal = real();
    if (isSignal(signal)) sandbox.timers.latestHasEffectWhile(() => isHeard(signal));
    return signal;
  });
  patches.intercept(AbortSignal, 'any', ({ args: [sources], real }) => {
    const signal = real();
    if (!isSignal(signal) || !Array.isArray(sources)) return signal;
    for (const source of sources.filter(isSignal)) {
      const own = dependents.get(source) ?? [];
      own.push(signal);
      dependents.set(source, own);
    }
    return signal;
  });
}
