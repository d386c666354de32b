/** Counts a client's input: as memory against `max-input`, and as traffic against its tenant's bandwidth. */
import type { SessionHost } from './session-host.ts';

/** Less input than this does not trigger a check of the total. */
const FREE_BYTES = 64 * 1024;

type Host = Pick<SessionHost, 'clientMemory' | 'stats'>;

export class InputAccount {
  readonly #node: Host;
  #heldBytes = 0;
  #unchargedBytes = 0;
  #hasReceived = false;

  constructor(node: Host) {
    this.#node = node;
  }

  /** Bytes of an unfinished or waiting command, and of the client's other state. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  received(bytes: number): void {
    this.#node.stats.inputBytes += bytes;
    this.#unchargedBytes += bytes;
    this.#hasReceived = true;
  }

  /** Whether any input has come since the last call. */
  takeProgress(): boolean {
    const hasReceived = this.#hasReceived;
    this.#hasReceived = false;
    return hasReceived;
  }

  /** Returns the bytes to charge now: all that are uncharged, except those of requests that have yet to be admitted. */
  charge(unadmittedBytes: number): number {
    const bytes = Math.max(0, this.#unchargedBytes - unadmittedBytes);
    this.#unchargedBytes -= bytes;
    return bytes;
  }

  /** Replaces what it holds. If that grows, the clients with the most input may be disconnected. */
  hold(ownBytes: number, blockedBytes: number): void {
    const heldBytes = ownBytes + blockedBytes;
    const grownBytes = heldBytes - this.#heldBytes;
    if (grownBytes === 0) return;
    const { clientMemory } = this.#node;
    clientMemory.inputBytes += grownBytes;
    this.#heldBytes = heldBytes;
    if (grownBytes > 0 && (heldBytes > FREE_BYTES || blockedBytes > 0)) clientMemory.checkInput();
  }

  /** Stops counting the input of a client that is closing. */
  release(): void {
    this.hold(0, 0);
  }
}
