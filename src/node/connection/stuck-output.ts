/**
 * Detects a client that is not reading its output.
 *
 * Some clients send a whole pipeline before they read. If the node stopped reading from them, both
 * sides would wait for each other. So the node reads ahead from a stuck client, without executing.
 * Requests beyond the read-ahead limit are executed, and their replies count against `max-output`
 * and `max-unread`.
 */
import type { NodeSettings } from '../settings.ts';
import { bytesOfWait } from './blocked-clients.ts';
import type { Session } from './session.ts';

/** How far a client is read ahead; short of input memory, including its waiting request. Reading detects a disconnect. */
const READ_AHEAD_BYTES_MAX = 64 * 1024;

/** The same while it waits for a lock or a pause: about as much as it can execute in its next turn. */
const LOCKED_BYTES_MAX = 4 * 1024 * 1024;

/** Longer than the usual pauses of a client that does read, which should get back-pressure. */
const STUCK_MS = 200;

export class StuckOutput {
  /** Whether the network has accepted none of the queued output for `STUCK_MS`. */
  isStuck = false;
  #queuedBytes = 0;
  #queuedSinceMs = 0;
  #acceptedBytes = 0;
  #acceptedAtMs = 0;

  /**
   * Updates `isStuck`, and returns how long the queue has been unchanged. Call it periodically.
   *
   * @param queuedBytes the part of `sentBytes` that the network has not accepted
   */
  sample(sentBytes: number, queuedBytes: number, nowMs: number): number {
    if (queuedBytes === 0 || queuedBytes !== this.#queuedBytes) this.#queuedSinceMs = nowMs;
    const acceptedBytes = sentBytes - queuedBytes;
    if (queuedBytes === 0 || acceptedBytes !== this.#acceptedBytes) this.#acceptedAtMs = nowMs;
    this.#queuedBytes = queuedBytes;
    this.#acceptedBytes = acceptedBytes;
    this.isStuck = nowMs - this.#acceptedAtMs >= STUCK_MS;
    return nowMs - this.#queuedSinceMs;
  }
}

/** Whether a waiting client that is not stuck gets back-pressure. */
export function hasReadEnough(session: Session, node: ReadAheadHost): boolean {
  const { bytesCarried } = session.reader;
  const waitingBytes = bytesCarried > 0 && isShortOfInput(node) ? bytesOfWait(session) : 0;
  return bytesCarried + waitingBytes > READ_AHEAD_BYTES_MAX;
}

/**
 * A client that is blocked on a key is read far ahead: if its disconnect went unseen, it would take an
 * element. So is one that is paused, and one that waits for a lock, since the next lock may begin before
 * its socket is read again.
 */
export function readsFarAhead(session: Session, node: ReadAheadHost): boolean {
  const { blocked, proxy, reader, namespace } = session;
  if (blocked?.reason === 'key' || proxy.isBlocked) return mayReadAhead(reader, node);
  const isHeld = blocked?.reason === 'namespace' || blocked?.reason === 'pause';
  if (!isHeld || reader.bytesCarried >= LOCKED_BYTES_MAX) return false;
  // All that is read ahead counts as one pipeline.
  if (namespace?.rules?.requests?.limitsPipelines === true) return false;
  return node.clientMemory.inputBytes < node.settings.inputBytesMax / 8;
}

interface ReadAheadHost {
  readonly settings: Pick<NodeSettings, 'inputBytesMax'>;
  readonly clientMemory: { readonly inputBytes: number };
}

/** Input buffers grow by doubling, so these fractions keep read-ahead within `max-input`. */
export function mayReadAhead(
  { bytesCarried }: { readonly bytesCarried: number },
  node: ReadAheadHost,
): boolean {
  return bytesCarried < node.settings.inputBytesMax / 8 && !isShortOfInput(node);
}

export function isShortOfInput({ settings, clientMemory }: ReadAheadHost): boolean {
  return clientMemory.inputBytes >= settings.inputBytesMax / 2;
}
