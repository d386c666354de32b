/** What both TLS stacks must do below the level of `secure-network.io.test.ts`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { connect, type ConnectionOptions } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { churn, drawFrom } from '../../../../../test/harness/tls-churn.ts';
import { OutputBuffer, type Connection, type Listener, type Network } from '../../ports.ts';
import { openConnections } from '../connection.ts';
import { makeCa, makeCertificate } from './certificate-maker.ts';
import { secureNetwork, STACKS, testFiles } from './test-support.ts';
import { HANDSHAKE_MS } from './tls-stack.ts';

const host = '127.0.0.1';

function send(connection: Connection, bytes: Uint8Array): void {
  const output = new OutputBuffer(0);
  output.append(bytes);
  connection.send(output);
}

async function serve(network: Network, onConnection: (connection: Connection) => void) {
  const listener = await new Promise<Listener>((resolve, reject) => {
    const handler = { onListening: resolve, onConnection, onError: reject };
    network.listen({ host, port: 0 }, handler, 'clients');
  });
  onTestFinished(() => listener.close(() => {}));
  return listener.address.port;
}

/** The middle part is offered for input. Only short reads fit it. */
const SPACE = { bytes: new Uint8Array(22_000), start: 1000, end: 21_000 };
let readsIntoSpace = 0;

function echo(connection: Connection): void {
  connection.start({
    inputSpace: () => SPACE,
    onData(bytes, start, end) {
      if (bytes === SPACE.bytes) readsIntoSpace++;
      if (connection.sendFrom === undefined) send(connection, bytes.subarray(start, end));
      else connection.sendFrom(bytes, start, end);
      if (connection.bytesQueued > 0) connection.pause();
    },
    onDrain: () => connection.resume(),
    onEnd: () => connection.close(),
    onClose() {},
  });
}

function sockets(): unknown[] {
  const list: unknown = Reflect.get(process, '_getActiveHandles');
  const handles: unknown =
    typeof list === 'function' ? Reflect.apply(list, process, []) : undefined;
  assert(Array.isArray(handles));
  return handles.filter((handle) => handle instanceof Socket);
}

/** Sends `hello`, half-closes, and returns all that arrives. */
async function greet(options: ConnectionOptions) {
  const socket = connect({ host, ...options });
  let session: Buffer | undefined;
  let [text, isResumed] = ['', false];
  socket.on('session', (given: Buffer) => (session = given));
  socket.on('secureConnect', () => (isResumed = socket.isSessionReused()));
  socket.on('data', (bytes) => (text += String(bytes))).end('hello');
  await once(socket, 'close');
  return { text, session, isResumed };
}

describe.each(STACKS)('the %s stack', (stack) => {
  it('serves good clients exactly beside malformed ones, and keeps no socket', async () => {
    const { network, files } = await secureNetwork({}, undefined, stack);
    const port = await serve(network, echo);
    // Sockets of earlier tests may close meanwhile.
    const before = new Set(sockets());
    const connectionsBefore = openConnections.count;
    readsIntoSpace = 0;
    const exchangeOf = (payload: Buffer) => ({ request: payload, reply: payload });
    await churn({ port, tls: { ca: readFileSync(files.ca) }, exchangeOf }, drawFrom(1), 200);
    const left = () => sockets().filter((socket) => !before.has(socket)).length;
    await expect.poll(left, { timeout: 3 * HANDSHAKE_MS }).toBe(0);
    await expect.poll(() => openConnections.count).toBeLessThanOrEqual(connectionsBefore);
    expect(readsIntoSpace > 0).toBe(stack === 'ffi');
    const outside = [...SPACE.bytes.subarray(0, SPACE.start), ...SPACE.bytes.subarray(SPACE.end)];
    expect(new Set(outside)).toEqual(new Set([0]));
  });

  it('reads a busy connection several times in a turn, but not after a pause', async () => {
    const { network, files } = await secureNetwork({}, undefined, stack);
    const sent = 16 * 1024 * 1024;
    let [received, turnBytes, turnBytesMax, bytesWhilePaused] = [0, 0, 0, 0];
    let isPaused = false;
    const port = await serve(network, (connection) => {
      const endTurn = (): void => {
        turnBytes = 0;
        isPaused = false;
        connection.resume();
      };
      connection.start({
        onData(_, start, end) {
          if (turnBytes === 0) setImmediate(endTurn);
          if (isPaused) bytesWhilePaused += end - start;
          received += end - start;
          turnBytes += end - start;
          turnBytesMax = Math.max(turnBytesMax, turnBytes);
          isPaused = received > sent / 2;
          if (isPaused) connection.pause();
        },
        onDrain() {},
        onEnd: () => connection.close(),
        onClose() {},
      });
    });
    // More than one read and the input that came with the handshake.
    const bytesMin = 160 * 1024;
    // That much is waiting only if the kernel enlarges the connection's window, which it may not.
    for (let left = 5; left > 0; left--) {
      [received, turnBytes, isPaused] = [0, 0, false];
      const socket = connect({ host, port, ca: readFileSync(files.ca) });
      await once(socket.resume().end(Buffer.alloc(sent)), 'close');
      expect([received, bytesWhilePaused]).toEqual([sent, 0]);
      if (turnBytesMax > bytesMin) break;
    }
    expect(turnBytesMax).toBeGreaterThan(bytesMin);
  });

  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', (maxVersion) => {
    it('keeps the first request and the end while paused, and replies after a half-close', async () => {
      const { network, files } = await secureNetwork({}, undefined, stack);
      const port = await serve(network, (connection) => {
        const seen: string[] = [];
        connection.pause();
        connection.start({
          onData: (bytes, start, end) => seen.push(Buffer.from(bytes.slice(start, end)).toString()),
          onDrain() {},
          onEnd() {
            send(connection, Buffer.from(seen.join()));
            connection.close();
          },
          onClose() {},
        });
        setTimeout(() => {
          seen.push('resumed');
          connection.resume();
        }, 20);
      });
      const { text } = await greet({ port, ca: readFileSync(files.ca), maxVersion });
      expect(text).toBe('resumed,hello');
    });

    it('gives a resumed session its login, and only while its CA is trusted', async () => {
      const files = await testFiles();
      const other = await makeCa('other');
      const ca = readFileSync(files.ca, 'utf8');
      const { certificate: cert, key } = await makeCertificate(other, {
        name: 'shop',
        hosts: [],
        days: 1,
      });
      const clients = { required: 'yes', logsIn: true } as const;
      const { network, credentials } = await secureNetwork({ clients }, files, stack);
      const port = await serve(network, (connection) => {
        send(connection, Buffer.from(`${connection.secured?.login}:`));
        echo(connection);
      });
      const options = { port, ca, maxVersion };
      const resumed = async ({ session }: Awaited<ReturnType<typeof greet>>) =>
        greet({ ...options, ...(session && { session }) });

      const rejected = await greet({ ...options, cert, key });
      expect(rejected.text).toMatch(/^-ERR .* which is not in/);
      expect((await resumed(rejected)).text).toMatch(/^-(ERR|NOAUTH) /);

      writeFileSync(files.ca, ca + other.certificate);
      credentials.poll();
      const accepted = await greet({ ...options, cert, key });
      expect(await resumed(accepted)).toMatchObject({ text: 'shop:hello', isResumed: true });

      writeFileSync(files.ca, ca);
      credentials.poll();
      expect((await resumed(accepted)).text).toMatch(/^-NOAUTH /);
    });
  });
});
