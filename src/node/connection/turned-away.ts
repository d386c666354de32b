/**
 * Rejected connections, each of which is sent an error and closed. A few may linger to read it;
 * beyond that the oldest is destroyed, so that a flood cannot exhaust file descriptors.
 */
import type { Connection, OutputBuffer } from '../../base/runtime/index.ts';

export const MAX_CLIENTS_REPLY = Buffer.from('-ERR max number of clients reached\r\n');

const LEAVING_MAX = 8;

export class TurnedAway {
  readonly #leaving = new Set<Connection>();

  /** @param reply is sent and emptied */
  add(connection: Connection, reply: OutputBuffer): void {
    if (this.#leaving.size === LEAVING_MAX) {
      const [oldest] = this.#leaving;
      this.#leaving.delete(oldest);
      oldest.destroy();
    }
    this.#leaving.add(connection);
    connection.start({
      onData: () => {},
      onDrain: () => {},
      onEnd: () => {},
      onClose: () => this.#leaving.delete(connection),
    });
    connection.send(reply);
    connection.close();
  }
}
