/** A cluster for `costs.ts`. The node that has the keys is alone on its core. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import {
  encodeRequest,
  ReplyError,
  ReplyParser,
  REPLY,
  type Reply,
} from '../../src/base/resp/index.ts';
import { OutputBuffer } from '../../src/base/runtime/index.ts';
import type { Words } from '../../test/conformance/costs.ts';
import { TAG } from '../../test/conformance/tag.ts';
import { ClusterProcesses, type Part } from '../../test/harness/cluster-processes.ts';
import { CLIENT_CORE, SERVER_CORE, pin } from './redis-servers.ts';

const IN_FLIGHT = 2000;
const IDLE = Object.freeze({ forMs: 500, cpuMsMax: 15, checksMax: 60 });
const ownerSchema = z.tuple([z.unknown(), z.number()], z.unknown());
const rangesSchema = z.array(z.tuple([z.number(), z.number(), ownerSchema], z.unknown()));

/** The CPU time of a process's main thread. */
export const cpuMsOf = (pid: number | undefined): number =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1').split(' ', 1)[0]) / 1e6;

/** Waits for the end of a node's JIT warm-up, whose pauses are no tenant's doing. */
async function untilIdle({ child }: Part): Promise<void> {
  for (let checks = 0; checks < IDLE.checksMax; checks++) {
    const beforeMs = cpuMsOf(child?.pid);
    await sleep(IDLE.forMs);
    if (cpuMsOf(child?.pid) - beforeMs < IDLE.cpuMsMax) return;
  }
  throw new Error('a node without clients does not become idle');
}

/** A pipelining client, for requests of any size. */
export class CostClient implements Disposable {
  readonly #socket;
  readonly #replies: Reply[] = [];
  #wake = (): void => {};

  constructor(port: number) {
    const parser = new ReplyParser();
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.on('data', (bytes: Buffer) => {
      parser.push(bytes, 0, bytes.length);
      while (parser.next() === REPLY) this.#replies.push(parser.reply);
      this.#wake();
    });
    this.#socket.on('error', () => {}).on('close', () => this.#wake());
  }

  async ask(...requests: readonly Words[]): Promise<Reply[]> {
    const out = new OutputBuffer(256);
    for (const request of requests) encodeRequest(out, request);
    this.#socket.write(out.view());
    return this.#receive(requests.length);
  }

  /** For a request with this many replies, such as `SUBSCRIBE`. */
  async skipReplies(request: Words, count: number): Promise<void> {
    const out = new OutputBuffer(256);
    encodeRequest(out, request);
    this.#socket.write(out.view());
    await this.#receive(count);
  }

  /** Discards all further replies and messages without parsing them. */
  ignoreInput(): void {
    this.#socket.removeAllListeners('data').resume();
  }

  async #receive(count: number): Promise<Reply[]> {
    while (this.#replies.length < count) {
      if (this.#socket.closed) throw new Error('the node has closed the connection');
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return this.#replies.splice(0);
  }

  /** Returns the last error, or an empty string. */
  async send(requests: Iterable<Words>): Promise<string> {
    const iterator = requests[Symbol.iterator]();
    let error = '';
    for (;;) {
      const some: Words[] = [];
      for (let words = 0; words < IN_FLIGHT * 10 && some.length < IN_FLIGHT;) {
        const next = iterator.next();
        if (next.done === true) break;
        some.push(next.value);
        words += next.value.length;
      }
      if (some.length === 0) return error;
      for (const reply of await this.ask(...some)) {
        const first: unknown = Array.isArray(reply) ? reply[0] : reply;
        if (first instanceof ReplyError) error = first.text;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

/** Measures the stalls of the tenant `default` on one node. */
class Prober implements Disposable {
  readonly #child = spawn(process.execPath, [join(import.meta.dirname, 'stall-process.ts')], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  readonly #lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();

  async say(line: string): Promise<number> {
    this.#child.stdin.write(`${line}\n`);
    return Number((await this.#lines.next()).value);
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }
}

export class CostCluster implements AsyncDisposable {
  readonly cluster: ClusterProcesses;
  /** The primary of the keys, and then its replica, if there is one. */
  readonly nodes: Part[];
  readonly #probers: Prober[];
  readonly #clients: CostClient[] = [];

  private constructor(cluster: ClusterProcesses, nodes: Part[]) {
    this.cluster = cluster;
    this.nodes = nodes;
    this.#probers = nodes.map(() => new Prober());
  }

  static async start(replicas: 0 | 1): Promise<CostCluster> {
    const shape = { nodes: 1 + replicas, replicas, metaPeers: 1, nodeFlags: ['--memory', '1gb'] };
    const cluster = await ClusterProcesses.start(shape);
    using client = new CostClient(cluster.nodes[0].port);
    const [slot, ranges] = await client.ask(['CLUSTER', 'KEYSLOT', TAG], ['CLUSTER', 'SLOTS']);
    const isFirst = rangesSchema
      .parse(ranges)
      .some(
        ([from, to, [, port]]) =>
          from <= Number(slot) && Number(slot) <= to && port === cluster.nodes[0].port,
      );
    const nodes = isFirst ? cluster.nodes : cluster.nodes.toReversed();
    for (const { child } of [...cluster.metas, ...nodes]) pin(child?.pid, CLIENT_CORE);
    pin(nodes[0].child?.pid, SERVER_CORE);
    await Promise.all(nodes.map(untilIdle));
    return new CostCluster(cluster, nodes);
  }

  /** Creates a tenant, and returns this many clients of it. */
  async tenant(name: string, flags: readonly string[], count = 1): Promise<CostClient[]> {
    const made = await this.cluster.data('tenant', 'create', name, ...flags);
    const { secret } = z.object({ secret: z.string() }).parse(made);
    const clients = Array.from({ length: count }, () => new CostClient(this.nodes[0].port));
    this.#clients.push(...clients);
    for (const client of clients) {
      const error = await client.send([['AUTH', name, secret]]);
      if (error !== '') throw new Error(`${name} cannot log in: ${error}`);
    }
    return clients;
  }

  /** The longest stall of each node, in milliseconds of its CPU time. */
  async stallsDuring(work: () => Promise<unknown>): Promise<number[]> {
    for (const [at, { port, child }] of this.nodes.entries()) {
      await this.#probers[at].say(`${port} ${child?.pid}`);
    }
    await work();
    return Promise.all(this.#probers.map(async (prober) => prober.say('')));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of [...this.#clients, ...this.#probers]) each[Symbol.dispose]();
    await this.cluster[Symbol.asyncDispose]();
  }
}
