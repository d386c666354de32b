/**
 * Node membership: registration, death, fencing, and the updates pushed to each node.
 *
 * At most one process per node name is admitted. When its lease expires, its death is committed and
 * the witnesses fence it; only then can its shards fail over. Each heartbeat session has a feed
 * that pushes the map, tenants and configuration, and repeats them until heartbeats confirm them.
 *
 * Start with `admission.ts`, `witnesses.ts` and `node-feed.ts`.
 */
export { CapacityLoop } from './capacities.ts';
export { DeathLoop } from './deaths.ts';
export type { AdmissionView } from './admission.ts';
export { feedAll, firstToHear, EncodedMaps, NodeFeed } from './node-feed.ts';
export { MachineProbes } from './machine-probes.ts';
export { NODE_METHODS, parsed, unknownNode, type Answer } from './node-calls.ts';
export { recordOutcome, StopLoop } from './stops.ts';
export { Registrations } from './registrations.ts';
export { SecurePorts } from './secure-ports.ts';
export { FenceLoop, WitnessLoop } from './witnesses.ts';
export { FunctionChanges } from './function-changes.ts';
