/** Timers that do not keep the process alive, for background work. */
import type { Timer, Timers } from '../ports.ts';
import { timers } from './clock.ts';

// Captured at load time, as in `clock.ts`.
const { setTimeout, clearTimeout } = globalThis;
const EARLY_MS_MAX = 1;

export const idleTimers: Timers = {
  after(delayMs: number, callback: () => void): Timer {
    const timeout = setTimeout(callback, Math.ceil(delayMs) + EARLY_MS_MAX);
    timeout.unref();
    return { cancel: () => clearTimeout(timeout) };
  },
  defer: (callback) => timers.defer(callback),
};
