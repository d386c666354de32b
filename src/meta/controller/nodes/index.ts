/**
 * Which nodes there are: they come, die and change, and each is told what is new.
 *
 * Reading order: `admission.ts` (who may join), `registrations.ts`, `machine-probes.ts`, `deaths.ts`, `witnesses.ts`, `capacities.ts`,
 * `stops.ts` (`cluster stop`), `node-calls.ts`,
 * `node-feed.ts`, `whole-maps.ts` and `secure-ports.ts` (what a node is sent).
 * `function-changes.ts` stores the libraries of `FUNCTION LOAD`, and `function-feed.ts` sends them to a node.
 */
export { CapacityLoop } from './capacities.ts';
export { DeathLoop } from './deaths.ts';
export type { AdmissionView } from './admission.ts';
export { firstToHear, EncodedMaps, NodeFeed } from './node-feed.ts';
export { MachineProbes } from './machine-probes.ts';
export { NODE_METHODS, parsed, unknownNode, type Answer } from './node-calls.ts';
export { recordOutcome, StopLoop } from './stops.ts';
export { Registrations } from './registrations.ts';
export { SecurePorts } from './secure-ports.ts';
export { FenceLoop, WitnessLoop } from './witnesses.ts';
export { FunctionChanges } from './function-changes.ts';
