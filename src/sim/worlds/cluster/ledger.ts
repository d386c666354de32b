/**
 * The ground truth about writes. After each step of a node, the ledger inspects the node's shards
 * and reports the changes to the checker of each of their cells.
 */
import { containsSlots, hasFeature, type NodeId } from '../../../model/index.ts';
import type { HeldShard } from '../../../node/replication/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { Cells } from './cells.ts';
import { extentOf, type Copy, type Extent, type NodesView } from './copies.ts';
import { uncoveredUntilUs } from './suspended-clocks.ts';
import type { ObservedNode } from './observed-node.ts';
import { ShardChecker, type Lead } from './shard-checker.ts';
import { DRIFT_PPM_MAX } from '../../runner/draw.ts';

/** The last observed state of a shard on a node. */
interface Seen {
  readonly held: HeldShard;
  readonly end: number;
  readonly epoch: number;
  readonly isWhole: boolean;
  readonly lead: Lead | undefined;
  /** The last complete extent, if the node has kept that data since. */
  readonly kept: Extent | undefined;
  readonly epochMin: number;
  readonly history: HeldShard['history'];
  readonly freshAtUs: number;
}

export class Ledger implements NodesView {
  readonly #simulation: Simulation;
  readonly cells: Cells;
  /** By cell. */
  readonly checkers: readonly ShardChecker[];
  /** By process and cell. */
  readonly #seen: Array<Array<Seen | undefined> | undefined> = [];
  readonly #nodes: ReadonlyMap<SimProcess, ObservedNode>;
  readonly #ids: ReadonlyMap<SimProcess, NodeId>;
  readonly #down = new Set<NodeId>();
  readonly #stopping = new Set<SimProcess>();

  constructor(
    simulation: Simulation,
    nodes: ReadonlyMap<SimProcess, ObservedNode>,
    ids: ReadonlyMap<SimProcess, NodeId>,
    cells: Cells,
  ) {
    this.cells = cells;
    this.checkers = cells.ranges.map(({ slotFirst }) => new ShardChecker(slotFirst, this));
    this.#simulation = simulation;
    this.#nodes = nodes;
    this.#ids = ids;
  }

  checkerOf(slot: number): ShardChecker {
    return this.checkers[this.cells.ofSlot(slot)];
  }

  nowUs(): number {
    return this.#simulation.shownAtUs;
  }

  isDown(node: NodeId): boolean {
    return this.#down.has(node);
  }

  isStopping(process: SimProcess): boolean {
    return this.#stopping.has(process);
  }

  isInReach(process: SimProcess, of: NodeId): boolean {
    const [other] = [...this.#ids].find(([, id]) => id === of) ?? [];
    if (other === undefined || other === process || process.status !== 'running') return false;
    const version = this.#nodes.get(other)?.cluster?.featureVersion ?? 0;
    const { network } = this.#simulation;
    const links = [network.link(process, other), network.link(other, process)];
    return hasFeature(version, 'absenceReports') && links.every(({ cuts }) => cuts === 0);
  }

  stops(process: SimProcess): void {
    this.#stopping.add(process);
  }

  copiesOf(slot: number): Copy[] {
    const copies: Copy[] = [];
    for (const [process, node] of this.#nodes) {
      const held = node.cluster?.replication.ofSlot(slot);
      if (process.status !== 'down' && held?.isWhole === true) {
        copies.push(this.#copyOf(process, held));
      }
    }
    return copies;
  }

  #copyOf(process: SimProcess, held: HeldShard): Copy {
    const node = this.#ids.get(process);
    invariant(node !== undefined, 'a process that holds a shard has no node id');
    const { parts, end } = extentOf(held);
    return { node, process, life: process.life, parts, end };
  }

  nodeDown(node: NodeId, isDown: boolean): void {
    if (!isDown) {
      this.#down.delete(node);
      return;
    }
    this.#down.add(node);
    for (const checker of this.checkers) checker.declaredDead(node);
  }

  /** Called after each step of a node. */
  stepped(process: SimProcess, node: ObservedNode, isOpen: boolean): void {
    const { cluster } = node;
    if (cluster === undefined) return;
    const seen = (this.#seen[process.id] ??= []);
    for (const held of cluster.replication.shards) {
      const lastCell = this.cells.ofSlot(held.slotLast);
      for (let cell = this.cells.firstOf(held); cell <= lastCell; cell++) {
        const checker = this.checkers[cell];
        const last = seen[cell];
        const known = last !== undefined && continues(held, last.held) ? last : undefined;
        let lead = known?.lead;
        if (known === undefined || isChanged(held, known)) {
          lead = this.#observe(process, held, known, checker);
          seen[cell] = {
            held,
            lead,
            end: held.backlog.end,
            epoch: held.epoch,
            isWhole: held.isWhole,
            epochMin: held.epochMin,
            history: held.history,
            freshAtUs: held.freshAtUs,
            kept: keptOf(held, known),
          };
        }
        if (isOpen && lead !== undefined) checker.served(lead);
      }
    }
  }

  /** Must be called while the process's state is still available. */
  ended(process: SimProcess): void {
    // It may have been killed mid-step, after acknowledging writes from that step.
    const node = this.#nodes.get(process);
    if (node !== undefined) this.stepped(process, node, node.cluster?.isOpenNow() === true);
    this.#seen[process.id] = undefined;
    this.#stopping.delete(process);
    for (const held of node?.cluster?.replication.shards ?? []) {
      if (!held.isWhole) continue;
      const own = this.checkers.slice(
        this.cells.firstOf(held),
        this.cells.ofSlot(held.slotLast) + 1,
      );
      for (const checker of own) checker.inspect(this.#copyOf(process, held));
    }
  }

  /** @returns the node's lead, if it is the shard's primary */
  #observe(
    process: SimProcess,
    held: HeldShard,
    known: Seen | undefined,
    checker: ShardChecker,
  ): Lead | undefined {
    const { epoch, history, backlog } = held;
    const { streams } = checker;
    if (known !== undefined) this.#reportCoverage(held, known);
    if (held.role === 'replica' && held.isWhole) this.#checkFreshness(process, held, checker);
    let lead: Lead | undefined;
    if (held.role === 'primary') {
      const isNew = known?.lead === undefined || known.epoch !== epoch;
      lead = isNew ? this.#begin(process, held, known, checker) : known.lead;
      const from = isNew ? (history.parts.at(-1)?.offset ?? 0) : known.end;
      // The step that split the shard may have written to it first.
      if (known?.lead !== undefined && known.held !== held) {
        streams.read({ epoch: known.lead.epoch, backlog }, known.end, this.nowUs(), from);
      }
      streams.read(held, from, this.nowUs());
    }
    if (held.isWhole) streams.reached(process, held.position);
    return lead;
  }

  #begin(
    process: SimProcess,
    held: HeldShard,
    known: Seen | undefined,
    checker: ShardChecker,
  ): Lead {
    const { epoch, history, isClearing } = held;
    const { parts } = history;
    const extents = [{ parts, end: parts.at(-1)?.offset ?? 0 }];
    if (known?.kept !== undefined && !isClearing) extents.push({ ...known.kept });
    const lead: Lead = { process, epoch, extents, servedAtUs: undefined };
    checker.began(lead);
    return lead;
  }

  /** @throws {OracleViolation} if a replica is staler than it reports */
  #checkFreshness(process: SimProcess, held: HeldShard, { streams }: ShardChecker): void {
    const { id, position, freshAtUs } = held;
    const clockUs = this.#nodes.get(process)?.cluster?.clockUs() ?? 0;
    const staleUs = clockUs - freshAtUs;
    const freshUs = this.nowUs() - staleUs / (1 - DRIFT_PPM_MAX / 1_000_000);
    const lacked = streams.lackedAt(position, freshUs);
    // A clock that stood still, here or on a replaced primary, excuses the wrong report.
    if (lacked === undefined || uncoveredUntilUs(this.#simulation.processes) > freshUs) return;
    const [behind, reported] = [this.nowUs() - lacked.atUs, staleUs].map((us) =>
      Math.round(us / 1000),
    );
    const sentence = `${process.name} says that its copy of shard ${id} is ${reported} ms behind, and it is ${behind} ms`;
    throw new OracleViolation('staleness', sentence);
  }

  #reportCoverage(held: HeldShard, known: Seen): void {
    const { role, epoch, epochMin, isWhole, history, followers, backlog } = held;
    const simulation = this.#simulation;
    if (known.held !== held && !isWhole)
      simulation.reachable('splits: a copy is split in a full sync');
    if (
      held.slotLast < known.held.slotLast &&
      role === 'primary' &&
      held.slowestAck < backlog.end
    ) {
      simulation.reachable('splits: a replica is behind at the split');
    }
    if (role === 'primary') {
      let isCopying = false;
      for (const of of followers.values()) isCopying ||= !of.isCaughtUp && of.copiedBytes > 0;
      const isWritten = known.lead !== undefined && backlog.end > known.end;
      const point = 'cluster: a full copy is made while writes go on';
      simulation.sometimes(isCopying && isWritten, point);
      return;
    }
    simulation.sometimes(
      isWhole && known.isWhole && history !== known.history && backlog.end > 0,
      'cluster: a copy goes on from the backlog',
    );
    simulation.sometimes(
      epochMin > epoch && epochMin !== known.epochMin,
      'cluster: a copy is sealed against its old primary',
    );
  }
}

/** Whether a copy is the same as an earlier one, or a part of it. */
const continues = (held: HeldShard, earlier: HeldShard): boolean =>
  held === earlier || (earlier.parts.length > 0 && containsSlots(earlier, held));

const isChanged = (held: HeldShard, known: Seen): boolean =>
  known.end !== held.backlog.end ||
  known.epoch !== held.epoch ||
  known.isWhole !== held.isWhole ||
  (known.lead !== undefined) !== (held.role === 'primary') ||
  known.epochMin !== held.epochMin ||
  known.history !== held.history ||
  known.freshAtUs !== held.freshAtUs;

function keptOf(held: HeldShard, known: Seen | undefined): Extent | undefined {
  if (held.isWhole) return extentOf(held);
  return held.isBeingRenewed ? known?.kept : undefined;
}
