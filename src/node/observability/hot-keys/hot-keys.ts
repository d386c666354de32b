/**
 * Detects a node's hot keys by sampling its operations.
 *
 * An unsampled operation costs one decrement. A sampled one has its key buffered after it has run,
 * and counted later, weighted by the sampling interval. Memory is limited in tenants, keys and
 * bytes for each key.
 */
import { DEFAULT_TENANT } from '../../../model/index.ts';
import { Xorshift, type Engine } from '../../../engine/index.ts';
import type { OutputBuffer, Runtime } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { Command } from '../../exec/command.ts';
import type { Session } from '../../connection/session.ts';
import type { ProcessFacts } from '../../process-facts.ts';
import type { NodeSettings } from '../../settings.ts';
import { HotKeyFollowers } from './followers.ts';
import { HotSet, WARM_SHARE } from './hot-set.ts';
import { newCounter, type Uses } from './key-counters.ts';
import { SampleBuffer } from './sample-buffer.ts';
import { MINUTE_MS, RECENT_MS } from './recent-keys.ts';
import { Sampler } from './sampler.ts';
import { HotKeySession, type SessionOptions } from './session.ts';
import { HotKeyTracker, KEY_BYTES_KEPT, type KeyRate } from './tracker.ts';
import { WorkloadSample } from './workload-sample.ts';

/** The most keys sampled from one command. */
const KEYS_MAX = 16;
/** A longer key is identified by this many bytes at each end: hashing more would be slow. */
const HASHED_BYTES = 256;
const TICKS_PER_SECOND = 10;
/** How many of the top keys are compared with the hot key threshold. */
const CANDIDATES = 100;
const OF_MINUTE = 64;

export interface HotKeysHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly engine: Pick<Engine, 'hash'>;
  readonly settings: Pick<NodeSettings, 'hotKeySamples' | 'hotKeyRate'>;
  /** The reply buffer of the current batch. */
  readonly out: OutputBuffer;
  /** The time of this batch. */
  readonly nowMs: number;
  readonly processFacts: () => ProcessFacts;
  /** Undefined: the node is standalone. */
  readonly cluster: { reportHotKeys(): void } | undefined;
}

export class HotKeys {
  /** Operations until the next one for which `begin` and `end` must be called. */
  untilTick = 1;
  readonly #node: HotKeysHost;
  readonly #random: () => number;
  readonly #sampler: Sampler;
  readonly #noted = new SampleBuffer();
  readonly #tracker: HotKeyTracker;
  readonly #hot = new HotSet();
  readonly followers = new HotKeyFollowers();
  readonly workload = new WorkloadSample();
  #session: HotKeySession | undefined;
  /** Operations until the next sample, as of when `untilTick` was last set. */
  #untilSample = 1;
  #aimedAt = 1;
  /** How many operations the next sample stands for. */
  #weight = 1;
  #outputBefore = 0;
  #startedUs = 0;
  #ticks = 0;

  constructor(node: HotKeysHost) {
    this.#node = node;
    // Seeded from the engine's hash, so that other users of the random source are unaffected.
    const generator = new Xorshift(node.engine.hash.of(new Uint8Array(4), 0, 4));
    this.#random = () => generator.next() / 2 ** 32;
    this.#sampler = new Sampler(this.#random);
    this.#tracker = new HotKeyTracker(this.#random);
  }

  /** To be called after a change to the settings. */
  settingsChanged(): void {
    const { isOff: wasOff } = this.#sampler;
    this.#sampler.setRate(this.#node.settings.hotKeySamples);
    this.#passed();
    if (wasOff !== this.#sampler.isOff) this.#drawNext();
    this.#aim();
  }

  /** Call before an observed operation. */
  begin(): void {
    this.#outputBefore = this.#node.out.length;
    if (this.#session !== undefined) this.#startedUs = this.#node.runtime.clock.monotonicUs();
  }

  /** Call after an observed operation. */
  end(call: Call, command: Command): void {
    const { out, nowMs, runtime } = this.#node;
    const sent = call.ends[call.count - 1] - call.starts[0];
    const bytes = sent + Math.max(0, out.length - this.#outputBefore) + call.lent.bytes;
    this.#passed();
    if (this.#session?.isActive(nowMs) === true) {
      const microseconds = runtime.clock.monotonicUs() - this.#startedUs;
      this.#measure(this.#session, call, command, { bytes, microseconds });
    }
    if (this.#untilSample <= 0) {
      if (!this.#sampler.isOff) this.#note(call, command, bytes);
      this.#drawNext();
    }
    this.#aim();
  }

  /** To be called ten times a second, or on an idle node with the number of those ticks. */
  tick(ticks = 1): void {
    for (let tick = 0; tick < ticks; tick++) this.#sampler.tick();
    this.#countNoted();
    this.#ticks = (this.#ticks + ticks) % TICKS_PER_SECOND;
    if (this.#ticks >= ticks) return;
    const { nowMs, settings } = this.#node;
    this.#tracker.tidy(nowMs);
    // Ranking all keys blocks clients for up to a millisecond.
    const isAnyWarm = this.#tracker.mayReach(nowMs, settings.hotKeyRate * WARM_SHARE);
    const rates = isAnyWarm ? this.#tracker.rates(nowMs, 'operations', RECENT_MS, CANDIDATES) : [];
    this.#hot.tick(rates, settings.hotKeyRate);
    this.followers.update(this.#hot.keys());
    this.#node.cluster?.reportHotKeys();
  }

  /**
   * The current top keys with their rates, by operations. Then come the hot keys that are rarely
   * requested now because clients cache them.
   */
  leading(): KeyRate[] {
    this.#countNoted();
    const leading = this.#tracker.leading(this.#node.nowMs);
    const known = new Set(leading.map(({ id }) => id));
    const kept = this.#hot.keys().filter(({ id }) => !known.has(id));
    return [...leading, ...kept.map(({ id, key }) => newCounter(id, key))];
  }

  /** The top keys of the last minute. */
  leadingOfMinute(): KeyRate[] {
    this.#countNoted();
    return this.#tracker.rates(this.#node.nowMs, 'operations', MINUTE_MS, OF_MINUTE);
  }

  /** Whether clients may cache the key, and read it from replicas. */
  isHot({ id }: KeyRate): boolean {
    return this.#hot.has(id);
  }

  /** Subscribes the client to the set of hot keys. */
  follow(session: Session): void {
    this.followers.add(session, this.#hot.keys());
  }

  /** The latest `HOTKEYS START` session, which may have ended. */
  get session(): HotKeySession | undefined {
    return this.#session;
  }

  startSession(options: SessionOptions): void {
    const { nowMs } = this.#node;
    this.#session = new HotKeySession(options, nowMs, this.#node.processFacts(), this.#random);
    this.#passed();
    this.#aim();
  }

  forgetSession(): void {
    this.#session = undefined;
  }

  #note(call: Call, command: Command, bytes: number): void {
    const tenant = call.session.namespace?.tenant.record.name ?? DEFAULT_TENANT;
    this.#eachKey(call, command, (index, times, keys) => {
      const operations = this.#weight * times;
      const reads = command.isLookup ? operations : 0;
      const uses = { operations, reads, bytes: (bytes / keys) * operations };
      if (this.#noted.isFull) this.#countNoted();
      const id = this.#idOf(call, index);
      this.#noted.add(call, index, id, tenant, uses);
      if (this.#node.cluster === undefined) return;
      this.workload.add(call, command, index, id, tenant, operations);
    });
  }

  #countNoted(): void {
    this.#noted.countIn(this.#tracker, this.#node.nowMs);
  }

  #measure(
    session: HotKeySession,
    call: Call,
    command: Command,
    { bytes, microseconds }: Pick<Uses, 'bytes' | 'microseconds'>,
  ): void {
    if (!session.takes(call.slotOf(command.keysOf(call).first), { bytes, microseconds })) return;
    this.#eachKey(call, command, (index, times, keys) => {
      const part = times / keys;
      const uses = { operations: times, reads: 0, bytes: bytes * part };
      const id = this.#idOf(call, index);
      session.addKey(id, { ...uses, microseconds: microseconds * part }, () => nameOf(call, index));
    });
  }

  /** Visits the command's keys, or a random subset in which each stands for `times` of `keys`. */
  #eachKey(
    call: Call,
    command: Command,
    take: (index: number, times: number, keys: number) => void,
  ): void {
    const found = command.keysOf(call);
    const keys = found.count;
    if (keys === 0) return;
    const times = Math.ceil(keys / KEYS_MAX);
    const first = times === 1 ? 0 : Math.floor(this.#random() * times);
    for (let key = first; key < keys; key += times) take(found.at(key), times, keys);
  }

  /** Hashes the key and its domain to 30 bits, which V8 stores unboxed. */
  #idOf({ bytes, starts, ends, session }: Call, index: number): number {
    const { hash } = this.#node.engine;
    const start = starts[index];
    const length = ends[index] - start;
    let id = hash.of(bytes, start, Math.min(length, HASHED_BYTES));
    if (length > HASHED_BYTES) {
      id ^= Math.imul(hash.of(bytes, ends[index] - HASHED_BYTES, HASHED_BYTES), MIXER) + length;
    }
    return (id ^ Math.imul(session.domain.id, MIXER)) >>> 2;
  }

  /** Accounts for the operations since `untilTick` was set. */
  #passed(): void {
    this.#untilSample -= this.#aimedAt - this.untilTick;
    this.#aimedAt = this.untilTick;
  }

  #drawNext(): void {
    this.#weight = this.#sampler.stride;
    this.#untilSample = this.#sampler.next();
  }

  /** Sets the countdown. During a session every operation is observed. */
  #aim(): void {
    const isMeasuring = this.#session?.isActive(this.#node.nowMs) === true;
    this.#aimedAt = isMeasuring ? 1 : this.#untilSample;
    this.untilTick = this.#aimedAt;
  }
}

/** Odd, with well-spread bits. */
const MIXER = 0x9e37_79b1;

function nameOf(call: Call, index: number): Uint8Array {
  const start = call.starts[index];
  return call.bytes.slice(start, Math.min(call.ends[index], start + KEY_BYTES_KEPT));
}
