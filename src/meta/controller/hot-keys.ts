/**
 * Records the keys that nodes report as hot, with an event when a key becomes hot and when it
 * cools.
 *
 * Events are rate-limited: a key is recorded only if the budget allows both of its events. A key
 * that is not recorded is still treated as hot.
 */
import { METADATA_KEYS, type ReportedKey, type HotKeyRecord } from '../../model/index.ts';
import type { HotKeyReports, Fleet } from '../fleet/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../change/index.ts';

const TICK_US = 1_000_000;
/** Allows for the gap in reports after a change of the key's node or of the leader. */
const COOLED_US = 10_000_000;
/** Token bucket for recorded keys: the burst size, and the time to earn one more. */
const BUDGET = 16;
const EARNED_US = 300_000_000;

interface Seen extends ReportedKey {
  readonly node: string;
}

export class HotKeyLoop implements ControllerLoop {
  readonly name = 'hot-keys';
  readonly #reports: HotKeyReports;
  /** When each recorded key was last hot, by store key. */
  readonly #hotUs = new Map<string, number>();
  #tickUs = -Infinity;
  #budget = BUDGET;
  #earnedUs = -Infinity;

  constructor(reports: HotKeyReports) {
    this.#reports = reports;
  }

  step({ state }: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (nowUs < this.#tickUs + TICK_US) return NO_STEP;
    this.#tickUs = nowUs;
    this.#earn(nowUs);
    const hot = new Map<string, Seen>();
    for (const { id, name } of state.nodes.values()) {
      for (const one of this.#reports.of(id, nowUs)) {
        if (one.isSpread)
          hot.set(METADATA_KEYS.hotKey(one.tenant, one.key), { ...one, node: name });
      }
    }
    const cooled = [...state.hotKeys].filter(([key]) => this.#hasCooled(key, hot.has(key), nowUs));
    const begun = [...hot].filter(([key]) => !state.hotKeys.has(key)).slice(0, this.#budget);
    for (const key of this.#hotUs.keys()) if (!state.hotKeys.has(key)) this.#hotUs.delete(key);
    if (cooled.length + begun.length === 0) return NO_STEP;
    this.#budget -= begun.length;
    const change = new Change(state, wallMs);
    for (const [storeKey, { tenant, key, sinceMs }] of cooled) {
      const message = `of tenant ${tenant}: no longer hot after ${Math.round((wallMs - sinceMs) / 1000)} s`;
      change.dependsOn(storeKey);
      change.delete(storeKey);
      change.event({ operation: 'hotkey.release', subject: `key ${key}`, message });
    }
    for (const [storeKey, { tenant, key, node, opsPerSecond }] of begun) {
      const record: HotKeyRecord = { tenant, key, sinceMs: wallMs };
      const message = `of tenant ${tenant}: ${opsPerSecond} operations per second on ${node}; clients may cache it and read it from replicas`;
      change.dependsOn(storeKey);
      change.put(storeKey, record);
      change.event({ operation: 'hotkey.spread', subject: `key ${key}`, message });
    }
    return { commit: change, undo: () => void (this.#budget += begun.length) };
  }

  /** A new leader assumes that a recorded key was hot when it first saw the record. */
  #hasCooled(key: string, isHot: boolean, nowUs: number): boolean {
    const hotUs = isHot ? nowUs : (this.#hotUs.get(key) ?? nowUs);
    this.#hotUs.set(key, hotUs);
    return nowUs - hotUs >= COOLED_US;
  }

  #earn(nowUs: number): void {
    if (nowUs - this.#earnedUs < EARNED_US) return;
    this.#earnedUs = nowUs;
    this.#budget = Math.min(BUDGET, this.#budget + 1);
  }
}
