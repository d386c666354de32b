/** Measures a client's traffic and latency, and charges the traffic to its tenant. */
import type { Origin } from '../access/origin.ts';
import type { NodeStats } from '../stats/stats.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import { QueuedReads, type RequestTimes, type TimedRead } from './request-times.ts';

export interface TrafficHost {
  readonly stats: Pick<NodeStats, 'outputBytes'>;
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly nowUs: number } | undefined;
}

export abstract class SessionTraffic {
  abstract readonly labels: { readonly libraryName: string };
  abstract readonly namespace: NamespaceState | undefined;
  abstract readonly origin: Origin;
  abstract readonly replyMode: string;
  readonly #node: TrafficHost;
  #bytesSent = 0;
  /** Bytes of requests refused by a quota, still to be deducted from the tenant's traffic. */
  #bytesRefused = 0;
  #timed: TimedRead | undefined;
  /** Undefined unless input has arrived behind a blocked request, and is still to be executed. */
  #queued: QueuedReads | undefined;
  /** Timed reads before `#timed` whose replies are not sent yet. */
  #unsent: TimedRead[] | undefined;

  constructor(node: TrafficHost) {
    this.#node = node;
  }

  get bytesSent(): number {
    return this.#bytesSent;
  }

  /** Its latest requests, if their latency is being measured. A muted request has none. */
  get timed(): TimedRead | undefined {
    return this.#timed !== undefined && this.replyMode === 'on' ? this.#timed : undefined;
  }

  /** Input has arrived, whose latency may be measured. */
  protected timeRead(times: Pick<RequestTimes, 'read'>): void {
    this.#timed = times.read(this.#timed);
    this.#queued = undefined;
  }

  /** Like `timeRead` while it waits. Only a block begins a queue: other waits are brief and common. */
  protected timeQueuedRead(
    times: Pick<RequestTimes, 'read'>,
    bytes: number,
    isBlocked: boolean,
  ): void {
    if (isBlocked) this.#queued ??= new QueuedReads();
    this.#queued?.add(times.read(undefined), bytes);
  }

  /** Call when a request has been parsed. */
  protected timeRequest(reader: { readonly bytesLeft: number }): void {
    if (this.#queued !== undefined) this.#takeQueued(this.#queued, reader.bytesLeft);
  }

  #takeQueued(queued: QueuedReads, bytesLeft: number): void {
    const before = this.#timed;
    this.#timed = queued.next(bytesLeft, before);
    if (this.#timed !== before && before?.isUnsent === true) (this.#unsent ??= []).push(before);
    if (bytesLeft === 0) this.#queued = undefined;
  }

  protected countSent(bytes: number): void {
    this.#timed?.answered(this.namespace?.tenant, this.origin.isShared);
    if (this.#unsent !== undefined) {
      for (const read of this.#unsent) read.answered(this.namespace?.tenant, this.origin.isShared);
      this.#unsent = undefined;
    }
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
