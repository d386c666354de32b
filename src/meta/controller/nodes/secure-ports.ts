/**
 * Distributes the nodes' TLS ports: each node reports its own and is sent all of them. They are not
 * part of the map, because releases without TLS do not know them.
 */
import type { NodeDetailsCall, NodeId, SecurePort } from '../../../model/index.ts';
import type { Leases } from '../../fleet/index.ts';
import type { NodeFeed } from './node-feed.ts';

/** Time for all nodes to report to a new leader. A partial list would show nodes without a port. */
const SETTLED_US = 2_000_000;
/** A node reports its ports within this time of its first heartbeat. */
const REPORTING_US = 1_000_000;

interface Feed extends Pick<NodeFeed, 'details'> {
  readonly session: Pick<NodeFeed['session'], 'push'>;
}

export class SecurePorts {
  #settledAtUs: number;
  #isSettled = false;
  readonly #ports = new Map<NodeId, SecurePort>();
  /** Incremented on each change. */
  #version = 0;
  readonly #notified = new WeakMap<Feed, number>();

  constructor(electedAtUs: number) {
    this.#settledAtUs = electedAtUs + SETTLED_US;
  }

  /** False while nodes may still be reporting to a new leader. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** A member without a TLS port is listed too, to tell it from one that has not reported yet. */
  take({ id, secure = { id } }: NodeDetailsCall): void {
    const before = this.#ports.get(id);
    if (JSON.stringify(before) === JSON.stringify(secure)) return;
    this.#ports.set(id, secure);
    this.#version++;
  }

  forget(id: NodeId): void {
    if (this.#ports.delete(id)) this.#version++;
  }

  /** Pushes the full list to members that have a certificate, once after each change. */
  notify(feeds: Iterable<Feed>, leases: Pick<Leases, 'isAnyUnheard'>, nowUs: number): void {
    if (!this.#isSettled) {
      if (leases.isAnyUnheard())
        this.#settledAtUs = Math.max(this.#settledAtUs, nowUs + REPORTING_US);
      if (nowUs < this.#settledAtUs) return;
      this.#isSettled = true;
    }
    for (const feed of feeds) {
      const speaksTls = (feed.details?.secure ?? feed.details?.certificateEndsMs) !== undefined;
      if (!speaksTls || this.#notified.get(feed) === this.#version) continue;
      this.#notified.set(feed, this.#version);
      feed.session.push('secure-ports', { nodes: [...this.#ports.values()] });
    }
  }
}
