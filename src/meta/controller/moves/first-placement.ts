/** Creates the first shard map once the initial nodes have registered. */
import { asEpoch, METADATA_KEYS, placeShards } from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** How long to wait for more nodes after the first one, before placing shards on those present. */
const WAIT_MS = 2000;

export class PlacingLoop implements ControllerLoop {
  readonly name = 'placing';
  readonly #rules: ControllerRules;
  readonly #initialNodes: number;
  readonly #waitMs: number;
  #firstSeenUs: number | undefined;

  constructor(rules: ControllerRules, initialNodes: number, waitMs = WAIT_MS) {
    this.#rules = rules;
    this.#waitMs = waitMs;
    this.#initialNodes = initialNodes;
  }

  step({ state, takers }: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { settings, map } = state;
    if (settings === undefined || map.shards.length > 0) return NO_STEP;
    const nodes = takers.map(({ record }) => record);
    if (nodes.length === 0) return NO_STEP;
    this.#firstSeenUs ??= nowUs;
    const wakeAtUs = this.#firstSeenUs + this.#waitMs * 1000;
    if (nodes.length < this.#initialNodes && nowUs < wakeAtUs) return { wakeAtUs };
    const epoch = asEpoch(map.epoch + 1);
    const { shardCount, replicas } = settings;
    const placed = placeShards({ shardCount, replicas, nodes, epoch });
    const change = new Change(state, wallMs);
    change.dependsOn(...nodes.map(({ id }) => METADATA_KEYS.node(id)));
    change.map(this.#rules.firstMap(placed));
    change.event({
      operation: 'cluster.place',
      subject: `${shardCount} shards`,
      message: `over ${nodes.map(({ name }) => name).join(', ')}`,
    });
    return { commit: change };
  }
}
