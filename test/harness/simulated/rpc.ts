/** RPC servers and clients. */
import assert from 'node:assert/strict';
import {
  RpcClient,
  RpcServer,
  type RpcClientOptions,
  type RpcHandler,
  type RpcServerOptions,
} from '../../../src/rpc/index.ts';
import type { Connection } from '../../../src/base/runtime/index.ts';
import type { SimProcess } from '../../../src/sim/kernel/process.ts';
import { SimWorld } from './world.ts';

export const PORT = 7500;

export class RpcWorld extends SimWorld {
  /**
   * Starts a server at `host:7500`.
   *
   * @param handshakeMs the delay before a new connection is read, as for a TLS handshake
   */
  serve(
    host: string,
    handler: RpcHandler,
    options: RpcServerOptions = {},
    handshakeMs = 0,
  ): SimProcess {
    return this.add(host, (runtime) => {
      const server = new RpcServer(runtime, handler, options);
      const onConnection = (connection: Connection): void => {
        if (handshakeMs === 0) server.accept(connection);
        else runtime.timers.after(handshakeMs, () => server.accept(connection));
      };
      const listener = { onListening() {}, onConnection, onError: assert.fail };
      runtime.network.listen({ host, port: PORT }, listener);
    });
  }

  /** Starts a client of these servers. */
  client(servers: readonly string[], options: Partial<RpcClientOptions> = {}): RpcClient {
    const addresses = servers.map((host) => ({ host, port: PORT }));
    const client = this.spawn(
      `client${this.simulation.processes.length}`,
      (runtime) => new RpcClient(runtime, { addresses, connectTimeoutMs: 500, ...options }),
    );
    this.run(1);
    return client;
  }
}
