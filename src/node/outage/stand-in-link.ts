/** Calls to one stand-in, at its replication port. It connects again as needed, and has one call in flight. */
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Runtime,
} from '../../base/runtime/index.ts';
import { FrameReader, writeFrame } from '../replication/index.ts';
import {
  parseBody,
  standInAnswerSchema,
  type StandInAnswer,
  type StandInCall,
} from './protocol.ts';

/** As for the messages of the meta leader. */
const FRAME_BYTES_MAX = 128 * 1024 * 1024;
/** A connection may be lost silently, so it is replaced after this many calls without a byte. */
const SILENT_CALLS_MAX = 12;

export class StandInLink {
  readonly #network: Runtime['network'];
  readonly #address: Address;
  readonly #onAnswer: (answer: StandInAnswer) => void;
  readonly #out = new OutputBuffer(1024);
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #isWaiting = false;
  #silentCalls = 0;

  constructor(
    network: Runtime['network'],
    address: Address,
    onAnswer: (answer: StandInAnswer) => void,
  ) {
    this.#network = network;
    this.#address = address;
    this.#onAnswer = onAnswer;
  }

  /** The call is dropped if the previous one is still in flight. */
  call(call: StandInCall): void {
    if (this.#isWaiting && ++this.#silentCalls <= SILENT_CALLS_MAX) return;
    if (this.#isWaiting) this.close();
    this.#isWaiting = true;
    this.#silentCalls = 0;
    if (this.#connection !== undefined) {
      this.#send(this.#connection, call);
      return;
    }
    const onConnect = (connection: Connection): void => {
      this.#open(connection);
      this.#send(connection, call);
    };
    const handler = { onConnect, onError: () => this.close() };
    this.#attempt = this.#network.connect(this.#address, handler, 'members');
  }

  close(): void {
    const connection = this.#connection;
    this.#attempt?.cancel();
    this.#attempt = this.#connection = undefined;
    this.#isWaiting = false;
    connection?.destroy();
  }

  #open(connection: Connection): void {
    this.#connection = connection;
    const close = (): void => {
      if (this.#connection === connection) this.close();
    };
    const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => {
      const answer = parseBody(standInAnswerSchema, frame.text(1));
      if (frame.name !== 'STOODIN' || answer === undefined) return 'unexpected frame';
      this.#isWaiting = false;
      if (this.#connection === connection) this.#onAnswer(answer);
      return undefined;
    });
    connection.start({
      onData: (bytes, start, end) => {
        this.#silentCalls = 0;
        if (reader.push(bytes, start, end) !== undefined) close();
      },
      onDrain: () => {},
      onEnd: close,
      onClose: close,
    });
  }

  #send(connection: Connection, call: StandInCall): void {
    writeFrame(this.#out, ['STANDIN', JSON.stringify(call)]);
    connection.send(this.#out);
  }
}
