/** What a simulation has exercised, so that a pass can be told from a run that tested nothing. */
import { plural } from '../../../model/index.ts';
import type { Recorded } from './record.ts';
import type { Recorder } from './recorder.ts';

/** Sums over all seeds that were run. */
export interface Evidence {
  readonly seeds: number;
  /** Without redirections, and commands that only manage a connection. */
  readonly commandsSucceeded: number;
  /** Error replies, timeouts, and commands whose connection was lost. */
  readonly commandsFailed: number;
  /** The steps of the timeline, written or drawn, that took place. */
  readonly faultsFired: number;
  /** Failovers and planned switches of shards with keys that the service used. */
  readonly failovers: number;
  /** Evaluations of `invariant`, `always`, `atEnd` and the scenario's expectations. */
  readonly invariants: number;
}

export const NO_EVIDENCE: Evidence = Object.freeze({
  ...{ seeds: 0, commandsSucceeded: 0, commandsFailed: 0 },
  ...{ faultsFired: 0, failovers: 0, invariants: 0 },
});

export const addEvidence = (one: Evidence, other: Evidence): Evidence => ({
  seeds: one.seeds + other.seeds,
  commandsSucceeded: one.commandsSucceeded + other.commandsSucceeded,
  commandsFailed: one.commandsFailed + other.commandsFailed,
  faultsFired: one.faultsFired + other.faultsFired,
  failovers: one.failovers + other.failovers,
  invariants: one.invariants + other.invariants,
});

/** The shard of each change of a primary. */
export const failedOverShards = ({ happenings }: Recorder): number[] =>
  happenings
    .filter(({ kind }) => kind === 'failover' || kind === 'switch')
    .map(({ words }) => Number(/^shard (\d+)/.exec(words)?.[1]));

/** The evidence of a run with synthetic traffic, which fails only after its whole timeline. */
export function trafficEvidence({ result, recorder }: Recorded, steps: number): Evidence {
  const { commands } = recorder;
  const used = new Set(commands.map(({ shard }) => shard));
  const commandsFailed = commands.filter(({ error }) => error !== undefined).length;
  return {
    ...{ seeds: 1, commandsSucceeded: commands.length - commandsFailed, commandsFailed },
    faultsFired: steps,
    failovers: failedOverShards(recorder).filter((shard) => used.has(shard)).length,
    invariants: result.verdicts.length,
  };
}

export const evidenceText = (of: Evidence): string =>
  [
    plural(of.seeds, 'seed'),
    `${plural(of.commandsSucceeded, 'command')} succeeded and ${of.commandsFailed} failed`,
    `${plural(of.faultsFired, 'fault')} fired`,
    `${plural(of.failovers, 'failover')} of keys in use`,
    `${plural(of.invariants, 'invariant')} evaluated`,
  ].join(', ');
