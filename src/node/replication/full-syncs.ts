/**
 * The full syncs that a primary sends to one follower.
 *
 * A full sync is a walk over the records, sent on the same connection as the stream. Each record is
 * sent in its current state, after all earlier effects. The sync is complete when the follower has
 * applied the stream up to its offset at the end of the walk.
 */
import type { NodeId, ShardId } from '../../model/index.ts';
import type { OutputBuffer, Timer } from '../../base/runtime/index.ts';
import { CopyItems } from './copy-items.ts';
import { writeFrame, type FrameArgument } from './frames.ts';
import type { Following } from './following.ts';
import { LoadBackoff, Pacer, REST_US_OVERLOADED, STEP_BYTES_MAX, StepSize } from './pacing.ts';
import type { SourceHost } from './source-rules.ts';
import { ELEMENTS_PRICE, RESTS_A_STEP, shardsBySlot, ShardWalk } from './shard-records.ts';

/** How long a step of a full sync waits for the previous one to be applied. */
const STEP_US_MAX = 4000;
/** The same for the pieces of a large collection, which are numerous. */
const PIECE_US_MAX = 1000;
/** With `REST_US_OVERLOADED`, it leaves the clients 97% of the time. */
const STEP_US_OVERLOADED = 1500;

interface SyncingLink {
  readonly node: NodeId | undefined;
  pumpNow(): void;
}

export class FullSyncs {
  readonly items: CopyItems;
  readonly #host: SourceHost;
  readonly #link: SyncingLink;
  readonly #following: ReadonlyMap<ShardId, Following>;
  readonly #out: OutputBuffer;
  #walk: ShardWalk | undefined;
  readonly #pacer = new Pacer();
  /** The earliest time for the next step of the walk. */
  #restUntilUs = 0;
  #restTimer: Timer | undefined;
  #stepsSent = 0;
  #stepSentAtUs = 0;
  readonly #backoff = new LoadBackoff();
  readonly #stepSize = new StepSize();

  constructor(
    host: SourceHost,
    link: SyncingLink,
    following: ReadonlyMap<ShardId, Following>,
    out: OutputBuffer,
  ) {
    this.items = new CopyItems(host.spaces, host.pieceBytes);
    this.#host = host;
    this.#link = link;
    this.#following = following;
    this.#out = out;
  }

  isRunnable(): boolean {
    if (!this.#isCopying() || this.#isResting()) return false;
    const followings = [...this.#following.values()];
    if (this.#walk === undefined) {
      return !this.#isPreparing() && followings.some((of) => this.#mayBegin(of));
    }
    const walking = followings.filter(({ walk }) => walk === 'walking');
    return walking.every((of) => this.#isPaused(of) || this.#mayStep(of));
  }

  #isCopying(): boolean {
    if (this.#walk !== undefined) return true;
    for (const { walk } of this.#following.values()) if (walk !== 'none') return true;
    return false;
  }

  /** A walk waits for all announced syncs to be `READY`, so that it serves them together. */
  #isPreparing(): boolean {
    for (const { state } of this.#following.values()) if (state === 'announced') return true;
    return false;
  }

  #mayBegin(following: Following): boolean {
    return following.walk === 'waiting' && this.#mayStep(following);
  }

  readonly #isPaused = ({ held }: Following): boolean => this.#host.throttleOf(held.id) === 0;

  #mayStep({ held, credit }: Following): boolean {
    const { throttleOf, isHalfWritten, runtime } = this.#host;
    const next = this.items.hasPieces ? this.items.domains : (this.#walk?.nextDomains ?? []);
    if (next.some((domain) => isHalfWritten(held.id, domain))) return false;
    return credit.left(throttleOf(held.id), runtime.clock.monotonicUs()) > 0;
  }

  /**
   * A walk serves all syncs that were waiting when it began, at the pace of the slowest. A paused
   * sync leaves the walk, and restarts in a later one.
   *
   * @param followerUs the follower's clock, for `COPIED`
   */
  step(followerUs: number): void {
    if (!this.#isCopying() || this.#isResting()) return;
    const followings = [...this.#following.values()];
    if (this.#walk === undefined) {
      const waiting = followings.filter((of) => this.#mayBegin(of));
      if (waiting.length === 0 || this.#isPreparing()) return;
      for (const following of waiting) following.walk = 'walking';
      const shardBySlot = shardsBySlot(waiting.map(({ held }) => held));
      this.#walk = new ShardWalk(this.#host.spaces, shardBySlot, (domain, ref, shard) => {
        // The shard may have left the walk, or be no longer followed.
        if (this.#following.get(shard)?.walk !== 'walking') return;
        this.items.add(domain, ref, shard);
      });
    }
    for (const following of followings) {
      if (following.walk !== 'walking' || !this.#isPaused(following)) continue;
      following.walk = 'waiting';
      this.items.drop(following.held.id);
    }
    const walking = followings.filter(({ walk }) => walk === 'walking');
    if (!walking.every((following) => this.#mayStep(following))) return;
    // An edit must not arrive after a collection's state that already includes it.
    if (!walking.every(({ cursor, held }) => cursor === held.backlog.end)) return;
    const { clock } = this.#host.runtime;
    const beganAtUs = clock.monotonicUs();
    const isPiece = this.items.hasPieces;
    let isDone = walking.length === 0 || this.#walkOn(this.#walk);
    while (!isDone && this.#extendsStep(walking, beganAtUs)) isDone = this.#walkOn(this.#walk);
    const tookUs = clock.monotonicUs() - beganAtUs;
    if (this.#writeItems(walking)) this.#rest(isPiece ? PIECE_US_MAX : STEP_US_MAX);
    else this.#rest(this.#pacer.after(tookUs, RESTS_A_STEP));
    if (!isDone) return;
    this.#walk = undefined;
    for (const following of walking) {
      following.walk = 'none';
      const { held, copy } = following;
      writeFrame(this.#out, ['COPIED', held.id, copy, held.backlog.end, followerUs]);
    }
  }

  /** An overloaded node rests long after each step, so that one gets a fixed time, however little a piece takes. */
  #extendsStep(walking: readonly Following[], beganAtUs: number): boolean {
    const { isOverloaded, runtime } = this.#host;
    if (!isOverloaded() || runtime.clock.monotonicUs() - beganAtUs >= STEP_US_OVERLOADED)
      return false;
    const bytes = walking.reduce((sum, { held }) => sum + (this.items.of(held.id)?.length ?? 0), 0);
    return bytes < STEP_BYTES_MAX && walking.every((following) => this.#mayStep(following));
  }

  /** Returns whether the walk is complete and all pieces have been added. */
  #walkOn(walk: ShardWalk): boolean {
    const { bytes } = this.#stepSize;
    if (this.items.addPiece(bytes / ELEMENTS_PRICE)) return walk.isDone && !this.items.hasPieces;
    return walk.step(this.#host.walkBuckets, bytes, true) && !this.items.hasPieces;
  }

  takeStepped(step: number, workedUs: number): string | undefined {
    if (Number.isNaN(step + workedUs)) return 'malformed STEPPED frame';
    if (step !== this.#stepsSent) return undefined;
    this.#restUntilUs = 0;
    this.#restTimer?.cancel();
    this.#stepSize.applied(workedUs);
    const tookUs = this.#host.runtime.clock.monotonicUs() - this.#stepSentAtUs;
    this.#rest(this.#backoff.after(tookUs - workedUs));
    return undefined;
  }

  /** Pauses the walk after a step, or after its `STEPPED`. */
  #rest(wantedUs: number): void {
    const restUs = this.#host.isOverloaded() ? Math.max(wantedUs, REST_US_OVERLOADED) : wantedUs;
    if (restUs === 0) return;
    const { clock, timers } = this.#host.runtime;
    this.#restUntilUs = clock.monotonicUs() + restUs;
    this.#restTimer = timers.after(restUs / 1000, () => this.#link.pumpNow());
  }

  #isResting(): boolean {
    return this.#host.runtime.clock.monotonicUs() < this.#restUntilUs;
  }

  /**
   * Sends the records of one step. The next step runs when the follower has applied them, or after
   * a timeout on a slow network. So the two nodes alternate, and together use one core of a shared
   * machine; and new writes queue behind little sync data.
   *
   * @returns whether there were any
   */
  #writeItems(walking: readonly Following[]): boolean {
    const args: [string, ...FrameArgument[]] = ['ITEMS', this.#stepsSent + 1];
    for (const { held, copy, credit } of walking) {
      const items = this.items.of(held.id);
      if (items === undefined || items.length === 0) continue;
      args.push(held.id, copy, items.view());
      const { node } = this.#link;
      if (node !== undefined) held.follower(node).copiedBytes += items.length;
      credit.spend(items.length);
    }
    if (args.length === 2) return false;
    this.#stepsSent++;
    this.#stepSentAtUs = this.#host.runtime.clock.monotonicUs();
    writeFrame(this.#out, args);
    for (const { held } of walking) this.items.of(held.id)?.clear();
    return true;
  }
}
