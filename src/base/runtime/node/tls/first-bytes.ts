/** Reads a connection's first bytes, to detect TLS. */
import type { Socket } from 'node:net';

/** The TLS handshake record type. No request of our plaintext protocols starts with it. */
const HANDSHAKE = 0x16;
/** A client that sends nothing for this long is disconnected. */
const SILENCE_MS = 10_000;
/** How long a rejected client gets to close the connection. */
const LEAVING_MS = 2000;

export const isHandshake = (bytes: Uint8Array): boolean => bytes[0] === HANDSHAKE;

/** Waits for the first bytes, and disconnects a client that sends none. */
export function firstBytesOf(socket: Socket, use: (bytes: Buffer) => void): void {
  const timer = setTimeout(() => socket.destroy(), SILENCE_MS);
  const onError = (): void => {};
  socket.on('error', onError);
  socket.once('close', () => clearTimeout(timer));
  socket.once('readable', () => {
    clearTimeout(timer);
    const bytes: unknown = socket.read();
    // The client closed without sending anything.
    if (!Buffer.isBuffer(bytes)) {
      socket.destroy();
      return;
    }
    socket.removeListener('error', onError);
    use(bytes);
  });
}

/** Sends a rejection message and closes the connection, by force if necessary. */
export function rejectClient(socket: Socket, message: string): void {
  socket.on('error', () => {});
  // Discard its input, or its close would never be seen.
  socket.on('data', () => {}).resume();
  const timer = setTimeout(() => socket.destroy(), LEAVING_MS);
  socket.once('close', () => clearTimeout(timer));
  socket.end(message);
}
