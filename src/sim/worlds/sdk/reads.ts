/**
 * How the reads of a process were answered, and what it asked nodes for, as its client tells on
 * `node:diagnostics_channel`. The channels are those of the whole thread; whose message it is follows
 * from whose code runs.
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
  /** The same message at its end as at its beginning. */
  onCommand?(message: CommandMessage): void;
  onCommandEnd?(message: CommandMessage): void;
}

const listeners = new WeakMap<SimProcess, ClientListener>();

/** From now on; in place of an earlier listener of the process. */
export function listenToClient(process: SimProcess, listener: ClientListener): void {
  // Each does nothing but the first time.
  CHANNELS.read.unsubscribe(tellRead);
  CHANNELS.read.subscribe(tellRead);
  if (listener.onCommand !== undefined) {
    CHANNELS.call.start.unsubscribe(tellCommand);
    CHANNELS.call.start.subscribe(tellCommand);
    CHANNELS.call.asyncEnd.unsubscribe(tellCommandEnd);
    CHANNELS.call.asyncEnd.subscribe(tellCommandEnd);
  }
  listeners.set(process, listener);
}

const listenerNow = (): ClientListener | undefined => {
  const process = activeProcess();
  return process === undefined ? undefined : listeners.get(process);
};

// oxlint-disable typescript/no-unsafe-type-assertion -- as `sdk/channels.ts` says they are published
const tellRead = (message: unknown): void => listenerNow()?.onRead(message as ReadMessage);
const tellCommand = (message: unknown): void => {
  listenerNow()?.onCommand?.(message as CommandMessage);
};
const tellCommandEnd = (message: unknown): void => {
  listenerNow()?.onCommandEnd?.(message as CommandMessage);
};
// oxlint-enable typescript/no-unsafe-type-assertion

/** What clocks of a process may be off. */
const DRIFT = 1.05;

/**
 * How reads of one process have ended. Who asks for a key may join a read of it that is under way, so an
 * answer may be as old as that one.
 */
export class Flights {
  readonly #last = new Map<string, ReadMessage & { readonly askedUs: number }>();

  settled(message: ReadMessage, clock: Pick<SimClock, 'timeBefore'>): void {
    const askedUs = clock.timeBefore(message.durationMs * 1000 * DRIFT);
    this.#last.set(message.key, { ...message, askedUs });
  }

  /** Since when the cache had been asked by the read of the key that has just ended. */
  askedUsOf(key: string): number {
    return this.#last.get(key)?.askedUs ?? Infinity;
  }

  /** How the last read of the key was answered. */
  outcomeOf(key: string): CallOutcome {
    const message = this.#last.get(key);
    if (message?.isStale === true) return 'stale';
    return message?.outcome === 'loaded' ? 'loaded' : 'hit';
  }
}
