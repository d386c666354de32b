/**
 * A socket's descriptor with its `SSL` object. This is the only file that touches either, and none of
 * its methods does after `destroy`.
 *
 *     socket ── read ──▶ `wire` ──▶ `incoming` ── SSL_read ──▶ `plaintext`, or the handler's space
 *     caller's bytes ── SSL_write ──▶ `outgoing` ──▶ `wire` ── write ──▶ socket, or `#unsent`
 *
 * OpenSSL never gets the descriptor. It could otherwise stay in one call for as long as a peer sends
 * records without data, and would make a system call for each record.
 *
 * All sockets share the four buffers. Each method leaves both BIOs empty, so no byte of one
 * connection reaches another.
 *
 * The Node.js socket still owns the descriptor, and closes it. It never reads or writes.
 */
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { withView } from '../../../bytes.ts';
import { invariant } from '../../../invariant.ts';
import type { InputSpace } from '../../../ports.ts';
import {
  allocate,
  bioPending,
  bioRead,
  bioWrite,
  c,
  ffi,
  lastErrno,
  NULL,
  read,
  sslRead,
  sslWrite,
  takeSslError,
  write,
} from './library.ts';
import { peerOf } from './peer.ts';
import { failureOf, READABLE, watch, WRITABLE, type Watcher } from './poller.ts';

const READ_BYTES = 64 * 1024;
const RECORD_BYTES_MAX = 16 * 1024;
/** The most that is encrypted at once, and so the most ciphertext that a slow peer holds. */
const WRITTEN_BYTES_MAX = 128 * 1024;
const WIRE_BYTES = WRITTEN_BYTES_MAX + 4096;
/** Only a peer that provokes alerts without reading them gets here. */
const UNSENT_BYTES_MAX = 2 * WIRE_BYTES;
/** One read, the rest of a record that it completes, and room for a whole further one. */
const PLAINTEXT_BYTES = READ_BYTES + 3 * RECORD_BYTES_MAX;

const SSL = { wantsInput: 3, closedCleanly: 6 } as const;
const BIO_RESET = 1;
const SHUT_WR = 1;
const { EAGAIN, EINTR } = constants.errno;
const READ_SIZE = BigInt(READ_BYTES);

const { at: wireAt, buffer: wireBuffer } = allocate(WIRE_BYTES);
const wire = new Uint8Array(wireBuffer);
const { at: plaintextAt, buffer: plaintextBuffer } = allocate(PLAINTEXT_BYTES);
export const plaintext = withView(new Uint8Array(plaintextBuffer));
/** It fits every read. */
export const OWN_SPACE: InputSpace = { bytes: plaintext, start: 0, end: PLAINTEXT_BYTES };
const incoming = c.BIO_new(c.BIO_s_mem());
const outgoing = c.BIO_new(c.BIO_s_mem());

/** Asking costs as much as encrypting a short reply, and most replies come from a few arrays. */
const addresses = new WeakMap<Uint8Array, bigint>();

/** An array does not move once its address was taken. If it is detached, its length is 0. */
function addressOf(bytes: Uint8Array): bigint {
  let at = addresses.get(bytes);
  if (at === undefined) addresses.set(bytes, (at = ffi.getRawPointer(bytes)));
  return at;
}

/** Whether the space holds the plaintext of so many bytes, and of a record that they complete. */
export const fits = (count: number, { start, end }: InputSpace): boolean =>
  count + RECORD_BYTES_MAX <= end - start;

const nobody: Watcher = { onReady() {} };

export class SslSocket implements Watcher {
  readonly tcp: Socket;
  /** Gets `READABLE` while `setReading` is on, and `WRITABLE` once no ciphertext is left unsent. */
  owner = nobody;
  /** Whether the peer has finished sending. */
  hasEnded = false;
  /** Once it is set, the owner must call `destroy`. */
  error: NodeJS.ErrnoException | undefined;
  #fd: number;
  #ssl = NULL;
  /** Whether it has an `SSL` object; comparing a `bigint` is slower. */
  #hasSsl = false;
  #isReading = false;
  #events = 0;
  #unsent: Uint8Array | undefined;

  constructor(tcp: Socket, fd: number) {
    this.tcp = tcp;
    this.#fd = fd;
  }

  get bytesUnsent(): number {
    return this.#unsent?.length ?? 0;
  }

  /** @param prepare sets the role and options of the new `SSL` object */
  begin(context: bigint, prepare: (ssl: bigint) => void): void {
    const ssl = c.SSL_new(context);
    if (ssl === NULL) throw takeSslError();
    this.#ssl = ssl;
    this.#hasSsl = true;
    c.BIO_up_ref(incoming);
    c.BIO_up_ref(outgoing);
    c.SSL_set_bio(ssl, incoming, outgoing);
    prepare(ssl);
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    this.#watch();
  }

  #watch(): void {
    const writable = this.#unsent === undefined ? 0 : WRITABLE;
    const events = this.#fd < 0 ? 0 : writable | (this.#isReading ? READABLE : 0);
    if (events === this.#events) return;
    const error = watch(this.#fd, this.#events, events, this);
    if (error === undefined) this.#events = events;
    else this.error ??= error;
  }

  onReady(events: number): void {
    let ready = events & this.#events;
    if (ready & WRITABLE && !this.#sendUnsent()) ready &= ~WRITABLE;
    this.owner.onReady(ready);
  }

  /** Reads ciphertext for `shakeHands` or `decrypt`, and returns its length, which may be 0. */
  receive(): number {
    if (this.#fd < 0) return 0;
    const count = read(this.#fd, wireAt, READ_SIZE);
    if (count > 0) return count;
    if (count === 0) this.hasEnded = true;
    else this.#failed('read');
    return 0;
  }

  /** Whether more input is likely, and still wanted, after `receive` has returned `count`. */
  mayReceiveAfter(count: number): boolean {
    return count === READ_BYTES && this.#isReading && this.error === undefined;
  }

  /** What `receive` has just read, valid until the next call of any socket. */
  received(count: number): Uint8Array {
    return wire.subarray(0, count);
  }

  /**
   * Continues the handshake with the bytes just received.
   *
   * @returns once it is complete, the length of the `plaintext` that followed it; until then -1
   */
  shakeHands(count: number): number {
    if (!this.#hasSsl) return -1;
    c.ERR_clear_error();
    if (count > 0 && !this.#feed(count)) return -1;
    const result = c.SSL_do_handshake(this.#ssl);
    if (result === 1) return this.#decryptFed(plaintextAt, PLAINTEXT_BYTES);
    this.#stopped(result);
    // A damaged record can leave an error without ending the handshake. `node:tls` would report it as its own.
    c.ERR_clear_error();
    this.#sendOutgoing();
    return -1;
  }

  /** Call it once the handshake is complete. */
  peer(): ReturnType<typeof peerOf> {
    if (!this.#hasSsl) throw new Error('the connection is closed');
    return peerOf(this.#ssl);
  }

  /** Decrypts the bytes just received into a space that `fits` them, and returns their length. */
  decrypt(count: number, { bytes, start, end }: InputSpace): number {
    invariant(start >= 0 && end <= bytes.length, 'a read exceeds its array');
    if (!this.#hasSsl || !this.#feed(count)) return 0;
    return this.#decryptFed(addressOf(bytes) + BigInt(start), end - start);
  }

  #feed(count: number): boolean {
    if (bioWrite(incoming, wireAt, count) === count) return true;
    this.error ??= takeSslError();
    return false;
  }

  #decryptFed(target: bigint, room: number): number {
    let length = 0;
    do {
      const at = length === 0 ? target : target + BigInt(length);
      const result = sslRead(this.#ssl, at, room - length);
      if (result <= 0) {
        this.#stopped(result);
        break;
      }
      length += result;
    } while (bioPending(incoming) > 0);
    // Reading can cause an alert.
    if (bioPending(outgoing) > 0) this.#sendOutgoing();
    return length;
  }

  /** OpenSSL has stopped reading, because it needs more input, or for good. */
  #stopped(result: number): void {
    const isEmpty = bioPending(incoming) === 0;
    if (isEmpty && c.SSL_want(this.#ssl) === SSL.wantsInput) return;
    if (c.SSL_get_error(this.#ssl, result) === SSL.closedCleanly) this.hasEnded = true;
    else this.#failedInSsl();
    if (!isEmpty) c.BIO_ctrl(incoming, BIO_RESET, 0n, NULL);
  }

  #failedInSsl(): void {
    const error = takeSslError();
    this.error ??= error;
  }

  /** Encrypts and sends `bytes[start, end)` until the socket is full. Returns where it has stopped. */
  write(bytes: Uint8Array, start: number, end: number): number {
    invariant(start >= 0 && end <= bytes.length, 'a write exceeds its array');
    let from = start;
    while (from < end && this.#hasSsl && this.#unsent === undefined && this.error === undefined) {
      const count = Math.min(end - from, WRITTEN_BYTES_MAX);
      const at = addressOf(bytes) + BigInt(from);
      if (sslWrite(this.#ssl, at, count) !== count) this.#failedInSsl();
      this.#sendOutgoing();
      from += count;
    }
    return from;
  }

  /** Sends `close_notify`. */
  endTls(): void {
    if (!this.#hasSsl) return;
    if (c.SSL_shutdown(this.#ssl) < 0) c.ERR_clear_error();
    this.#sendOutgoing();
  }

  /** Half-closes. Nothing may be unsent. */
  endTcp(): void {
    if (this.#fd >= 0) c.shutdown(this.#fd, SHUT_WR);
  }

  #sendOutgoing(): void {
    for (let count = WIRE_BYTES; count === WIRE_BYTES;) {
      count = bioRead(outgoing, wireAt, WIRE_BYTES);
      if (count <= 0) return;
      const sent = this.#unsent === undefined ? this.#send(wireAt, count) : 0;
      if (sent < count) this.#keep(wire.subarray(sent, count));
    }
  }

  #keep(bytes: Uint8Array): void {
    if (this.bytesUnsent + bytes.length > UNSENT_BYTES_MAX) {
      this.error ??= failureOf('write', constants.errno.ENOBUFS);
    }
    if (this.error !== undefined) return;
    this.#unsent = Buffer.concat(this.#unsent === undefined ? [bytes] : [this.#unsent, bytes]);
    this.#watch();
  }

  /** Returns whether nothing is left. */
  #sendUnsent(): boolean {
    const unsent = this.#unsent;
    if (unsent === undefined) return true;
    const sent = this.#send(ffi.getRawPointer(unsent), unsent.length);
    this.#unsent = sent < unsent.length ? unsent.subarray(sent) : undefined;
    this.#watch();
    return this.#unsent === undefined;
  }

  #send(at: bigint, count: number): number {
    if (this.#fd < 0) return 0;
    const sent = write(this.#fd, at, BigInt(count));
    if (sent >= 0) return sent;
    this.#failed('write');
    return 0;
  }

  #failed(call: string): void {
    const errno = lastErrno();
    if (errno !== EAGAIN && errno !== EINTR) this.error ??= failureOf(call, errno);
  }

  /** Frees the `SSL` object, and leaves the descriptor to the Node.js socket. */
  release(): void {
    this.#unsent = undefined;
    this.setReading(false);
    this.#fd = -1;
    this.owner = nobody;
    if (this.#hasSsl) c.SSL_free(this.#ssl);
    this.#hasSsl = false;
  }

  destroy(): void {
    this.release();
    this.tcp.destroy();
  }
}
