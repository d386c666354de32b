/**
 * A minimal gRPC client for etcd's `Put`, with one call in flight per connection. It uses little
 * CPU, so that the benchmark measures etcd.
 *
 * Node's HTTP/2 client takes 118 µs of CPU per write, and the JSON gateway adds as much in etcd.
 * Response headers are not decoded: a failed gRPC call has only headers, and a successful one has a
 * message before its trailers. Flow control windows are opened wide once, and one small request at
 * a time never exceeds them.
 */
import { connect, type Socket } from 'node:net';

const FRAME = { data: 0, headers: 1, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 } as const;
const END_STREAM = 1;
const ACK = 1;
const END_HEADERS = 4;
const FRAME_HEAD_BYTES = 9;
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const PATH = '/etcdserverpb.KV/Put';

export class EtcdClient {
  readonly #socket: Socket;
  readonly #authority: string;
  #received: Buffer = Buffer.alloc(0);
  #lastStream = -1;
  /** Whether the call in flight has received its message. */
  #hasMessage = false;
  #settle: ((error: Error | undefined) => void) | undefined;

  constructor(host: string, port: number) {
    this.#authority = `${host}:${port}`;
    this.#socket = connect({ host, port, noDelay: true });
    this.#socket.on('data', (piece: Buffer) => this.#take(piece));
    this.#socket.on('close', () => this.#settle?.(new Error('etcd has closed the connection')));
    this.#socket.on('error', () => {});
    const windowGrowth = Buffer.alloc(4);
    windowGrowth.writeUInt32BE(2 ** 31 - 1 - 65_535);
    this.#socket.write(
      Buffer.concat([
        Buffer.from(PREFACE),
        frame(FRAME.settings, 0, 0),
        frame(FRAME.windowUpdate, 0, 0, windowGrowth),
      ]),
    );
  }

  async put(key: string, value: string): Promise<void> {
    this.#lastStream += 2;
    const stream = this.#lastStream;
    const block = stream === 1 ? firstHeaders(this.#authority) : LATER_HEADERS;
    this.#hasMessage = false;
    const answered = new Promise<void>((resolve, reject) => {
      this.#settle = (error) => {
        this.#settle = undefined;
        if (error === undefined) resolve();
        else reject(error);
      };
    });
    this.#socket.write(
      Buffer.concat([
        frame(FRAME.headers, END_HEADERS, stream, block),
        frame(FRAME.data, END_STREAM, stream, putRequest(key, value)),
      ]),
    );
    await answered;
  }

  close(): void {
    this.#settle = undefined;
    this.#socket.destroy();
  }

  #take(piece: Buffer): void {
    this.#received = this.#received.length === 0 ? piece : Buffer.concat([this.#received, piece]);
    let at = 0;
    while (this.#received.length - at >= FRAME_HEAD_BYTES) {
      const length = this.#received.readUIntBE(at, 3);
      const end = at + FRAME_HEAD_BYTES + length;
      if (this.#received.length < end) break;
      const kind = this.#received[at + 3];
      const frameFlags = this.#received[at + 4];
      this.#react(kind, frameFlags, this.#received.subarray(at + FRAME_HEAD_BYTES, end));
      at = end;
    }
    this.#received = this.#received.subarray(at);
  }

  #react(kind: number, frameFlags: number, body: Buffer): void {
    if (kind === FRAME.settings && (frameFlags & ACK) === 0) {
      this.#socket.write(frame(FRAME.settings, ACK, 0));
    } else if (kind === FRAME.ping && (frameFlags & ACK) === 0) {
      this.#socket.write(frame(FRAME.ping, ACK, 0, body));
    } else if (kind === FRAME.goAway) {
      this.#settle?.(new Error('etcd has sent the connection away'));
    } else if (kind === FRAME.data) {
      this.#hasMessage = true;
    } else if (kind === FRAME.headers && (frameFlags & END_STREAM) !== 0) {
      this.#settle?.(this.#hasMessage ? undefined : new Error('etcd has refused a write'));
    }
  }
}

function frame(
  kind: number,
  frameFlags: number,
  stream: number,
  body: Buffer = Buffer.alloc(0),
): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  head.writeUIntBE(body.length, 0, 3);
  head[3] = kind;
  head[4] = frameFlags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, body]);
}

/** In HPACK: `POST` and `http` from the static table; the others enter the dynamic table. */
function firstHeaders(authority: string): Buffer {
  const METHOD_POST = 0x83;
  const SCHEME_HTTP = 0x86;
  const remember = (name: number): number => 0x40 | name;
  return Buffer.concat([
    Buffer.from([METHOD_POST, SCHEME_HTTP]),
    Buffer.from([remember(4)]),
    hpackText(PATH),
    Buffer.from([remember(1)]),
    hpackText(authority),
    Buffer.from([remember(31)]),
    hpackText('application/grpc'),
    Buffer.from([remember(0)]),
    hpackText('te'),
    hpackText('trailers'),
  ]);
}

/** The same headers by index: the newest entry of the dynamic table is 62, the oldest 65. */
const LATER_HEADERS = Buffer.from([0x83, 0x86, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62]);

function hpackText(text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([Buffer.from([bytes.length]), bytes]);
}

/** `PutRequest {1: key, 2: value}` in protobuf, in one uncompressed gRPC message. */
function putRequest(key: string, value: string): Buffer {
  const message = Buffer.concat([field(1, key), field(2, value)]);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

function field(number: number, text: string): Buffer {
  const LENGTH_DELIMITED = 2;
  const bytes = Buffer.from(text);
  const head = [(number << 3) | LENGTH_DELIMITED];
  let left = bytes.length;
  for (; left > 127; left >>>= 7) head.push((left & 127) | 128);
  return Buffer.concat([Buffer.from([...head, left]), bytes]);
}
