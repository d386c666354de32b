/**
 * A follower's acknowledgements. They need no timer: one leaves when the source asks, with the first
 * `DATA` after `GATHER_US`, or with the link's next poll.
 */
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { FrameArgument } from './frames.ts';
import type { HeldShard } from './held-shard.ts';
import { writeRow } from './rows.ts';

/** An `ACK` wakes the source, which costs as much as dozens of effects. */
const GATHER_US = 50_000;
/** The source reuses acknowledged memory while it is still in the CPU's cache. */
const GATHER_BYTES = 512 * 1024;
/** A source that is not polled gets the follower's clock at least this often. */
const SILENCE_US_MAX = 100_000;
const NOTHING = new Uint8Array(0);

export interface AckedShard {
  readonly held: HeldShard;
  /** Whether `FOLLOW` was sent, and not refused. */
  readonly isAsked: boolean;
  /** The number of the latest full sync since `FOLLOW`; 0: none. */
  readonly copyTaken: number;
}

export class Acks {
  /** See `KNOWS_POLLS`. */
  isPolling = false;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #sendFrame: (args: readonly [string, ...FrameArgument[]]) => void;
  readonly #unacked = new Set<AckedShard>();
  readonly #table = new OutputBuffer(1024);
  #unackedBytes = 0;
  #sentAtUs = 0;
  #willSend = false;
  #wantsTick = false;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    sendFrame: (args: readonly [string, ...FrameArgument[]]) => void,
  ) {
    this.#runtime = runtime;
    this.#sendFrame = sendFrame;
  }

  /** @param nowUs when the effects arrived */
  applied(shard: AckedShard, bytes: number, nowUs: number): void {
    this.#unacked.add(shard);
    this.#unackedBytes += bytes;
    const isDue = nowUs - this.#sentAtUs >= GATHER_US || this.#unackedBytes >= GATHER_BYTES;
    if (isDue || !this.isPolling) this.sendWithTurn();
  }

  /** The shard's stream has begun, or its full sync has ended. Its freshness is needed too. */
  caughtUp(shard: AckedShard): void {
    this.#unacked.add(shard);
    this.#wantsTick = true;
    this.sendWithTurn();
  }

  sendWithTurn(): void {
    if (this.#willSend) return;
    this.#willSend = true;
    this.#runtime.timers.defer(this.#turnEnded);
  }

  readonly #turnEnded = (): void => {
    this.#willSend = false;
    this.#send();
  };

  /** Acknowledges, and requests a `TICK`. */
  poll(): void {
    this.#wantsTick = true;
    this.#send();
  }

  /** Sends this node's clock if the source has not had it for a while. */
  showLife(nowUs: number): void {
    if (nowUs - this.#sentAtUs > SILENCE_US_MAX) this.#write(NOTHING, false);
  }

  /** Call when the connection is lost. */
  clear(): void {
    this.#unacked.clear();
    this.#wantsTick = this.isPolling = false;
  }

  /** A shard is only acknowledged when it is synced and lacks nothing. */
  #send(): void {
    const table = this.#table;
    for (const { held, isAsked, copyTaken } of this.#unacked) {
      if (!held.isWhole || held.isLacking || !isAsked) continue;
      writeRow(table, held.id, held.epoch, held.backlog.end, copyTaken);
    }
    // Clearing allocates.
    if (this.#unacked.size > 0) this.#unacked.clear();
    this.#unackedBytes = 0;
    const wantsTick = this.#wantsTick && this.isPolling;
    this.#wantsTick = false;
    if (table.length > 0 || wantsTick) this.#write(table.view(), wantsTick);
    table.clear();
  }

  #write(table: Uint8Array, wantsTick: boolean): void {
    const atUs = (this.#sentAtUs = this.#runtime.clock.monotonicUs());
    this.#sendFrame(wantsTick ? ['ACK', atUs, table, 1] : ['ACK', atUs, table]);
  }
}
