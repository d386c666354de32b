/**
 * Observes the reads and commands of a process's client on `node:diagnostics_channel`. The channels
 * are shared by the whole thread, so each message is attributed to the active process.
 */
import { CHANNELS, type Messages, type ReadOutcome } from '../../../sdk/channels.ts';
import type { SimClock } from '../../kernel/clock.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { activeProcess } from '../../kernel/simulation.ts';
import type { CallOutcome } from './types.ts';

export interface ReadMessage {
  readonly key: string;
  readonly outcome: ReadOutcome;
  readonly isStale: boolean;
  readonly durationMs: number;
}

export type CommandMessage = Messages['call'];

export interface ClientListener {
  onRead(message: ReadMessage): void;
  /** `onCommandEnd` receives the same message object. */
  onCommand?(message: CommandMessage): void;
  onCommandEnd?(message: CommandMessage): void;
}

const listeners = new WeakMap<SimProcess, ClientListener>();

/** Replaces any earlier listener of the process. */
export function listenToClient(process: SimProcess, listener: ClientListener): void {
  // Unsubscribing first keeps one subscription, however often this is called.
  CHANNELS.read.unsubscribe(dispatchRead);
  CHANNELS.read.subscribe(dispatchRead);
  if (listener.onCommand !== undefined) {
    CHANNELS.call.start.unsubscribe(dispatchCommand);
    CHANNELS.call.start.subscribe(dispatchCommand);
    CHANNELS.call.asyncEnd.unsubscribe(dispatchCommandEnd);
    CHANNELS.call.asyncEnd.subscribe(dispatchCommandEnd);
  }
  listeners.set(process, listener);
}

const listenerNow = (): ClientListener | undefined => {
  const process = activeProcess();
  return process === undefined ? undefined : listeners.get(process);
};

// oxlint-disable typescript/no-unsafe-type-assertion -- `sdk/channels.ts` defines the message types
const dispatchRead = (message: unknown): void => listenerNow()?.onRead(message as ReadMessage);
const dispatchCommand = (message: unknown): void => {
  listenerNow()?.onCommand?.(message as CommandMessage);
};
const dispatchCommandEnd = (message: unknown): void => {
  listenerNow()?.onCommandEnd?.(message as CommandMessage);
};
// oxlint-enable typescript/no-unsafe-type-assertion

/** The allowance for clock drift. */
const DRIFT = 1.05;

/**
 * The outcomes of a process's reads. A caller may join a read of the same key that is in flight, so
 * its result can be as old as that read.
 */
export class Flights {
  readonly #last = new Map<string, ReadMessage & { readonly askedUs: number }>();

  settled(message: ReadMessage, clock: Pick<SimClock, 'timeBefore'>): void {
    const askedUs = clock.timeBefore(message.durationMs * 1000 * DRIFT);
    this.#last.set(message.key, { ...message, askedUs });
  }

  /** When the read of this key that has just ended first asked the cache. */
  askedUsOf(key: string): number {
    return this.#last.get(key)?.askedUs ?? Infinity;
  }

  /** The outcome of the last read of the key. */
  outcomeOf(key: string): CallOutcome {
    const message = this.#last.get(key);
    if (message?.isStale === true) return 'stale';
    return message?.outcome === 'loaded' ? 'loaded' : 'hit';
  }
}
