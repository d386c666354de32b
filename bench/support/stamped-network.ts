/**
 * A network that notes when a node has read each request off its socket, and when it hands the reply
 * back: what lies between is all that a client waits for but the network. It is for clients that wait
 * for each reply, and for requests that come in one piece.
 */
import type {
  Address,
  ConnectAttempt,
  ConnectHandler,
  Connection,
  ListenHandler,
  Network,
  OutputBuffer,
} from '../../src/base/runtime/index.ts';

/** Gets how long a GET, or a SET, was in the node. */
type Note = (isWrite: boolean, tookUs: number) => void;

/** `*2` begins a GET of the load, and `*3` a SET. */
const READ_ARGUMENTS = '2'.charCodeAt(0);
const WRITE_ARGUMENTS = '3'.charCodeAt(0);

export class StampedNetwork implements Network {
  readonly #network: Network;
  readonly #note: Note;

  constructor(network: Network, note: Note) {
    this.#network = network;
    this.#note = note;
  }

  listen(address: Address, handler: ListenHandler): void {
    this.#network.listen(address, {
      onListening: (listener) => handler.onListening(listener),
      onConnection: (connection) => handler.onConnection(stamped(connection, this.#note)),
      onError: (error) => handler.onError(error),
    });
  }

  connect(address: Address, handler: ConnectHandler): ConnectAttempt {
    return this.#network.connect(address, handler);
  }
}

function stamped(connection: Connection, note: Note): Connection {
  let readAtMs = 0;
  let argumentCount = 0;
  return {
    local: connection.local,
    remote: connection.remote,
    get bytesQueued() {
      return connection.bytesQueued;
    },
    start: (handler) =>
      connection.start({
        onData: (bytes, start, end) => {
          readAtMs = performance.now();
          argumentCount = bytes[start + 1];
          handler.onData(bytes, start, end);
        },
        onDrain: () => handler.onDrain(),
        onEnd: () => handler.onEnd(),
        onClose: (error) => handler.onClose(error),
      }),
    send: (output: OutputBuffer) => {
      if (argumentCount === READ_ARGUMENTS || argumentCount === WRITE_ARGUMENTS) {
        note(argumentCount === WRITE_ARGUMENTS, (performance.now() - readAtMs) * 1000);
      }
      argumentCount = 0;
      connection.send(output);
    },
    pause: () => connection.pause(),
    resume: () => connection.resume(),
    close: () => connection.close(),
    destroy: () => connection.destroy(),
    reset: () => connection.reset(),
  };
}
