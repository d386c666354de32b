/**
 * A minimal HTTP/1.1 client for JSON stores, with keep-alive and no pipelining. A call that times
 * out closes its connection, because its response may still arrive.
 */
import {
  OutputBuffer,
  SystemError,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Done,
  type ClientRuntime,
  type Timer,
} from '../../base/runtime/index.ts';

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Size limits, because the server may not be a store at all. */
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;
const HEAD_BYTES_MAX = 64 * 1024;
const END_OF_HEAD = '\r\n\r\n';
const END_OF_LINE = '\r\n';

type HttpRuntime = Pick<ClientRuntime, 'network' | 'timers'>;

export class HttpClient {
  readonly #runtime: HttpRuntime;
  readonly #address: Address;
  readonly #idle: Connection[] = [];
  readonly #exchanges = new Set<Exchange>();

  constructor(runtime: HttpRuntime, address: Address) {
    this.#runtime = runtime;
    this.#address = address;
  }

  call(request: HttpRequest, timeoutMs: number, done: Done<HttpResponse>): void {
    const exchange: Exchange = new Exchange(
      this.#runtime,
      this.#address,
      request,
      timeoutMs,
      (error, response, connection) => {
        this.#exchanges.delete(exchange);
        if (connection !== undefined) this.#keep(connection);
        done(error, response);
      },
    );
    this.#exchanges.add(exchange);
    exchange.begin(this.#idle.pop());
  }

  close(): void {
    for (const connection of this.#idle.splice(0)) connection.destroy();
    for (const exchange of [...this.#exchanges])
      exchange.fail('ECANCELED', 'the client was closed');
  }

  #keep(connection: Connection): void {
    const forget = (): void => {
      const at = this.#idle.indexOf(connection);
      if (at < 0) return;
      this.#idle.splice(at, 1);
      connection.destroy();
    };
    this.#idle.push(connection);
    connection.start({ onData: forget, onDrain: () => undefined, onEnd: forget, onClose: forget });
  }
}

type Settle = (
  error: SystemError | undefined,
  response: HttpResponse,
  /** The connection, if it can be reused. */
  connection: Connection | undefined,
) => void;

const NOTHING: HttpResponse = { status: 0, body: '' };

/** One request, and its response. */
class Exchange {
  readonly #runtime: HttpRuntime;
  readonly #address: Address;
  readonly #request: HttpRequest;
  readonly #settle: Settle;
  readonly #timer: Timer;
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #received: Uint8Array[] = [];
  #receivedBytes = 0;
  /** A lower bound on the size of the complete response. */
  #neededBytes = 0;
  #isSettled = false;

  constructor(
    runtime: HttpRuntime,
    address: Address,
    request: HttpRequest,
    timeoutMs: number,
    settle: Settle,
  ) {
    this.#runtime = runtime;
    this.#address = address;
    this.#request = request;
    this.#settle = settle;
    this.#timer = runtime.timers.after(timeoutMs, () =>
      this.fail('ETIMEDOUT', `no answer within ${timeoutMs} ms`),
    );
  }

  begin(connection: Connection | undefined): void {
    if (connection !== undefined) {
      this.#send(connection);
      return;
    }
    this.#attempt = this.#runtime.network.connect(this.#address, {
      onConnect: (made) => this.#send(made),
      onError: ({ code, message }) => this.fail(code, message),
    });
  }

  fail(code: string, message: string): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#timer.cancel();
    this.#attempt?.cancel();
    this.#connection?.destroy();
    this.#settle(new SystemError(code, message), NOTHING, undefined);
  }

  #send(connection: Connection): void {
    this.#connection = connection;
    const isGone = (): void => this.fail('ECONNRESET', 'the connection was closed');
    connection.start({
      onData: (bytes, start, end) => this.#take(bytes.slice(start, end)),
      onDrain: () => undefined,
      onEnd: isGone,
      onClose: isGone,
    });
    const { method, path, headers, body } = this.#request;
    const { host, port } = this.#address;
    const content = Buffer.from(body);
    const all = { host: `${host}:${port}`, 'content-length': content.length, ...headers };
    const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}`);
    const head = [`${method} ${path} HTTP/1.1`, ...lines].join(END_OF_LINE);
    const output = new OutputBuffer(head.length + content.length + 16);
    output.append(Buffer.from(head + END_OF_HEAD));
    output.append(content);
    connection.send(output);
  }

  #take(bytes: Uint8Array): void {
    if (this.#isSettled) return;
    this.#received.push(bytes);
    this.#receivedBytes += bytes.length;
    if (this.#receivedBytes > RESPONSE_BYTES_MAX) {
      this.fail('EMSGSIZE', 'the response is too long');
      return;
    }
    if (this.#receivedBytes < this.#neededBytes) return;
    const all = Buffer.concat(this.#received);
    this.#received = [all];
    const reading = readResponse(all);
    if (reading.kind === 'broken') this.fail('EPROTO', 'the server does not speak HTTP/1.1');
    else if (reading.kind === 'short') this.#neededBytes = reading.neededBytes;
    else {
      this.#isSettled = true;
      this.#timer.cancel();
      if (!reading.isKept) this.#connection?.destroy();
      this.#settle(undefined, reading.response, reading.isKept ? this.#connection : undefined);
    }
  }
}

type Reading =
  | { readonly kind: 'whole'; readonly response: HttpResponse; readonly isKept: boolean }
  | { readonly kind: 'short'; readonly neededBytes: number }
  | { readonly kind: 'broken' };

const BROKEN: Reading = { kind: 'broken' };

function readResponse(bytes: Buffer): Reading {
  const headEnd = bytes.indexOf(END_OF_HEAD);
  if (headEnd < 0) {
    return bytes.length > HEAD_BYTES_MAX ? BROKEN : { kind: 'short', neededBytes: 0 };
  }
  const [first, ...lines] = bytes.toString('latin1', 0, headEnd).split(END_OF_LINE);
  const status = Number(/^HTTP\/1\.1 (\d{3})/.exec(first)?.[1]);
  if (!Number.isInteger(status)) return BROKEN;
  const headers = new Map(
    lines.map((line) => {
      const colon = line.indexOf(':');
      return [
        line.slice(0, colon).toLowerCase(),
        line
          .slice(colon + 1)
          .trim()
          .toLowerCase(),
      ];
    }),
  );
  const isKept = headers.get('connection') !== 'close';
  const start = headEnd + END_OF_HEAD.length;
  if (headers.get('transfer-encoding') === 'chunked')
    return readChunks(bytes, start, status, isKept);
  const length = Number(headers.get('content-length'));
  if (!Number.isSafeInteger(length)) return BROKEN;
  const end = start + length;
  if (bytes.length < end) return { kind: 'short', neededBytes: end };
  return { kind: 'whole', response: { status, body: bytes.toString('utf8', start, end) }, isKept };
}

function readChunks(bytes: Buffer, start: number, status: number, isKept: boolean): Reading {
  const chunks: Buffer[] = [];
  for (let at = start; ;) {
    const lineEnd = bytes.indexOf(END_OF_LINE, at);
    if (lineEnd < 0) return { kind: 'short', neededBytes: 0 };
    const length = Number.parseInt(bytes.toString('latin1', at, lineEnd), 16);
    if (!Number.isSafeInteger(length)) return BROKEN;
    const from = lineEnd + END_OF_LINE.length;
    const next = from + length + END_OF_LINE.length;
    if (bytes.length < next) return { kind: 'short', neededBytes: next };
    if (length === 0) {
      return {
        kind: 'whole',
        response: { status, body: Buffer.concat(chunks).toString() },
        isKept,
      };
    }
    chunks.push(bytes.subarray(from, from + length));
    at = next;
  }
}
