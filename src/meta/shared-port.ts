/**
 * Multiplexes two protocols on one port: a connection's first request identifies it as a meta peer
 * or a client. Nothing is answered here; the chosen handler gets all bytes from the start.
 */
import type { Connection, Runtime } from '../base/runtime/index.ts';

export interface PortTakers {
  /** A peer of the group. */
  peer(connection: Connection, received: Uint8Array<ArrayBuffer>): void;
  client(connection: Connection, received: Uint8Array<ArrayBuffer>): void;
}

const PEER_HELLO = 'RAFT.';
/** Bytes needed to decide: `*N` and `$N` with up to ten digits each, and the command's prefix. */
const DECIDED_BYTES = 2 * 13 + PEER_HELLO.length;
const FIRST_ARGUMENT = /^\*\d{1,10}\r\n\$\d{1,10}\r\n/;
/** A connection that has not identified itself by then is closed. */
const SILENCE_MS = 10_000;

/** Waits for a connection's first bytes, and passes it to the matching handler. */
export function takeConnection(
  runtime: Pick<Runtime, 'timers'>,
  connection: Connection,
  takers: PortTakers,
): void {
  let received = new Uint8Array(0);
  let isOver = false;
  const timer = runtime.timers.after(SILENCE_MS, () => end());
  const end = (): void => {
    isOver = true;
    timer.cancel();
    connection.destroy();
  };
  connection.start({
    onData: (bytes, start, stop) => {
      if (isOver) return;
      const all = new Uint8Array(received.length + stop - start);
      all.set(received);
      all.set(bytes.subarray(start, stop), received.length);
      received = all;
      const protocol = protocolOf(received);
      if (protocol === undefined) return;
      // With TLS, only a member certificate may speak the peer protocol.
      if (protocol === 'peer' && connection.secured?.isMember === false) {
        end();
        return;
      }
      isOver = true;
      timer.cancel();
      takers[protocol](connection, received);
    },
    onDrain() {},
    onEnd: end,
    onClose: end,
  });
}

/** Undefined until enough bytes have arrived to decide. */
export function protocolOf(received: Uint8Array<ArrayBuffer>): 'peer' | 'client' | undefined {
  const text = Buffer.from(received.subarray(0, DECIDED_BYTES)).toString('latin1');
  const header = FIRST_ARGUMENT.exec(text)?.[0];
  if (header === undefined) {
    const mayBecome = /^(\*(\d{1,10}(\r(\n(\$(\d{1,10}\r?)?)?)?)?)?)?$/.test(text);
    return mayBecome ? undefined : 'client';
  }
  const name = text.slice(header.length, header.length + PEER_HELLO.length);
  if (name === PEER_HELLO) return 'peer';
  return PEER_HELLO.startsWith(name) ? undefined : 'client';
}
