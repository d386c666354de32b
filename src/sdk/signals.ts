/**
 * Abort signals that many calls share, such as those of one request. Each signal gets a single
 * listener, since Node warns of more than ten.
 */
import { refuse } from './values.ts';

/** The subset of `AbortSignal` that is used, so that these types need no platform types. */
export interface Signal {
  readonly aborted: boolean;
  readonly reason?: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

export function checkSignal(signal: Partial<Signal> | null): void {
  const isSignal =
    typeof signal?.aborted === 'boolean' &&
    typeof signal.addEventListener === 'function' &&
    typeof signal.removeEventListener === 'function';
  if (!isSignal) throw refuse('signal', signal, 'an AbortSignal');
}

interface Waits {
  readonly listeners: Set<() => void>;
  readonly onAbort: () => void;
}

const waitsOf = new WeakMap<Signal, Waits>();

/** @returns a function that removes the listener */
function onceAborted(signal: Signal, listener: () => void): () => void {
  const waits = waitsOf.get(signal) ?? listenTo(signal);
  waits.listeners.add(listener);
  return () => {
    if (waits.listeners.delete(listener) && waits.listeners.size === 0) leave(signal, waits);
  };
}

/** Settles a caller with the result, or with the signal's reason if it aborts first. */
export function untilAborted<Value, Failure>(
  signal: Signal,
  { resolve, reject }: Caller<Value, Failure>,
): Caller<Value, Failure> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- whatever the caller aborts with
  const end = onceAborted(signal, () => reject(signal.reason as Failure));
  return {
    resolve: (value) => {
      end();
      resolve(value);
    },
    reject: (error) => {
      end();
      reject(error);
    },
  };
}

interface Caller<Value, Failure> {
  readonly resolve: (value: Value) => void;
  readonly reject: (error: Failure) => void;
}

function listenTo(signal: Signal): Waits {
  const listeners = new Set<() => void>();
  const onAbort = (): void => {
    leave(signal, waits);
    for (const listener of listeners) listener();
  };
  const waits = { listeners, onAbort };
  waitsOf.set(signal, waits);
  signal.addEventListener('abort', onAbort);
  return waits;
}

function leave(signal: Signal, { onAbort }: Waits): void {
  signal.removeEventListener('abort', onAbort);
  waitsOf.delete(signal);
}
