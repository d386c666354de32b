/** A connection attempt. It is retried until both directions of the link are up. */
import {
  SystemError,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Security,
} from '../../base/runtime/index.ts';
import type { Endpoint } from './connection.ts';
import type { SimEvent } from './event-queue.ts';
import type { Link, SimNetwork } from './network.ts';
import type { SimProcess } from './process.ts';
import { CONNECT_GIVE_UP_US } from './tcp.ts';
import { meet } from './tls.ts';

/** The delay before the first retry; doubles each time. */
const RETRY_US = 1_000_000;
const UNKNOWN_HOST_US = 1000;

export class Dial implements ConnectAttempt {
  readonly #network: SimNetwork;
  readonly #process: SimProcess;
  readonly #life: number;
  readonly #local: Address;
  readonly #remote: Address;
  readonly #handler: ConnectHandler;
  readonly #security: Security;
  #pending: SimEvent | undefined;
  /** Set while the connection is established but the caller has not been notified. */
  #connected: Endpoint | undefined;
  /** The outcome may already be waiting for a process that is paused or busy. */
  #isCancelled = false;

  constructor(
    network: SimNetwork,
    process: SimProcess,
    local: Address,
    remote: Address,
    handler: ConnectHandler,
    security: Security,
  ) {
    this.#security = security;
    this.#network = network;
    this.#process = process;
    this.#life = process.life;
    this.#local = local;
    this.#remote = remote;
    this.#handler = handler;
    if (!process.admitEffect()) return;
    const target = network.simulation.processNamed(remote.host);
    if (target === undefined) {
      this.#fail(UNKNOWN_HOST_US, 'ENOTFOUND');
      return;
    }
    const link = network.link(process, target);
    const connection = (link.connections += 1);
    const delayUs = network.handshakeUs(link, connection, 0);
    this.#later(delayUs, () => this.#attempt(link, connection, RETRY_US));
  }

  cancel(): void {
    this.#isCancelled = true;
    if (this.#pending !== undefined) this.#pending.run = undefined;
    this.#connected?.destroy();
    this.#connected = undefined;
  }

  #attempt(link: Link, connection: number, waitUs: number): void {
    const back = this.#network.link(link.to, link.from);
    if (link.cuts > 0 || back.cuts > 0 || !link.to.hasPower) {
      const spentUs = waitUs - RETRY_US;
      const limitUs = Math.min(this.#network.settings.giveUpUs, CONNECT_GIVE_UP_US);
      if (spentUs >= limitUs) this.#fail(0, 'ETIMEDOUT');
      else this.#later(waitUs, () => this.#attempt(link, connection, waitUs * 2));
      return;
    }
    let answerUs = this.#network.handshakeUs(back, connection, 1);
    const listening = this.#network.listeningAt(link.to, this.#remote.port);
    if (listening === undefined) {
      this.#fail(answerUs, 'ECONNREFUSED');
      return;
    }
    const meeting = meet(
      { tls: this.#process.tlsOf(this.#life), security: this.#security },
      { tls: link.to.tlsOf(listening.life), security: listening.security },
    );
    if (meeting === 'refused') {
      this.#fail(answerUs, 'EPROTO');
      return;
    }
    // The failed TLS handshake and the plain-text retry each cost another round trip.
    if (meeting === 'late') answerUs *= 3;
    const secured = meeting === 'tls' ? { isMember: true } : undefined;
    const connected = this.#network.join(
      listening,
      link,
      connection,
      this.#local,
      this.#remote,
      secured,
    );
    // Members are charged as in production, whether or not the scenario has TLS.
    if (this.#security !== 'plain') for (const side of [link.from, link.to]) side.shakeHands();
    this.#connected = connected;
    this.#pending = this.#process.schedule(answerUs, 'connected', () => {
      this.#connected = undefined;
      if (!this.#isCancelled) this.#handler.onConnect(connected);
    });
  }

  #fail(delayUs: number, code: string): void {
    const { host, port } = this.#remote;
    const error = new SystemError(code, `connect ${code} ${host}:${port}`);
    this.#pending = this.#process.schedule(delayUs, 'refused', () => {
      if (!this.#isCancelled) this.#handler.onError(error);
    });
  }

  /** Schedules on the global queue, so that a paused process does not delay the handshake. */
  #later(delayUs: number, run: () => void): void {
    const { queue } = this.#network.simulation;
    this.#pending = queue.schedule(delayUs, () => {
      if (this.#process.life === this.#life && this.#process.status !== 'down') run();
    });
  }
}
