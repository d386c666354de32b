/** Aims random faults at what the service uses, and records which faults have fired and touched it. */
import { Stream } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Shard } from '../../../model/index.ts';
import { isProxy } from '../../worlds/cluster/scenario.ts';
import { failedOverShards } from '../service/evidence.ts';
import type { Recorder } from '../service/recorder.ts';
import type { ServiceFile } from '../service/schema.ts';
import { instancesOf, namesOf, primaryOfKey, slotOfName, subjectOf } from '../service/topology.ts';
import type { Calls } from './calls.ts';
import type { TimelineStep } from './timeline.ts';

export interface FaultLogHost {
  readonly recorder: Recorder;
  readonly shards: readonly Shard[];
  primaryOf(slot: number): SimProcess | undefined;
}

interface Fired {
  readonly atUs: number;
  readonly names: readonly string[];
  /** The shards that these processes were the primary of. */
  readonly shards: readonly Shard[];
}

export class FaultLog {
  /** By the index of an aimed step: the selector that it has been resolved to. */
  readonly aims = new Map<number, string>();
  /** By the index of the step. */
  readonly fired = new Map<number, Fired>();
  readonly #simulation: Simulation;
  readonly #file: ServiceFile;
  readonly #timeline: readonly TimelineStep[];
  readonly #calls: Calls;
  readonly #host: FaultLogHost;

  constructor(
    simulation: Simulation,
    file: ServiceFile,
    timeline: readonly TimelineStep[],
    calls: Calls,
    host: FaultLogHost,
  ) {
    this.#simulation = simulation;
    this.#file = file;
    this.#timeline = timeline;
    this.#calls = calls;
    this.#host = host;
  }

  /** The victim of an aimed step: the proxy or the primary of one of the latest commands. */
  aim(index: number): SimProcess | undefined {
    const drawn = this.#timeline[index].aimed ?? '';
    const uses = this.#calls.recent.filter(({ server }) => !isProxy(drawn) || isProxy(server));
    let selector = this.aims.get(index) ?? drawn;
    if (!this.aims.has(index) && uses.length > 0) {
      // Not one of the simulation's streams: the trace must equal that of the resolved step.
      const { key, user, server } = new Stream(this.#simulation.seed, 'aim').pick(uses, index);
      selector = isProxy(drawn) ? server : primaryOfKey(this.#file, key, user);
    }
    this.aims.set(index, selector);
    return this.#processesOf([selector]).at(0);
  }

  fire(index: number): void {
    const step = this.#timeline.at(index)?.parsed;
    if (step === undefined || this.fired.has(index)) return;
    const aim = this.aims.get(index);
    const others = 'and' in step ? this.#processesOf([step.and].flat()) : [];
    const victims = [
      ...this.#processesOf(aim === undefined ? subjectOf(step) : [aim]),
      ...(others.length === 1 ? others : []),
    ];
    const shards = this.#host.shards.filter(({ slotFirst }) =>
      victims.some((victim) => victim === this.#host.primaryOf(slotFirst)),
    );
    const names = step.do === 'origin' ? ['origin'] : victims.map(({ name }) => name);
    this.fired.set(index, { atUs: this.#simulation.queue.nowUs, names, shards });
  }

  get failovers(): number {
    const { recorder, shards } = this.#host;
    return failedOverShards(recorder).filter((id) =>
      shards.some((own) => own.id === id && this.#isUsed(own, 0)),
    ).length;
  }

  /** Whether a fault has hit an instance, or a server or shard that one has used since. */
  get hasTouched(): boolean {
    const { usedUs, history } = this.#calls;
    const isHit = (name: string, atUs: number): boolean =>
      instancesOf(this.#file).includes(name) ||
      (usedUs.get(name) ?? -1) >= atUs ||
      history.exchanges.some(
        (one) =>
          one.server === name && one.keys.length > 0 && (one.reply?.atUs ?? Infinity) >= atUs,
      );
    return (
      this.failovers > 0 ||
      [...this.fired.values()].some(
        ({ atUs, names, shards }) =>
          names.some((name) => isHit(name, atUs)) || shards.some((own) => this.#isUsed(own, atUs)),
      )
    );
  }

  #isUsed({ slotFirst, slotLast }: Shard, sinceUs: number): boolean {
    return [...this.#calls.usedUs].some(
      ([slot, atUs]) =>
        typeof slot === 'number' && slotFirst <= slot && slot <= slotLast && atUs >= sinceUs,
    );
  }

  #processesOf(selectors: readonly string[]): SimProcess[] {
    return namesOf(this.#file, selectors).flatMap((name) => {
      const slot = slotOfName(name);
      return (
        (slot === undefined ? this.#simulation.processNamed(name) : this.#host.primaryOf(slot)) ??
        []
      );
    });
  }
}
