/**
 * The oracle of one primary: two nodes never serve one shard at the same true time.
 *
 * They can come to do so only by a step of one of them, with which it begins to serve the shard. So a
 * node is compared with the others when it begins, and not again while it goes on.
 */
import { DUTY, type Cluster } from '../../../node/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { JudgedNode } from './judged-node.ts';
import { LEASE_US_MAX } from './scenario.ts';

export class OnlyPrimaries {
  readonly #simulation: Simulation;
  readonly #nodes: ReadonlyMap<SimProcess, JudgedNode>;
  /** By process and shard: 1 where the node serves it, and nobody else did when it began. */
  readonly #compared: Array<Uint8Array | undefined> = [];

  constructor(simulation: Simulation, nodes: ReadonlyMap<SimProcess, JudgedNode>) {
    this.#simulation = simulation;
    this.#nodes = nodes;
  }

  /** @throws {OracleViolation} where another node serves what this one has begun to serve */
  stepped(process: SimProcess, cluster: Cluster, isOpen: boolean): void {
    if (!isOpen || this.#isMisled(process)) {
      this.forget(process);
      return;
    }
    const { duties } = cluster.routing;
    let compared = this.#compared[process.id];
    if (compared?.length !== duties.length) {
      compared = new Uint8Array(duties.length);
      this.#compared[process.id] = compared;
    }
    for (let shard = 0; shard < duties.length; shard += 1) {
      if (duties[shard] !== DUTY.primary) compared[shard] = 0;
      else if (compared[shard] === 0) compared[shard] = this.#compare(process, cluster, shard);
    }
  }

  /** To be told of each node that has ended. */
  forget(process: SimProcess): void {
    this.#compared[process.id] = undefined;
  }

  /** 0 while both have to be compared again: the other one serves it, and cannot know better. */
  #compare(process: SimProcess, { routing }: Cluster, shard: number): 0 | 1 {
    let compared: 0 | 1 = 1;
    for (const [other, { cluster }] of this.#nodes) {
      if (other === process || cluster?.routing.duties[shard] !== DUTY.primary) continue;
      if (this.#isMisled(other)) {
        compared = 0;
        this.forget(other);
      } else if (cluster.isOpenNow()) {
        const epochs = `${routing.map.epoch} and ${cluster.routing.map.epoch}`;
        throw new OracleViolation(
          'one-primary',
          `${process.name} and ${other.name} both serve shard ${shard}, by maps ${epochs}`,
        );
      }
    }
    return compared;
  }

  /** Does nothing, or cannot know that its lease is over: both of its clocks have stood still. */
  #isMisled({ isAsleep, clock }: SimProcess): boolean {
    return isAsleep || clock.wasMisled(this.#simulation.queue.nowUs, LEASE_US_MAX);
  }
}
