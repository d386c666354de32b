/** A connection to one witness, at its replication port. `replication/frames.ts` has the frames. */
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Runtime,
} from '../../base/runtime/index.ts';
import { FrameReader, writeFrame, type Frame } from '../replication/index.ts';

export interface PromiseRequest {
  readonly node: string;
  readonly bootId: string;
  readonly mapEpoch: number;
  readonly leaseMs: number;
  /** The witness echoes it. */
  readonly sentAtUs: number;
}

export interface WitnessLinkHandler {
  onPromise(sentAtUs: number): void;
  /** Called once. */
  onEnd(): void;
}

const FRAME_BYTES_MAX = 1024;
/**
 * A connection may be lost silently, so it is replaced after this many requests without an answer.
 */
const UNANSWERED_MAX = 12;

export class WitnessLink {
  readonly #witnessBootId: string;
  readonly #handler: WitnessLinkHandler;
  readonly #out = new OutputBuffer(256);
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  /** The newest request, while the connection is being established. */
  #waiting: PromiseRequest | undefined;
  #unanswered = 0;
  #isEnded = false;

  /** @param witnessBootId authenticates this node, and ensures that no other process answers */
  constructor(
    network: Runtime['network'],
    address: Address,
    witnessBootId: string,
    handler: WitnessLinkHandler,
  ) {
    this.#witnessBootId = witnessBootId;
    this.#handler = handler;
    const onConnect = (connection: Connection): void => this.#open(connection);
    this.#attempt = network.connect(address, { onConnect, onError: () => this.end() }, 'members');
  }

  ask(request: PromiseRequest): void {
    if (++this.#unanswered > UNANSWERED_MAX) this.end();
    else if (this.#connection === undefined) this.#waiting = request;
    else this.#send(this.#connection, request);
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#attempt?.cancel();
    this.#connection?.destroy();
    this.#handler.onEnd();
  }

  #open(connection: Connection): void {
    this.#attempt = undefined;
    this.#connection = connection;
    const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => this.#take(frame));
    connection.start({
      onData: (bytes, start, end) => {
        if (reader.push(bytes, start, end) !== undefined) this.end();
      },
      onDrain: () => {},
      onEnd: () => this.end(),
      onClose: () => this.end(),
    });
    if (this.#waiting !== undefined) this.#send(connection, this.#waiting);
  }

  #send(connection: Connection, request: PromiseRequest): void {
    const { node, bootId, mapEpoch, leaseMs, sentAtUs } = request;
    writeFrame(this.#out, [
      'PROMISE',
      this.#witnessBootId,
      bootId,
      mapEpoch,
      leaseMs,
      sentAtUs,
      node,
    ]);
    connection.send(this.#out);
  }

  #take(frame: Frame): string | undefined {
    const sentAtUs = frame.number(1);
    if (frame.name !== 'PROMISED' || Number.isNaN(sentAtUs)) return 'unexpected frame';
    this.#unanswered = 0;
    if (!this.#isEnded) this.#handler.onPromise(sentAtUs);
    return undefined;
  }
}
