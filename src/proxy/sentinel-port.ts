/**
 * The connections to the Sentinel port. They are not sessions and belong to no tenant, so nothing
 * that they send can reach a key or a channel. `sentinel-commands.ts` answers their requests.
 */
import { LoginAttempts } from '../model/index.ts';
import type { NodeParts } from '../node/index.ts';
import { INCOMPLETE, REQUEST, RequestReader, writeError } from '../base/resp/index.ts';
import { OutputBuffer, type Connection, type ConnectionHandler } from '../base/runtime/index.ts';
import { holdMsOf } from './held-shard.ts';
import { logRequestError } from './request-errors.ts';
import { clientOf, type SentinelClient } from './sentinel-choice.ts';
import { execute, SentinelCall, type SentinelServer } from './sentinel-commands.ts';
import { writeEvent } from './sentinel-events.ts';
import { eventsBetween, type Group } from './sentinel-group.ts';

const LIMITS = Object.freeze({
  ...{ argumentCountMax: 128, argumentBytesMax: 16 * 1024 },
  ...{ requestBytesMax: 64 * 1024, lineBytesMax: 16 * 1024 },
});
/** A client with more unread output is disconnected. */
const UNREAD_BYTES_MAX = 1024 * 1024;

export interface SentinelPortHost extends Pick<SentinelServer, 'names' | 'downAfterMs'> {
  readonly node: NodeParts;
  /** Whether the other proxies have been asked. */
  isKnown(): boolean;
  groupFor(client: SentinelClient, connection: Connection): Group;
}

class PortClient implements ConnectionHandler {
  readonly call: SentinelCall;
  readonly #connection: Connection;
  readonly #host: SentinelPortHost;
  readonly #onClose: () => void;
  readonly #reader = new RequestReader(LIMITS, 512);
  /** What it has been told by events so far. */
  #known: Group;
  readonly #met = new Set<string>();

  constructor(
    connection: Connection,
    host: SentinelPortHost,
    server: SentinelServer,
    onClose: () => void,
  ) {
    this.#connection = connection;
    this.#host = host;
    this.#onClose = onClose;
    const group = (): Group => host.groupFor(clientOf(connection), connection);
    this.call = new SentinelCall(server, { connection, group, resume: () => this.#resume() });
    this.#known = group();
  }

  publishChanges(): void {
    const { call } = this;
    const before = this.#known;
    for (const { name } of [...before.replicas, ...before.sentinels]) this.#met.add(name);
    this.#known = call.link.group();
    for (const name of this.#host.names) {
      for (const [channel, message] of eventsBetween(before, this.#known, name, this.#met)) {
        writeEvent(call.out, call.version, call.subscriptions, channel, message);
      }
    }
    this.#flush();
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    this.#reader.push(bytes, start, end);
    this.#run();
  }

  #resume(): void {
    this.#run();
    if (this.call.state === 'ready') this.#connection.resume();
  }

  #run(): void {
    const { call } = this;
    const reader = this.#reader;
    try {
      while (call.state === 'ready' && call.out.length <= UNREAD_BYTES_MAX) {
        const code = reader.next();
        if (code === INCOMPLETE) break;
        if (code === REQUEST) execute(call.load(reader.request));
        else call.end(`ERR ${reader.request.errorText}`);
      }
    } catch (error) {
      call.end(
        `ERR ${logRequestError(this.#host.node.runtime, error, 'a Sentinel request').message}`,
      );
    }
    reader.finish();
    this.#flush();
    if (call.state === 'waiting') this.#connection.pause();
    else if (call.state === 'ended') this.close();
  }

  #flush(): void {
    const { out } = this.call;
    if (out.length + this.#connection.bytesQueued > UNREAD_BYTES_MAX) this.#connection.destroy();
    else if (out.length > 0) this.#connection.send(out);
    out.clear();
  }

  close(): void {
    this.call.state = 'ended';
    this.#connection.close();
  }

  onDrain(): void {}

  onEnd(): void {
    this.close();
  }

  onClose(): void {
    this.call.state = 'ended';
    this.#onClose();
  }
}

export class SentinelPort {
  readonly #host: SentinelPortHost;
  readonly #server: SentinelServer;
  readonly #clients = new Set<PortClient>();
  /** Connections that wait until the other proxies are known, with their deadlines. */
  readonly #early = new Map<Connection, number>();

  constructor(host: SentinelPortHost) {
    const { node, names, downAfterMs } = host;
    const attempts = new LoginAttempts(node.runtime);
    this.#host = host;
    this.#server = {
      ...{ node, names, downAfterMs },
      clientCount: () => this.#clients.size,
      verify: ({ remote }, user, secret, done) =>
        node.cluster?.auth.verify(user, secret, (isRight) =>
          attempts.tried(remote.host, user, isRight, () => done(isRight)),
        ),
    };
  }

  accept(connection: Connection): void {
    const { node } = this.#host;
    const count = this.#clients.size + this.#early.size + node.sessions.size;
    if (count >= node.settings.clientsMax) {
      turnAway(connection, 'ERR max number of clients reached');
    } else if (this.#host.isKnown()) {
      const client: PortClient = new PortClient(connection, this.#host, this.#server, () =>
        this.#clients.delete(client),
      );
      this.#clients.add(client);
      connection.start(client);
    } else {
      this.#early.set(connection, node.runtime.clock.monotonicUs() + holdMsOf(node) * 1000);
    }
  }

  /** Serves the early connections, or closes them so that their clients ask another Sentinel. */
  tick(): void {
    const isKnown = this.#host.isKnown();
    for (const [connection, untilUs] of [...this.#early]) {
      if (!isKnown && this.#host.node.runtime.clock.monotonicUs() < untilUs) continue;
      this.#early.delete(connection);
      if (isKnown) this.accept(connection);
      else connection.destroy();
    }
  }

  /** To be called when the usable proxies have changed. */
  publishChanges(): void {
    for (const client of this.#clients) client.publishChanges();
  }

  close(): void {
    this.publishChanges();
    for (const client of this.#clients) client.close();
    for (const connection of this.#early.keys()) connection.destroy();
    this.#early.clear();
  }
}

function turnAway(connection: Connection, error: string): void {
  const out = new OutputBuffer(64);
  writeError(out, error);
  connection.start({ onData() {}, onDrain() {}, onEnd() {}, onClose() {} });
  connection.send(out);
  connection.close();
}
