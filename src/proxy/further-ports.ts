/** A proxy's optional ports: for Sentinel clients and for reads from replicas. */
import type { NodeParts } from '../node/index.ts';
import type { Address, Connection, Listener, SystemError } from '../base/runtime/index.ts';

export type PortPurpose = 'sentinel' | 'reader';

export class FurtherPorts {
  readonly #node: NodeParts;
  readonly #accept: (purpose: PortPurpose, connection: Connection) => void;
  readonly #listeners: Record<PortPurpose, { plain?: Listener; tls?: Listener }> = {
    sentinel: {},
    reader: {},
  };

  constructor(node: NodeParts, accept: (purpose: PortPurpose, connection: Connection) => void) {
    this.#node = node;
    this.#accept = accept;
  }

  /** The bound address. */
  addressOf(purpose: PortPurpose, kind: 'plain' | 'tls'): Address | undefined {
    return this.#listeners[purpose][kind]?.address;
  }

  /** Each listens on the host of the port for data of its kind, or else of the other kind. */
  open(done: (error?: SystemError, address?: Address) => void): void {
    const { runtime, options } = this.#node;
    const hosts = { plain: options.listen.host, tls: (options.tlsListen ?? options.listen).host };
    const wanted = (['sentinel', 'reader'] as const).flatMap((purpose) =>
      (['plain', 'tls'] as const).flatMap((kind) => {
        const port = options.cluster?.proxyPorts?.[purpose][kind];
        return port === undefined ? [] : { purpose, kind, address: { host: hosts[kind], port } };
      }),
    );
    const openNext = (): void => {
      const next = wanted.shift();
      if (next === undefined) {
        done();
        return;
      }
      const { purpose, kind, address } = next;
      const listeners = this.#listeners[purpose];
      const handler = {
        onListening: (listener: Listener): void => {
          listeners[kind] = listener;
          openNext();
        },
        onConnection: (connection: Connection): void => this.#accept(purpose, connection),
        onError: (error: SystemError): void => {
          if (listeners[kind] === undefined) done(error, address);
          else runtime.log.write('error', `cannot accept: ${error.message}`);
        },
      };
      runtime.network.listen(address, handler, kind === 'tls' ? 'clients' : 'plain');
    };
    openNext();
  }

  close(): void {
    for (const { plain, tls } of Object.values(this.#listeners)) {
      for (const listener of [plain, tls]) listener?.close(() => {});
    }
  }
}
