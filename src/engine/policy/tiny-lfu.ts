/**
 * W-TinyLFU (Einziger, Friedman and Manes, 2017). A new record enters a small LRU window. On
 * leaving the window it is admitted only if it is more frequent than the main region's victim;
 * otherwise it is evicted. An admitted record enters probation, and its next access promotes it to
 * the protected segment. The window serves recency, the main region serves frequency, and a scan
 * does not flush the cache.
 *
 * Three things differ from the paper:
 *
 * - A resident record stores its own exact frequency, and the sketch covers only removed keys. So a
 *   hit never touches the sketch, and the sketch has far fewer keys to distinguish.
 * - The window's share is tuned by simulating several shares in parallel (`WindowTuner`).
 * - All sizes are shares of the resident weight, so the policy needs no capacity.
 *
 * Access bits: 4 for the frequency as of the last access, 17 for that access's timestamp.
 *
 * Without memory pressure, an access is counted but does not reorder the queues. Relinking touches
 * a record's neighbors, which with a million records costs as much as the lookup. Once memory is
 * short, the counts rather than the order decide between candidate and victim.
 *
 * Invariants: every resident record is in the queue that its bits name; `#bytes` holds the total
 * weight of each queue.
 */
import { invariant } from '../../base/runtime/index.ts';
import { AgingClock } from './aging-clock.ts';
import { FREQUENCY_MAX, FrequencySketch } from './frequency-sketch.ts';
import type { EvictionPolicy, PolicyLinks, TableGrowth } from './policy.ts';
import { RecordQueues } from './record-queues.ts';
import type { ChunkSource } from './table-chunks.ts';
import { WindowTuner, type WindowShare } from './window-tuner.ts';
import { Xorshift } from './xorshift.ts';

const WINDOW = 0;
const PROBATION = 1;
const PROTECTED = 2;
const QUEUES = 3;

const FREQUENCY_BITS = 4;
/** The share of the main region that is protected. */
const PROTECTED_SHARE = 0.8;
/** Frequencies are halved once there have been this many requests for each resident record. */
const REQUESTS_PER_RECORD = 10;
const RECORDS_MIN = 512;
/** Limit on the records moved per call to rebalance the queues. */
const MOVES_MAX = 4;
/** After this many inserts without a `victim` call, memory is assumed to be free. */
const INSERTS_WITHOUT_PRESSURE = 64;
/** In a full cache the window may overflow by this share of all weight, until `victim` runs. */
const WINDOW_SLACK = 0.01;
/**
 * A candidate with at least this frequency is admitted 1 time in 128 even against a more frequent
 * victim, so that an attacker cannot pin the cache with artificially hot keys.
 */
const FREQUENCY_WARM = 6;
const WARM_ADMISSION_MASK = 127;

/**
 * A small cache gets a generous sketch, of up to 64 KiB. A large one gets 2 bytes per record, or up
 * to 4 just after doubling.
 */
const SKETCH_BYTES_PER_RECORD_SMALL = 16;
const SKETCH_BYTES_SMALL = 64 * 1024;
const SKETCH_BYTES_PER_RECORD = 2;
/** The sketch is reset when it is this many times too large. */
const SKETCH_SHRINK_FACTOR = 16;

export class TinyLfuPolicy implements EvictionPolicy {
  readonly #links: PolicyLinks;
  readonly #queues: RecordQueues;
  readonly #clock = new AgingClock();
  readonly #sketch: FrequencySketch;
  readonly #random: Xorshift;
  readonly #window: WindowShare;
  readonly #tuner: WindowTuner | undefined;
  /** The weight in each queue. */
  readonly #bytes = new Float64Array(QUEUES);
  #bytesResident = 0;
  /** The share for which the window was last filled; NaN after any weight change. */
  #filledAtShare = NaN;
  readonly growth: TableGrowth = { wantedBytes: 0, isGranted: true };
  #records = 0;
  #requests = 0;
  #insertsSinceVictim = INSERTS_WITHOUT_PRESSURE;
  /** Whether the next insert may overflow the window, so that no record leaves it untested. */
  #isDeferred = false;

  /**
   * @param window the window's share of the weight; self-tuned by default
   * @param memory the pool for the sketch
   */
  constructor(links: PolicyLinks, seed: number, window?: WindowShare, memory?: ChunkSource) {
    this.#links = links;
    this.#sketch = new FrequencySketch(memory);
    this.#queues = new RecordQueues(links, QUEUES);
    this.#random = new Xorshift(seed);
    this.#tuner =
      window === undefined
        ? new WindowTuner((small, share) => new TinyLfuPolicy(small, this.#random.next(), share))
        : undefined;
    this.#window = window ?? this.#tuner ?? { share: 0 };
  }

  get nowSeconds(): number {
    return this.#clock.nowSeconds;
  }

  set nowSeconds(seconds: number) {
    this.#clock.nowSeconds = seconds;
  }

  get bytes(): number {
    return this.#sketch.bytes + this.#queues.bytes + this.#clock.bytes + (this.#tuner?.bytes ?? 0);
  }

  inserted(ref: number, hash: number): void {
    this.#records++;
    this.#countRequest(ref, hash);
    this.#sizeSketch();
    this.#stamp(ref, this.#sketch.frequency(hash) + 1);
    this.#push(WINDOW, ref, this.#links.recordBytes(ref));
    if (!this.#isDeferred) this.#drainWindow();
    this.#isDeferred = false;
    this.#fillWindow();
  }

  accessed(ref: number, hash: number): void {
    this.#countRequest(ref, hash);
    this.#stamp(ref, this.frequency(ref) + 1);
    if (this.#insertsSinceVictim < INSERTS_WITHOUT_PRESSURE) this.#promote(ref);
    if (this.#filledAtShare !== this.#window.share) this.#fillWindow();
  }

  #promote(ref: number): void {
    const queue = this.#links.queue(ref);
    if (queue === PROBATION) {
      this.#move(PROBATION, PROTECTED, ref);
      this.#demote();
    } else {
      this.#queues.moveToNewest(queue, ref);
    }
  }

  removed(ref: number, hash: number): void {
    this.#records--;
    const frequency = this.frequency(ref);
    if (frequency > 0) this.#sketch.raise(hash, frequency);
    const queue = this.#links.queue(ref);
    this.#queues.remove(queue, ref);
    this.#weigh(queue, -this.#links.recordBytes(ref));
    invariant(
      this.#bytes[queue] >= 0 && (this.#records > 0 || this.#bytesResident === 0),
      'the queue weights do not match the resident records',
    );
  }

  relocated(_from: number, to: number): void {
    this.#queues.relocated(this.#links.queue(to), to);
  }

  resized(ref: number, bytesBefore: number, bytesAfter: number): void {
    this.#weigh(this.#links.queue(ref), bytesAfter - bytesBefore);
  }

  victim(): number {
    this.#insertsSinceVictim = 0;
    const candidate = this.#queues.oldest(WINDOW);
    const resident = this.#queues.oldest(PROBATION) || this.#queues.oldest(PROTECTED);
    if (resident === 0) return candidate;
    if (candidate === 0 || this.#bytes[WINDOW] <= this.#windowBytesMax()) return resident;
    if (!this.#admits(candidate, resident)) return candidate;
    this.#move(WINDOW, PROBATION, candidate);
    return resident;
  }

  victimDeferred(): void {
    this.#insertsSinceVictim = 0;
    this.#isDeferred = true;
  }

  peek(): number {
    const queues = this.#queues;
    return queues.oldest(PROBATION) || queues.oldest(PROTECTED) || queues.oldest(WINDOW);
  }

  clear(): void {
    this.#queues.clear();
    this.#sketch.clear();
    this.#tuner?.clear();
    this.#bytes.fill(0);
    this.#bytesResident = 0;
    this.#filledAtShare = NaN;
    this.#records = 0;
    this.#requests = 0;
    this.#insertsSinceVictim = INSERTS_WITHOUT_PRESSURE;
  }

  idleSeconds(ref: number): number {
    return this.#clock.secondsSince(this.#links.accessBits(ref) >>> FREQUENCY_BITS);
  }

  /** 0 to 15. */
  frequency(ref: number): number {
    const bits = this.#links.accessBits(ref);
    const halvings = this.#clock.halvingsSince(bits >>> FREQUENCY_BITS, FREQUENCY_BITS);
    return (bits & FREQUENCY_MAX) >>> halvings;
  }

  miniature(links: PolicyLinks): TinyLfuPolicy {
    return new TinyLfuPolicy(links, this.#random.next(), this.#window);
  }

  #windowBytesMax(): number {
    return this.#bytesResident * this.#window.share;
  }

  #protectedBytesMax(): number {
    return (this.#bytesResident - this.#windowBytesMax()) * PROTECTED_SHARE;
  }

  /** The higher frequency wins, and the resident wins a tie. */
  #admits(candidate: number, resident: number): boolean {
    const frequency = this.frequency(candidate);
    if (frequency > this.frequency(resident)) return true;
    return frequency >= FREQUENCY_WARM && (this.#random.next() & WARM_ADMISSION_MASK) === 0;
  }

  #countRequest(ref: number, hash: number): void {
    if (++this.#requests >= REQUESTS_PER_RECORD * Math.max(this.#records, RECORDS_MIN)) {
      this.#requests = 0;
      this.#sketch.halve();
      this.#clock.halve();
    }
    if (this.#tuner !== undefined && this.#insertsSinceVictim < INSERTS_WITHOUT_PRESSURE) {
      this.#tuner.request(hash, this.#links.recordBytes(ref), this.#bytesResident, this.#records);
    }
  }

  #stamp(ref: number, frequency: number): void {
    this.#links.setAccessBits(
      ref,
      (this.#clock.stamp << FREQUENCY_BITS) | Math.min(frequency, FREQUENCY_MAX),
    );
  }

  #sizeSketch(): void {
    const bytes = this.#sketch.counterBytes;
    const small = Math.min(this.#records * SKETCH_BYTES_PER_RECORD_SMALL, SKETCH_BYTES_SMALL);
    const wanted = Math.max(small, this.#records * SKETCH_BYTES_PER_RECORD);
    if (bytes < wanted) {
      this.growth.wantedBytes = bytes;
      if (!this.growth.isGranted && bytes >= SKETCH_BYTES_SMALL) return;
      this.#sketch.double();
      this.growth.wantedBytes = 0;
    } else if (bytes > SKETCH_BYTES_SMALL && bytes > wanted * SKETCH_SHRINK_FACTOR) {
      this.#sketch.clear();
    }
  }

  /** Moves overflow to probation: all of it if memory is free, else what `victim` lags behind. */
  #drainWindow(): void {
    let slack = 0;
    if (this.#insertsSinceVictim < INSERTS_WITHOUT_PRESSURE) {
      this.#insertsSinceVictim++;
      slack = this.#bytesResident * WINDOW_SLACK;
    }
    for (let moves = 0; moves < MOVES_MAX; moves++) {
      const ref = this.#queues.oldest(WINDOW);
      const bytesMax = this.#windowBytesMax() + slack;
      if (this.#bytes[WINDOW] <= bytesMax || ref === this.#queues.newest(WINDOW)) return;
      this.#move(WINDOW, PROBATION, ref);
    }
  }

  #fillWindow(): void {
    const { share } = this.#window;
    for (let moves = 0; moves < MOVES_MAX; moves++) {
      const ref = this.#queues.oldest(PROBATION);
      const bytes = ref === 0 ? Infinity : this.#bytes[WINDOW] + this.#links.recordBytes(ref);
      if (bytes > this.#windowBytesMax()) {
        this.#filledAtShare = share;
        return;
      }
      this.#move(PROBATION, WINDOW, ref);
      this.#demote();
    }
  }

  #demote(): void {
    for (let moves = 0; moves < MOVES_MAX; moves++) {
      if (this.#bytes[PROTECTED] <= this.#protectedBytesMax()) return;
      this.#move(PROTECTED, PROBATION, this.#queues.oldest(PROTECTED));
    }
  }

  #move(from: number, to: number, ref: number): void {
    const bytes = this.#links.recordBytes(ref);
    this.#queues.remove(from, ref);
    this.#weigh(from, -bytes);
    this.#push(to, ref, bytes);
  }

  #push(queue: number, ref: number, bytes: number): void {
    this.#links.setQueue(ref, queue);
    this.#queues.pushNewest(queue, ref);
    this.#weigh(queue, bytes);
  }

  #weigh(queue: number, bytes: number): void {
    this.#bytes[queue] += bytes;
    this.#bytesResident += bytes;
    this.#filledAtShare = NaN;
  }
}
