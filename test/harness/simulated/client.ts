/** The harness's Redis client: one connection, which records all that it receives. */
import assert from 'node:assert/strict';
import {
  encodeRequest,
  PUSH,
  REPLY,
  ReplyError,
  ReplyParser,
  replyText,
  type Reply,
} from '../../../src/base/resp/index.ts';
import { OutputBuffer, type Address, type Connection } from '../../../src/base/runtime/index.ts';
import type { Program, SimProcess } from '../../../src/sim/kernel/process.ts';
import type { Simulation } from '../../../src/sim/kernel/simulation.ts';

/** The last item of `received` and `replies`, once the connection has closed. */
export const CLOSED = 'closed';

export type Request = ReadonlyArray<string | Uint8Array>;

interface ClientWorld {
  readonly simulation: Simulation;
  add(name: string, program: Program): SimProcess;
  run(ms: number): void;
}

function textOf(reply: Reply): string {
  if (reply instanceof ReplyError) return reply.text;
  if (Array.isArray(reply)) return reply.map(textOf).join();
  return replyText(reply) ?? (typeof reply === 'number' ? String(reply) : 'other');
}

export class SimClient {
  /** The raw RESP, one string for each chunk that arrived. */
  readonly received: string[] = [];
  /** The parsed replies and pushes. Arrays are joined with commas, and a null is `other`. */
  readonly replies: string[] = [];
  readonly #world: ClientWorld;
  readonly #process: SimProcess;
  readonly #queued: Array<(connection: Connection) => void> = [];
  #connection: Connection | undefined;
  #hasSentScript = false;

  constructor(world: ClientWorld, name: string, address: Address) {
    this.#world = world;
    this.#process = world.add(name, ({ network }) => {
      network.connect(address, { onConnect: (made) => this.#start(made), onError: assert.fail });
    });
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  /** Acts on the connection: now, or as soon as it is established. */
  use(act: (connection: Connection) => void): void {
    const connection = this.#connection;
    if (connection === undefined) this.#queued.push(act);
    else this.#world.simulation.step(this.#process, 'test', () => act(connection));
  }

  /** Sends the requests in one write, without advancing time. */
  readonly send = (...requests: readonly Request[]): void => {
    const output = new OutputBuffer();
    for (const request of requests) encodeRequest(output, request);
    this.#hasSentScript = requests.some(([name]) => name === 'EVAL');
    if (requests.length > 0) this.use((connection) => connection.send(output));
  };

  sendRaw(text: string): void {
    const output = new OutputBuffer();
    output.append(Buffer.from(text));
    this.use((connection) => connection.send(output));
  }

  /** Waits, then returns and clears the raw replies. A script gets longer, since it takes time. */
  take(waitMs = this.#hasSentScript ? 200 : 20): string {
    this.#world.run(waitMs);
    return this.received.splice(0).join('');
  }

  ask(...requests: readonly Request[]): string {
    this.send(...requests);
    return this.take();
  }

  /** A function like `ask` for single commands, with its own wait. */
  asker(waitMs: number): (...request: Request) => string {
    return (...request) => {
      this.send(request);
      return this.take(waitMs);
    };
  }

  #start(connection: Connection): void {
    this.#connection = connection;
    const parser = new ReplyParser();
    connection.start({
      onData: (bytes, start, end) => {
        this.received.push(Buffer.from(bytes.subarray(start, end)).toString());
        parser.push(bytes, start, end);
        for (let code = parser.next(); code === REPLY || code === PUSH; code = parser.next()) {
          this.replies.push(textOf(parser.reply));
        }
      },
      onDrain() {},
      onEnd: () => connection.close(),
      onClose: () => {
        this.received.push(CLOSED);
        this.replies.push(CLOSED);
      },
    });
    for (const act of this.#queued.splice(0)) act(connection);
  }
}
