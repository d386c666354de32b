/** Injects the faults of a scenario, and undoes them when the fault phase ends. */
import { invariant } from '../../base/runtime/index.ts';
import type { DiskCall, DiskOutcome } from '../kernel/disk.ts';
import { DiskTrouble } from '../faults/disk-trouble.ts';
import { FAULTS, rowOf, type Fault, type FaultKind } from '../faults/index.ts';
import type { Direction, Means } from '../faults/kind.ts';
import { latencyUs } from '../kernel/latency.ts';
import type { Link } from '../kernel/network.ts';
import type { SimProcess } from '../kernel/process.ts';
import type { DiskSettings } from './scenario.ts';
import type { Simulation } from '../kernel/simulation.ts';

const SLOW_DISK_FACTOR = 100;

export interface InjectorOptions {
  readonly faults: readonly Fault[];
  readonly disk: DiskSettings;
  readonly leader: () => SimProcess | undefined;
  /** Resolves the selectors that only the world knows. */
  readonly select?: (selector: string, faultId: number) => SimProcess | undefined;
  readonly onInject?: (faultId: number) => void;
  /** Called just before a process is isolated. */
  readonly onCutOff: (process: SimProcess) => void;
}

export class Injector {
  /** The number of faults injected, by kind. */
  readonly injected = new Map<FaultKind, number>();
  readonly #simulation: Simulation;
  readonly #options: InjectorOptions;
  readonly #disks = new Map<SimProcess, DiskTrouble>();
  readonly #signals = new Map<string, number>();
  readonly #means: Omit<Means, 'healAfter'>;
  #isOver = false;

  constructor(simulation: Simulation, options: InjectorOptions) {
    this.#simulation = simulation;
    this.#options = options;
    const { network } = simulation;
    this.#means = {
      network,
      cut: (links, forMs) => this.#cutFor(links, forMs),
      isolate: (process, direction, forMs) => {
        options.onCutOff(process);
        this.#cutFor(this.#linksOf(process, direction), forMs);
      },
      restartAfter: (process, delayMs) => this.#restartAfter(process, delayMs),
      diskOf: (process) => this.#diskOf(process),
    };
    simulation.onSignal = (name, process) => this.#onSignal(name, process);
  }

  /** Starts the fault phase. Fault times are relative to this call. */
  begin(): void {
    for (const fault of this.#options.faults) {
      if (fault.on === undefined) this.#later(fault, undefined);
    }
  }

  /**
   * Ends the fault phase. The processes in `core` are healed, running and connected to each other.
   * Their links to all other processes are cut permanently, in one direction or both.
   */
  heal(core: readonly SimProcess[]): void {
    this.#isOver = true;
    const { network, processes } = this.#simulation;
    for (const process of core) {
      for (const other of processes) {
        if (core.includes(other)) this.#repair(network.link(process, other));
        else this.#cutOff(process, other);
      }
      // Undo in reverse table order.
      for (const row of FAULTS.toReversed()) {
        if (!('links' in row.fields)) row.heal?.(process, this.#means);
      }
      if (process.status === 'down') process.start();
    }
  }

  decideDisk(process: SimProcess, call: DiskCall): DiskOutcome {
    const { disk } = this.#options;
    const stream = this.#simulation.stream('disk');
    let delayUs = latencyUs(disk.latency, stream.uint32(process.id, call.sequence));
    if (call.kind === 'sync' || call.kind === 'syncDirectory') {
      delayUs += latencyUs(disk.syncLatency, stream.uint32(process.id, call.sequence, 1));
    }
    if (disk.slow[0] > 0 && stream.chance(disk.slow, process.id, call.sequence, 2)) {
      delayUs *= SLOW_DISK_FACTOR;
    }
    const trouble = this.#diskOf(process);
    delayUs += Math.max(0, trouble.stalledUntilUs - this.#simulation.queue.nowUs);
    if (!trouble.fails(call.kind)) return { delayUs };
    this.#simulation.note(process, `disk fails: ${call.kind} ${call.path}`);
    const bytesWritten =
      call.bytes === 0
        ? 0
        : stream.below(Math.min(call.bytes + 1, 0x20_0000), process.id, call.sequence, 3);
    return { delayUs, error: 'EIO', bytesWritten };
  }

  /** Cuts the link permanently: in both directions, or in one chosen at random. */
  #cutOff(insider: SimProcess, outsider: SimProcess): void {
    const { network } = this.#simulation;
    const direction = this.#simulation.stream('core').below(3, 1, outsider.id);
    if (direction !== 1) network.cut(network.link(insider, outsider));
    else this.#repair(network.link(insider, outsider));
    if (direction !== 2) network.cut(network.link(outsider, insider));
    else this.#repair(network.link(outsider, insider));
  }

  #onSignal(name: string, process: SimProcess): void {
    const nth = (this.#signals.get(name) ?? 0) + 1;
    this.#signals.set(name, nth);
    for (const fault of this.#options.faults) {
      if (fault.on === name && (fault.nth ?? 1) === nth) this.#later(fault, process);
    }
  }

  #later(fault: Fault, subject: SimProcess | undefined): void {
    this.#simulation.schedule(fault.atMs * 1000, fault.kind, () => {
      if (!this.#isOver) this.#inject(fault, subject);
    });
  }

  #inject(fault: Fault, subject: SimProcess | undefined): void {
    const hit = this.#hitBy(fault, subject);
    if (hit === undefined) return;
    this.#options.onInject?.(fault.id);
    const row = rowOf(fault.kind);
    const heal = (): void => {
      for (const one of [hit].flat()) row.heal?.(one, this.#means);
    };
    const healAfter = (delayMs: number): void => this.#after(delayMs, heal);
    const did = row.inject(fault, hit, { ...this.#means, healAfter });
    if (did === undefined) return;
    this.injected.set(fault.kind, (this.injected.get(fault.kind) ?? 0) + 1);
    this.#simulation.note(undefined, `fault ${fault.id}: ${did}`);
  }

  /** The targets of a fault; `undefined` if its selectors match nothing. */
  #hitBy(
    fault: Fault,
    subject: SimProcess | undefined,
  ): readonly Link[] | readonly SimProcess[] | SimProcess | undefined {
    const resolve = (selector: string): SimProcess | undefined =>
      this.#resolve(fault, selector, subject);
    if ('links' in fault) {
      const links = fault.links.flatMap((text) => this.#parseLink(text, resolve));
      return links.length === 0 ? undefined : links;
    }
    if ('peers' in fault) {
      const processes = fault.peers.map(resolve).filter((process) => process !== undefined);
      return processes.length === 0 ? undefined : processes;
    }
    return resolve(fault.peer);
  }

  #cutFor(links: readonly Link[], forMs: number): void {
    const { network } = this.#simulation;
    for (const link of links) network.cut(link);
    this.#after(forMs, () => {
      for (const link of links) network.heal(link);
    });
  }

  #restartAfter(process: SimProcess, delayMs: number): void {
    this.#simulation.schedule(delayMs * 1000, 'restart', () => {
      if (process.status === 'down' && !this.#isOver) process.start();
    });
  }

  #after(delayMs: number, undo: () => void): void {
    this.#simulation.schedule(delayMs * 1000, 'fault ends', () => {
      if (!this.#isOver) undo();
    });
  }

  /** Removes all faults from a link. */
  #repair(link: Link): void {
    for (const row of FAULTS) if ('links' in row.fields) row.heal?.(link, this.#means);
    this.#simulation.network.repair(link);
  }

  #linksOf(process: SimProcess, direction: Direction): Link[] {
    const { network, processes } = this.#simulation;
    const links: Link[] = [];
    for (const other of processes) {
      if (other === process) continue;
      if (direction !== 'out') links.push(network.link(other, process));
      if (direction !== 'in') links.push(network.link(process, other));
    }
    return links;
  }

  #parseLink(text: string, resolve: (selector: string) => SimProcess | undefined): Link[] {
    const at = text.search(/[>~]/);
    const from = resolve(text.slice(0, at));
    const to = resolve(text.slice(at + 1));
    if (from === undefined || to === undefined || from === to) return [];
    const { network } = this.#simulation;
    return text[at] === '>'
      ? [network.link(from, to)]
      : [network.link(from, to), network.link(to, from)];
  }

  #resolve(
    fault: Fault,
    selector: string,
    subject: SimProcess | undefined,
  ): SimProcess | undefined {
    const { processes } = this.#simulation;
    const leader = this.#options.leader();
    switch (selector) {
      case '@leader':
        return leader;
      case '@subject':
        return subject;
      case '@follower':
      case '@any': {
        const from = processes.filter(
          (process) => selector === '@any' || (process !== leader && process.status === 'running'),
        );
        return from.length === 0
          ? undefined
          : this.#simulation.stream('faults').pick(from, fault.id);
      }
      default: {
        if (selector.startsWith('@')) return this.#options.select?.(selector, fault.id);
        const process = this.#simulation.processNamed(selector);
        invariant(
          process !== undefined,
          `fault ${fault.id} names ${selector}, which is not a peer`,
        );
        return process;
      }
    }
  }

  #diskOf(process: SimProcess): DiskTrouble {
    let trouble = this.#disks.get(process);
    if (trouble === undefined) {
      trouble = new DiskTrouble();
      this.#disks.set(process, trouble);
    }
    return trouble;
  }
}
