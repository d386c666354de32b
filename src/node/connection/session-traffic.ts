/** Measures a client's traffic and latency, and charges the traffic to its tenant. */
import type { Origin } from '../access/origin.ts';
import type { NodeStats } from '../stats/stats.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import type { RequestTimes, TimedRead } from './request-times.ts';

export interface TrafficHost {
  readonly stats: Pick<NodeStats, 'outputBytes'>;
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly nowUs: number } | undefined;
}

export abstract class SessionTraffic {
  abstract readonly labels: { readonly libraryName: string };
  abstract readonly namespace: NamespaceState | undefined;
  abstract readonly origin: Origin;
  readonly #node: TrafficHost;
  #bytesSent = 0;
  /** Bytes of requests refused by a quota, still to be deducted from the tenant's traffic. */
  #bytesRefused = 0;
  #timed: TimedRead | undefined;

  constructor(node: TrafficHost) {
    this.#node = node;
  }

  get bytesSent(): number {
    return this.#bytesSent;
  }

  /** Its latest requests, if their latency is being measured. */
  get timed(): TimedRead | undefined {
    return this.#timed;
  }

  /** Input has arrived, whose latency may be measured. */
  protected timeRead(times: Pick<RequestTimes, 'read'>): void {
    this.#timed = times.read(this.#timed);
  }

  protected countSent(bytes: number): void {
    this.#timed?.answered(this.namespace?.tenant, this.origin.isShared);
    this.#bytesSent += bytes;
    this.#node.stats.outputBytes += bytes;
    if (this.namespace !== undefined) this.moved(bytes);
  }

  /** Charges received or sent bytes to the tenant's bandwidth. */
  protected moved(bytes: number): void {
    // They were counted where the client is connected.
    if (this.origin.isShared) return;
    const refused = Math.min(bytes, this.#bytesRefused);
    this.#bytesRefused -= refused;
    const nowUs = this.#node.cluster?.nowUs ?? 0;
    this.namespace?.tenant.moved(bytes - refused, nowUs, this.labels.libraryName);
  }

  /** Exempts the bytes of a request that a quota refused from the bandwidth charge. */
  refused(bytes: number): void {
    this.#bytesRefused += bytes;
  }
}
