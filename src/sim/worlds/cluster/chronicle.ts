/**
 * Follows the meta group's decisions, as applied by whichever peer is first: node liveness, shard
 * primaries and move phases. Forwards them to the ledger, and emits notes, signals and coverage
 * points.
 */
import {
  asEpoch,
  containsSlots,
  METADATA_KEYS,
  quorumReplicasOf,
  receiptSchema,
  holders,
  type Epoch,
  type Move,
  type NodeId,
  type Shard,
} from '../../../model/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Ledger } from './ledger.ts';
import type { Handover, ShardChecker } from './shard-checker.ts';

/** A decision committed by the meta group. */
export interface Decision {
  readonly kind: 'down' | 'up' | Handover['kind'] | 'move';
  /** The node that went down or came back, or that the shard is assigned to. */
  readonly node: string | undefined;
  readonly message: string;
}

export class Chronicle {
  /** The lowest replica count that quorums have gone by. */
  replicasMin = Infinity;
  readonly #simulation: Simulation;
  readonly #ledger: Ledger;
  readonly #processOf: (node: NodeId | null) => SimProcess | undefined;
  readonly #onDecision: (decision: Decision) => void;
  #revision = 0;
  #mapEpoch: Epoch = asEpoch(0);
  #shards: readonly Shard[] = [];
  readonly #nodes = new Map<NodeId, { readonly isDown: boolean; readonly bootId: string }>();
  readonly #phases = new Map<number, Move['phase']>();

  constructor(
    simulation: Simulation,
    ledger: Ledger,
    processOf: (node: NodeId | null) => SimProcess | undefined,
    onDecision: (decision: Decision) => void = () => {},
  ) {
    this.#onDecision = onDecision;
    this.#simulation = simulation;
    this.#ledger = ledger;
    this.#processOf = processOf;
  }

  /** Called after each step of a meta peer. */
  stepped(process: SimProcess, peer: MetaPeer): void {
    const { state } = peer;
    if (state.revision <= this.#revision) return;
    this.#revision = state.revision;
    if (state.settings !== undefined) {
      this.replicasMin = Math.min(this.replicasMin, quorumReplicasOf(state.settings));
    }
    // One step may apply several commits. What matters is who was down when the map changed.
    const mapRevision = state.revisionOf(METADATA_KEYS.epoch);
    this.#observeNodes(process, peer, mapRevision);
    if (state.map.epoch !== this.#mapEpoch) {
      this.#mapEpoch = state.map.epoch;
      this.#observeShards(process, peer);
    }
    this.#observeNodes(process, peer, Infinity);
    for (const move of state.moves.values()) this.#observeMove(process, move);
  }

  /** @param revisionMax nodes changed after this revision are left for a later call */
  #observeNodes(process: SimProcess, { state }: MetaPeer, revisionMax: number): void {
    const simulation = this.#simulation;
    let down = 0;
    for (const { id, name, state: now, bootId } of state.nodes.values()) {
      const isDown = now === 'down';
      if (isDown) down += 1;
      if (state.revisionOf(METADATA_KEYS.node(id)) > revisionMax) continue;
      const before = this.#nodes.get(id);
      if (before?.isDown === isDown && before.bootId === bootId) continue;
      this.#nodes.set(id, { isDown, bootId });
      this.#ledger.nodeDown(id, isDown);
      const message = `${name} is ${now}`;
      simulation.note(process, message);
      this.#onDecision({ kind: isDown ? 'down' : 'up', node: name, message });
      simulation.sometimes(isDown, 'cluster: a node is declared dead');
      simulation.sometimes(
        before?.isDown === true && !isDown && before.bootId === bootId,
        'cluster: a node that was dead comes back with its memory',
      );
      if (isDown) simulation.signal('nodeDown', process);
    }
    simulation.sometimes(down > 1, 'cluster: two nodes are dead at one time');
  }

  #observeShards(process: SimProcess, peer: MetaPeer): void {
    const simulation = this.#simulation;
    const losers = new Set<NodeId | null>();
    const earlier = this.#shards;
    this.#shards = peer.state.map.shards;
    const { cells, checkers } = this.#ledger;
    for (const shard of this.#shards) {
      const before = earlier.at(shard.id) ?? earlier.find((whole) => containsSlots(whole, shard));
      if (shard === before) continue;
      const own = checkers.slice(cells.firstOf(shard), cells.ofSlot(shard.slotLast) + 1);
      for (const checker of own) checker.belongsTo(shard);
      if (before === undefined) {
        for (const checker of own) checker.membersChanged(shard);
        continue;
      }
      if (shard.id !== before.id) this.#observeSplit(process, before, shard);
      const bootId = shard.primary === null ? undefined : this.#nodes.get(shard.primary)?.bootId;
      const handovers =
        shard.epoch === before.epoch ? [] : handoversOf(peer, before, shard, own[0]);
      for (const checker of own) {
        for (const handover of handovers) checker.handedOver({ ...handover, bootId });
        if (holders(before).join() !== holders(shard).join()) checker.membersChanged(shard);
      }
      for (const { kind, epoch } of handovers) {
        if (epoch === shard.split?.at) continue;
        const isOfPart = kind === 'failover' && before.epoch <= (shard.split?.at ?? -1);
        if (isOfPart) simulation.reachable('splits: a part fails over');
        const name = this.#processOf(shard.primary)?.name ?? 'nobody';
        const message = `shard ${shard.id}: ${kind} to ${name}, epoch ${epoch}`;
        simulation.note(process, message);
        this.#onDecision({ kind, node: name, message });
        simulation.sometimes(kind === 'failover', 'cluster: a shard fails over');
        simulation.sometimes(kind === 'switch', 'cluster: a switch is planned and done');
        if (kind === 'failover') losers.add(before.primary);
        if (kind !== 'renewed') simulation.signal(kind, process);
      }
      if (shard.epoch === before.epoch) continue;
      simulation.sometimes(
        shard.primary !== before.primary &&
          !before.replicas.includes(shard.primary ?? before.replicas[0]) &&
          !before.learners.includes(shard.primary ?? before.learners[0]),
        'cluster: a shard begins empty',
      );
    }
    simulation.sometimes(losers.size > 1, 'cluster: shards of two nodes fail over in one commit');
  }

  #observeSplit(process: SimProcess, whole: Shard, part: Shard): void {
    const simulation = this.#simulation;
    const primary = this.#processOf(part.primary);
    const message = `shard ${whole.id} is split: shard ${part.id} has slots ${part.slotFirst}-${part.slotLast}`;
    simulation.note(process, message);
    this.#onDecision({ kind: 'move', node: primary?.name, message });
    simulation.reachable('splits: a shard is split');
    simulation.signal('splitLeader', process);
    if (primary !== undefined) simulation.signal('splitPrimary', primary);
    const replica = this.#processOf(part.replicas.at(0) ?? null);
    if (replica !== undefined) simulation.signal('splitReplica', replica);
  }

  #observeMove(process: SimProcess, move: Move): void {
    const { id, phase, from, to, shard, reason, error = '' } = move;
    if (this.#phases.get(id) === phase) return;
    this.#phases.set(id, phase);
    const simulation = this.#simulation;
    const [source, target] = [from, to].map((node) => this.#processOf(node));
    const route = `${source?.name ?? 'nobody'} to ${target?.name ?? 'nobody'}`;
    const message = `move ${id} (${reason}) of shard ${shard} from ${route}: ${phase} ${error}`;
    simulation.note(process, message.trim());
    this.#onDecision({ kind: 'move', node: target?.name, message: message.trim() });
    simulation.sometimes(phase === 'aborted', 'cluster: a move is aborted');
    simulation.sometimes(phase === 'done', 'cluster: a move is done');
    simulation.sometimes(
      phase === 'done' && reason === 'repair' && to !== null,
      'cluster: a missing copy is made anew',
    );
    if (phase === 'aborted' || phase === 'pending') return;
    const primary = this.#processOf(this.#shards.at(shard)?.primary ?? null);
    simulation.signal(`${phase}Leader`, process);
    if (primary !== undefined) simulation.signal(`${phase}Source`, primary);
    if (target !== undefined) simulation.signal(`${phase}Target`, target);
  }
}

/** The handovers between two epochs. Read from the receipts, since one step may apply several. */
function handoversOf(
  { store }: MetaPeer,
  before: Shard,
  { epoch, primary }: Shard,
  checker: ShardChecker,
): Array<Omit<Handover, 'bootId'>> {
  const view = store.view();
  const handovers: Array<Omit<Handover, 'bootId'>> = [];
  for (let at = before.epoch + 1; at <= epoch; at += 1) {
    const entry = view.get(METADATA_KEYS.receipt(at, checker.shardAt(at)));
    if (entry === undefined) continue;
    const receipt = receiptSchema.parse(JSON.parse(entry.value));
    const { oldPrimary, newPrimary, isEmpty, msAtRisk } = receipt;
    const kind = oldPrimary === newPrimary ? 'renewed' : receipt.kind;
    const bound = isEmpty === true || msAtRisk === null ? {} : { msAtRisk };
    handovers.push({ epoch: asEpoch(at), kind, oldPrimary, newPrimary, ...bound });
  }
  if (handovers.at(-1)?.epoch === epoch) return handovers;
  return [...handovers, { epoch, kind: 'renewed', oldPrimary: primary }];
}
