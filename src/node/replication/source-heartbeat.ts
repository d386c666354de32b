/**
 * The heartbeat of a `SourceLink`. It writes the `TICK` frames, which report the end of each stream
 * and echo the follower's clock, and it times out a silent follower.
 */
import type { NodeId, ShardId } from '../../model/index.ts';
import {
  periodically,
  type OutputBuffer,
  type Runtime,
  type Timer,
} from '../../base/runtime/index.ts';
import type { Following } from './following.ts';
import { writeFrame } from './frames.ts';

/** For a follower that does not poll, and for full syncs, which a tick continues after a wait. */
const TICK_MS = 50;
/** Otherwise: a follower that has stalled must find a sign of life when it resumes. */
const RARE_TICK_MS = 1000;
/** Once the follower's clock has advanced this much, a `TICK` echoes it with the next effects. */
const ECHO_US = 25_000;
/** A follower acknowledges at least every 125 ms, also while it applies a long frame. */
const ANSWERING_US_MAX = 500_000;
/** Counted in ticks, so that a stall of this node does not count as the follower's silence. */
const SILENT_MS_MAX = 5000;

/** See `SourceHost`. */
interface HeartbeatHost {
  readonly runtime: Runtime;
  bytesOf(shard: ShardId): number;
  leadsAlone(): boolean;
}

interface MonitoredLink {
  readonly node: NodeId | undefined;
  pumpNow(): void;
  close(message: string): void;
}

export class SourceHeartbeat {
  /** Whether the follower polls for ticks, as its `HELLO` says. */
  isPolled = false;
  readonly #host: HeartbeatHost;
  readonly #link: MonitoredLink;
  readonly #following: ReadonlyMap<ShardId, Following>;
  readonly #out: OutputBuffer;
  #timer: Timer | undefined;
  #isRare = false;
  #silentMs = 0;
  #heardAtUs = 0;
  #followerUs = 0;
  /** The follower's clock in the latest `TICK`. */
  #echoedUs = 0;

  constructor(
    host: HeartbeatHost,
    link: MonitoredLink,
    following: ReadonlyMap<ShardId, Following>,
    out: OutputBuffer,
  ) {
    this.#host = host;
    this.#link = link;
    this.#following = following;
    this.#out = out;
  }

  /** The follower's clock, as last received while `leadsAlone` was true. */
  get followerUs(): number {
    return this.#followerUs;
  }

  /** Whether the next effects should be followed by a `TICK`. */
  get isEchoDue(): boolean {
    return this.isPolled && this.#followerUs - this.#echoedUs >= ECHO_US;
  }

  isAnswering(nowUs: number): boolean {
    return nowUs - this.#heardAtUs <= ANSWERING_US_MAX;
  }

  /** Call for any input from the follower. */
  noteInput(): void {
    this.#silentMs = 0;
    this.#heardAtUs = this.#host.runtime.clock.monotonicUs();
  }

  noteClock(followerUs: number): void {
    if (this.#host.leadsAlone()) this.#followerUs = followerUs;
  }

  /** Call when a full sync has been announced. */
  noteFullSync(): void {
    if (this.#isRare) this.start();
  }

  /** Starts or restarts the timer, with the period that the streams need now. */
  start(): void {
    const periodMs = this.isPolled && !this.#isSyncing() ? RARE_TICK_MS : TICK_MS;
    this.#timer?.cancel();
    this.#isRare = periodMs === RARE_TICK_MS;
    this.#timer = periodically(this.#host.runtime, periodMs, () => {
      this.#silentMs += periodMs;
      if (this.#silentMs > SILENT_MS_MAX) {
        this.#link.close('the follower timed out');
        return;
      }
      this.writeTick();
      this.start();
      this.#link.pumpNow();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  writeTick(): void {
    const { node } = this.#link;
    // `WELCOME` must be the first frame that a follower receives.
    if (node === undefined) return;
    const args: [string, ...number[]] = ['TICK', this.#followerUs];
    this.#echoedUs = this.#followerUs;
    for (const { held, epoch, state, copy, walk } of this.#following.values()) {
      if (state !== 'streaming') continue;
      const total = walk === 'none' || copy === 0 ? 0 : this.#host.bytesOf(held.id);
      args.push(held.id, epoch, held.backlog.end, held.follower(node).copiedBytes, total);
    }
    writeFrame(this.#out, args);
  }

  #isSyncing(): boolean {
    for (const { state, walk } of this.#following.values()) {
      if (state !== 'streaming' || walk !== 'none') return true;
    }
    return false;
  }
}
