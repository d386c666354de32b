/**
 * The rules that make promises safe. The simulator replaces them with wrong ones to test its
 * checkers.
 */
import { promisesNeeded, type MapNode } from '../../model/index.ts';

export interface WitnessRules {
  promisesNeeded(witnesses: number): number;
  /** Whether a node may ask for promises, given its own entry in its map. */
  mayAsk(own: MapNode | undefined, bootId: string): boolean;
  /** Whether a witness answers a node that it has fenced below `fenceEpoch`. */
  mayPromise(mapEpoch: number, fenceEpoch: number): boolean;
  /** How long after receiving a request a witness assumes that the node relies on the answer. */
  keptMs(leaseMs: number): number;
}

/** Each of the two clocks may run 10% fast or slow. */
const CLOCK_RATIO_MAX = 1.1 / 0.9;

export const WITNESS_RULES: WitnessRules = Object.freeze({
  promisesNeeded,
  mayAsk: (own: MapNode | undefined, bootId: string) =>
    own?.bootId === bootId && own.state !== 'down',
  mayPromise: (mapEpoch: number, fenceEpoch: number) => mapEpoch >= fenceEpoch,
  keptMs: (leaseMs: number) => Math.ceil(leaseMs * CLOCK_RATIO_MAX),
});
