/** The table of the standard failures. */
import type { DrillName } from '../service/drill-fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import type { Level } from './layout.ts';
import {
  controlPlaneDown,
  leaderMachineLost,
  machineLost,
  nodeAndMetaDown,
  nodeCutOff,
  nodeDies,
  proxyDies,
  twoNodesDie,
  zoneCutOff,
  zoneLost,
} from './outages.ts';
import { afterLead, always, LEAD_MS, ms, type Series } from './plan.ts';
import { coldStart, hotKeyExpires, tenantFloods } from './surges.ts';

interface Failure {
  /** @returns a string if the failure does not apply: the reason */
  readonly series: (service: ServiceFile, culprit?: string) => Series | string;
  /** Its result hardly depends on the seed, so by default it runs with only one. */
  readonly isStable?: true;
  /** What is lost at once, if processes die. */
  readonly level?: Level;
  /** Two independent faults. */
  readonly isDouble?: true;
  /** The victims keep running, and their clients still reach them. */
  readonly isPartition?: true;
}

export const STEADY_STATE = 'steady-state' satisfies DrillName;

const RESTART_EVERY_MS = 2500;

const steadyState = ({ drill }: ServiceFile): Series =>
  always(afterLead('No fault is injected', drill.downtime + 1000, []));

const rollingRestart = ({ cluster }: ServiceFile): Series =>
  always(
    afterLead(
      'Each node shuts down gracefully and restarts',
      cluster.nodes * RESTART_EVERY_MS + 500,
      [{ do: 'stop', who: 'nodes', every: ms(RESTART_EVERY_MS), restart: '500ms' }],
    ),
  );

const nodeAdded = ({ cluster }: ServiceFile): Series =>
  always(
    afterLead('A node joins, and the shards are rebalanced', 5000, [
      { do: 'add-node', node: `n${cluster.nodes + 1}` },
      { do: 'rebalance', at: ms(LEAD_MS + 1000) },
    ]),
  );

/** A scenario that accepts the death of a node also accepts the failures that include one. */
export function isSkipped(name: DrillName, { skip }: ServiceFile['drill']): boolean {
  const { level, isDouble = false } = FAILURES[name];
  if (name === 'node-cut-off' && skip.includes('node-dies')) return true;
  if (name === 'zone-cut-off' && skip.includes('zone-lost')) return true;
  return skip.includes(name) || (skip.includes('node-dies') && (isDouble || level === 'machine'));
}

export const FAILURES: Readonly<Record<DrillName, Failure>> = {
  'steady-state': { series: steadyState, isStable: true },
  'node-dies': { series: nodeDies, level: 'name' },
  'zone-lost': { series: zoneLost, level: 'zone' },
  'control-plane-down': { series: controlPlaneDown, isStable: true },
  'rolling-restart': { series: rollingRestart, isStable: true, level: 'name' },
  'node-added': { series: nodeAdded, isStable: true },
  'hot-key-expires': { series: hotKeyExpires, isStable: true },
  'tenant-floods': { series: tenantFloods, isStable: true },
  'cold-start': { series: coldStart },
  'proxy-dies': { series: proxyDies },
  'leader-machine-lost': { series: leaderMachineLost, level: 'machine' },
  'machine-lost': { series: machineLost, level: 'machine' },
  'two-nodes-die': { series: twoNodesDie, isStable: true, level: 'name', isDouble: true },
  'node-and-meta-down': { series: nodeAndMetaDown, isStable: true, isDouble: true },
  'node-cut-off': { series: nodeCutOff, isStable: true, level: 'name', isPartition: true },
  'zone-cut-off': { series: zoneCutOff, isStable: true, level: 'zone', isPartition: true },
};
