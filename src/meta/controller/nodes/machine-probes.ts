/**
 * Probes the machines of silent nodes that the leader would wait for beyond their leases, and
 * reports the results to `Leases`.
 *
 * A firewall or the leader's own network can silence a probe too. So each round also probes a node
 * that is on time, and counts only if at least one machine answers.
 */
import type { NodeId, NodeRecord } from '../../../model/index.ts';
import {
  localLagUs,
  probeMachine,
  type ProbeResult,
  type Runtime,
} from '../../../base/runtime/index.ts';
import type { Leases } from '../../fleet/index.ts';

/** The probe timeout, and the interval between rounds. */
const ROUND_MS = 250;
/** The interval grows by this part of the leader's lag, which is about one stall. */
const LAG_SHARE = 8;

type Target = Pick<NodeRecord, 'host' | 'id' | 'port' | 'replicationPort'>;

interface ProbesHost {
  readonly runtime: Pick<Runtime, 'network' | 'timers'>;
  readonly state: { readonly nodes: ReadonlyMap<NodeId, Target> };
}

export class MachineProbes {
  readonly #host: ProbesHost;
  readonly #leases: Leases;
  #nextRoundAtUs = -Infinity;

  constructor(host: ProbesHost, leases: Leases) {
    this.#host = host;
    this.#leases = leases;
  }

  tick(nowUs: number): void {
    if (nowUs < this.#nextRoundAtUs) return;
    const suspects = this.#leases
      .suspects(nowUs)
      .flatMap((id) => this.#host.state.nodes.get(id) ?? []);
    if (suspects.length === 0) return;
    const control = this.#controlFor(suspects, nowUs);
    // Probes cost CPU, which a leader that lags is short of.
    this.#nextRoundAtUs =
      nowUs + ROUND_MS * 1000 + localLagUs(this.#host.runtime.timers) / LAG_SHARE;
    const targets = control === undefined ? suspects : [...suspects, control];
    const results = new Map<NodeId, ProbeResult>();
    for (const { id, host, port, replicationPort } of targets) {
      // The client port is open to meta peers, but clients can fill its backlog during a stall.
      const addresses = [port, replicationPort].map((each) => ({ host, port: each }));
      probeMachine(this.#host.runtime, addresses, ROUND_MS, (result) => {
        results.set(id, result);
        const isAnyAnswered = [...results.values()].some((each) => each !== 'unreachable');
        if (results.size < targets.length || !isAnyAnswered) return;
        for (const node of suspects)
          this.#leases.probed(node.id, results.get(node.id) ?? 'open', nowUs);
      });
    }
  }

  #controlFor(suspects: readonly Target[], nowUs: number): Target | undefined {
    const hosts = new Set(suspects.map(({ host }) => host));
    return [...this.#host.state.nodes.values()].find(
      ({ id, host }) => !hosts.has(host) && this.#leases.isOnTime(id, nowUs),
    );
  }
}
