/**
 * A placement under construction: the nodes that hold a copy of each shard, and whether one node
 * can replace another without worsening the spread over zones and machines.
 *
 * Invariants: a node holds a shard at most once; `shardsOf` agrees with `nodesOf`.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { Topology } from './ideal.ts';

const NONE = -1;

export class Assignment {
  readonly topology: Topology;
  readonly shardCount: number;
  /** `topology.copies` slots per shard for node indexes. The first `#sizes[shard]` are used. */
  readonly #places: Int32Array;
  readonly #sizes: Uint8Array;
  /** By node: the shards of which it holds a copy. */
  readonly shardsOf: number[][];
  /** Whether every copy of a shard gets its own zone, so that only zones need checking. */
  readonly #isOneAZone: boolean;
  readonly #zoneMarks: Int32Array;
  readonly #machineMarks: Int32Array;
  #mark = 0;

  constructor(topology: Topology, shardCount: number) {
    this.topology = topology;
    this.shardCount = shardCount;
    this.#places = new Int32Array(shardCount * topology.copies).fill(NONE);
    this.#sizes = new Uint8Array(shardCount);
    this.shardsOf = topology.nodes.map(() => []);
    this.#isOneAZone =
      topology.zoneCount >= topology.copies && topology.copiesMaxOfZone.every((max) => max <= 1);
    this.#zoneMarks = new Int32Array(topology.zoneCount);
    this.#machineMarks = new Int32Array(topology.machineCount);
  }

  size(shard: number): number {
    return this.#sizes[shard];
  }

  nodesOf(shard: number): Int32Array {
    const start = shard * this.topology.copies;
    return this.#places.subarray(start, start + this.#sizes[shard]);
  }

  holds(shard: number, node: number): boolean {
    const start = shard * this.topology.copies;
    const end = start + this.#sizes[shard];
    for (let at = start; at < end; at++) if (this.#places[at] === node) return true;
    return false;
  }

  add(shard: number, node: number): void {
    const size = this.#sizes[shard];
    invariant(
      size < this.topology.copies && !this.holds(shard, node),
      'the shard is full, or the node already holds it',
    );
    this.#places[shard * this.topology.copies + size] = node;
    this.#sizes[shard] = size + 1;
    this.shardsOf[node].push(shard);
  }

  remove(shard: number, node: number): void {
    const start = shard * this.topology.copies;
    const at = this.#places.indexOf(node, start);
    const last = start + this.#sizes[shard] - 1;
    invariant(at >= start && at <= last, 'the node does not hold the shard');
    this.#places[at] = this.#places[last];
    this.#places[last] = NONE;
    this.#sizes[shard]--;
    const shards = this.shardsOf[node];
    shards.splice(shards.indexOf(shard), 1);
  }

  exchange(shard: number, from: number, to: number): void {
    this.remove(shard, from);
    this.add(shard, to);
  }

  /** Whether `to` can join the shard, replacing `from` if given, without worsening the spread. */
  mayJoin(shard: number, to: number, from = NONE): boolean {
    if (this.holds(shard, to)) return false;
    if (this.#isOneAZone) return this.#isZoneFree(shard, this.topology.zoneOf[to], from);
    return this.#faults(shard, from, to) <= this.#faults(shard, NONE, NONE);
  }

  /**
   * Counts a shard's spread violations: copies above a zone's maximum, zones and machines that must
   * have a copy but will not, and copies that share a machine while their zone has a free one.
   */
  faults(shard: number): number {
    return this.#faults(shard, NONE, NONE);
  }

  /** `faults` after replacing `from` with `to`. */
  faultsAfter(shard: number, from: number, to: number): number {
    return this.#faults(shard, from, to);
  }

  #isZoneFree(shard: number, zone: number, from: number): boolean {
    const start = shard * this.topology.copies;
    const end = start + this.#sizes[shard];
    const { zoneOf } = this.topology;
    for (let at = start; at < end; at++) {
      const node = this.#places[at];
      if (node !== from && zoneOf[node] === zone) return false;
    }
    return true;
  }

  #faults(shard: number, from: number, to: number): number {
    const { zoneOf, zoneCount, machineOf, machineCount, copies } = this.topology;
    const { machinesIn, copiesMaxOfZone } = this.topology;
    const start = shard * copies;
    const end = start + this.#sizes[shard];
    const members = this.#sizes[shard] - (from === NONE ? 0 : 1) + (to === NONE ? 0 : 1);
    const mark = this.#nextMark();
    let zones = 0;
    let machines = 0;
    let faults = 0;
    // A zone's mark counts its copies in the low bits. A machine's mark means it has one.
    for (let at = start; at <= end; at++) {
      const node = at < end ? this.#places[at] : to;
      if (node === NONE || node === from) continue;
      const zone = zoneOf[node];
      const before = Math.max(0, this.#zoneMarks[zone] - mark);
      this.#zoneMarks[zone] = mark + before + 1;
      if (before === 0) zones++;
      if (before >= copiesMaxOfZone[zone]) faults++;
      if (before < machinesIn[zone]) faults++;
      if (this.#machineMarks[machineOf[node]] === mark) continue;
      this.#machineMarks[machineOf[node]] = mark;
      machines++;
      faults--;
    }
    const open = copies - members;
    if (copies >= zoneCount) faults += Math.max(0, zoneCount - zones - open);
    if (copies >= machineCount) faults += Math.max(0, machineCount - machines - open);
    return faults;
  }

  /** A mark above all those in use, leaving space for the zones' copy counts. */
  #nextMark(): number {
    this.#mark += 16;
    if (this.#mark > 0x7fff_0000) {
      this.#mark = 16;
      this.#zoneMarks.fill(0);
      this.#machineMarks.fill(0);
    }
    return this.#mark;
  }
}
