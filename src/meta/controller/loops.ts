/** The loops of a controller, in the order in which they are stepped. */
import type { LeaseTimes, NodeDetailsCall, NodeId } from '../../model/index.ts';
import type { ControllerLoop } from '../change/index.ts';
import { holderName } from '../roles.ts';
import type { ControllerRules } from '../rules.ts';
import {
  AbsenceLoop,
  CutReplicaLoop,
  FailbackLoop,
  MoveLoop,
  PlacingLoop,
  RepairLoop,
  ShutdownLoop,
} from './moves/index.ts';
import {
  BootstrapLoop,
  LeaseLengthLoop,
  type NewCluster,
  QuotaLoop,
  ReplicaCountLoop,
  RolloutLoop,
} from './settings/index.ts';
import {
  CapacityLoop,
  DeathLoop,
  FenceLoop,
  type NodeFeed,
  StopLoop,
  WitnessLoop,
} from './nodes/index.ts';
import { PromotionLoop, ReceiptBoundLoop } from './failover/index.ts';
import { TrimLoop } from './trim.ts';

export interface LoopOptions {
  /** Of the longest lease that a node may hold: see `longestLease`. */
  readonly times: LeaseTimes;
  readonly rules: ControllerRules;
  /** Settings for the cluster, if it has not been created yet. */
  readonly newCluster: NewCluster;
  /** How many nodes the first map waits for, and for how long. */
  readonly initialNodes: number;
  readonly initialNodesMs?: number | undefined;
}

/** Creates fresh loops for each leadership term. */
export function makeLoops(
  options: LoopOptions,
  feeds: ReadonlyMap<NodeId, NodeFeed>,
): readonly ControllerLoop[] {
  const detailsOf = (node: NodeId): NodeDetailsCall | undefined => feeds.get(node)?.details;
  const actorOf = (node: NodeId): string | undefined => {
    const session = feeds.get(node)?.session;
    if (session === undefined) return undefined;
    return session.holder === undefined ? `rpc ${session.remote.host}` : holderName(session.holder);
  };
  const { times, rules, newCluster, initialNodes, initialNodesMs } = options;
  return [
    new BootstrapLoop(newCluster),
    new DeathLoop(),
    new FenceLoop(),
    new StopLoop(detailsOf),
    new PromotionLoop(times, rules),
    new ReceiptBoundLoop(rules),
    new AbsenceLoop(),
    new CapacityLoop(),
    new TrimLoop(),
    new PlacingLoop(rules, initialNodes, initialNodesMs),
    new MoveLoop(rules),
    new ShutdownLoop(actorOf),
    new RepairLoop(),
    new CutReplicaLoop(),
    new FailbackLoop(),
    new LeaseLengthLoop(times, rules),
    new ReplicaCountLoop(rules),
    new QuotaLoop(times, rules),
    new RolloutLoop(),
    new WitnessLoop(detailsOf),
  ];
}
