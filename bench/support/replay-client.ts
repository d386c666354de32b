/** Sends a given list of requests to a cluster or a proxy, as fast as it answers. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import {
  encodeRequest,
  ReplySkimmer,
  SKIMMED_ERROR,
  SKIMMED_NULL,
} from '../../src/base/resp/index.ts';
import { OutputBuffer } from '../../src/base/runtime/index.ts';
import { slotOfKey } from '../../src/model/index.ts';
import type { Request } from './application-mixes.ts';

const CONNECTIONS = 48;

export interface Endpoint {
  /** The port that serves each slot. */
  readonly portOfSlot: readonly number[];
  readonly ca?: Buffer | undefined;
  /** Sent first on each connection, such as a login. */
  readonly greeting: ReadonlyArray<readonly string[]>;
}

export interface Replayed {
  readonly seconds: number;
  /** NaN without lookups. */
  readonly hitRate: number;
  /** Of a whole pipeline's round trip. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

interface Batch {
  readonly bytes: Buffer;
  readonly requests: readonly Request[];
}

const encoded = new OutputBuffer(4 * 1024 ** 2);

function batchOf(requests: readonly Request[]): Batch {
  encoded.clear();
  for (const { args } of requests) encodeRequest(encoded, args);
  return { bytes: Buffer.from(encoded.view()), requests };
}

interface Counts {
  lookups: number;
  hits: number;
  readonly latenciesMs: number[];
}

/** Sends batches from a queue that other connections share, one at a time. Fails on any error. */
function drain(socket: Socket, batches: Iterator<Batch>, counts: Counts): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const skimmer = new ReplySkimmer();
  let requests: readonly Request[] = [];
  let answered = 0;
  let sentAtMs = 0;
  const send = (): void => {
    const next = batches.next();
    if (next.done === true) return resolve();
    ({ requests } = next.value);
    answered = 0;
    sentAtMs = performance.now();
    socket.write(next.value.bytes);
  };
  const onData = (bytes: Buffer): void => {
    for (skimmer.push(bytes, 0, bytes.length); skimmer.next(); answered++) {
      if (skimmer.kind === SKIMMED_ERROR) return reject(new Error(skimmer.errorText));
      if (requests[answered].isLookup !== true) continue;
      counts.lookups++;
      if (skimmer.kind !== SKIMMED_NULL) counts.hits++;
    }
    if (answered < requests.length) return;
    counts.latenciesMs.push(performance.now() - sentAtMs);
    send();
  };
  const onClose = (): void => reject(new Error('the server closed a connection'));
  socket.on('data', onData).on('close', onClose);
  send();
  return promise.finally(() => socket.off('data', onData).off('close', onClose));
}

const noCounts = (): Counts => ({ lookups: 0, hits: 0, latenciesMs: [] });

export class ReplayClient implements Disposable {
  readonly #endpoint: Endpoint;
  readonly #sockets = new Map<number, Socket[]>();

  private constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  static async open(endpoint: Endpoint, connections = CONNECTIONS): Promise<ReplayClient> {
    const client = new ReplayClient(endpoint);
    const ports = new Set(endpoint.portOfSlot);
    for (const port of ports) {
      const sockets = [];
      while (sockets.length < connections / ports.size) sockets.push(await client.#connect(port));
      client.#sockets.set(port, sockets);
    }
    return client;
  }

  /** Encodes the requests, and returns a function that sends them. */
  prepare(requests: readonly Request[], pipeline: number): () => Promise<Replayed> {
    const byPort = Map.groupBy(
      requests,
      ({ key }) => this.#endpoint.portOfSlot[slotOfKey(Buffer.from(key), 0, key.length)],
    );
    const queues = Array.from(byPort, ([port, own]) => ({
      sockets: this.#sockets.get(port) ?? [],
      batches: Array.from({ length: Math.ceil(own.length / pipeline) }, (_, i) =>
        batchOf(own.slice(i * pipeline, (i + 1) * pipeline)),
      ).values(),
    }));
    return async () => {
      const counts = noCounts();
      const startMs = performance.now();
      await Promise.all(
        queues.flatMap(({ sockets, batches }) => sockets.map((one) => drain(one, batches, counts))),
      );
      const seconds = (performance.now() - startMs) / 1000;
      const sorted = Float64Array.from(counts.latenciesMs).toSorted();
      const [p50Ms, p99Ms] = [0.5, 0.99].map((share) => sorted[Math.floor(sorted.length * share)]);
      return { seconds, hitRate: counts.hits / counts.lookups, p50Ms, p99Ms };
    };
  }

  [Symbol.dispose](): void {
    for (const socket of [...this.#sockets.values()].flat()) socket.destroy();
  }

  async #connect(port: number): Promise<Socket> {
    const { ca, greeting } = this.#endpoint;
    const address = { host: '127.0.0.1', port };
    const socket = ca === undefined ? connect(address) : connectTls({ ...address, ca });
    await once(socket, ca === undefined ? 'connect' : 'secureConnect');
    socket.setNoDelay().on('error', () => {});
    const batches = greeting.map((args) => batchOf([{ key: '', args }]));
    await drain(socket, batches.values(), noCounts());
    return socket;
  }
}
