import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type Listener,
  type Network,
  type Security,
  type SystemError,
  type Timer,
} from '../ports.ts';
import { clientRuntime } from './client.ts';
import { network } from './network.ts';
import { timers } from './clock.ts';
import { secureClientRuntime } from './tls/secure-client.ts';
import { secureNetwork, STACKS, testFiles } from './tls/test-support.ts';

const ANY: Address = { host: '127.0.0.1', port: 0 };

function closed(listener: Listener): Promise<void> {
  return new Promise((resolve) => listener.close(resolve));
}

function output(bytes: Uint8Array): OutputBuffer {
  const buffer = new OutputBuffer();
  buffer.append(bytes);
  return buffer;
}

/** Collects all data until the peer ends or the connection closes. */
function collect(connection: Connection): Promise<Buffer> {
  return new Promise((resolve) => {
    const pieces: Buffer[] = [];
    const done = (): void => resolve(Buffer.concat(pieces));
    connection.start({
      onData: (bytes, start, end) => pieces.push(Buffer.from(bytes.slice(start, end))),
      onDrain() {},
      onEnd: done,
      onClose: done,
    });
  });
}

const files = await testFiles();
const secureClient = secureClientRuntime({ ca: readFileSync(files.ca) });
const stacks = await Promise.all(
  STACKS.map(async (name) => [name, (await secureNetwork({}, files, name)).network] as const),
);

type Pair = readonly [name: string, Pick<Network, 'connect'>, Network, Security];

describe.each<Pair>([
  ['a node', network, network, 'plain'],
  ['a client', clientRuntime.network, network, 'plain'],
  ...stacks.flatMap(([name, server]): Pair[] => [
    ...stacks.map(([own, node]): Pair => [
      `a node by TLS, ${own} to ${name}`,
      node,
      server,
      'members',
    ]),
    [`a client by TLS to ${name}`, secureClient.network, server, 'clients'],
  ]),
])('the real network of %s', (_name, dialer, listening, security) => {
  function connect(address: Address): Promise<Connection> {
    return new Promise((resolve, reject) => {
      dialer.connect(address, { onConnect: resolve, onError: reject }, security);
    });
  }

  function listen(onConnection: (connection: Connection) => void): Promise<Listener> {
    return new Promise((resolve, reject) => {
      listening.listen(ANY, { onListening: resolve, onConnection, onError: reject }, security);
    });
  }

  it('closes a connection whose handler throws on input, and notifies the handler', async () => {
    const events: string[] = [];
    const listener = await listen((connection) => {
      void collect(connection).then(() => connection.destroy());
      connection.send(output(Buffer.from('input')));
    });
    const client = await connect(listener.address);
    await new Promise<void>((resolve) => {
      client.start({
        onData() {
          throw new RangeError('injected');
        },
        onInputError: ({ message }) => events.push(message),
        onDrain() {},
        onEnd() {},
        onClose: () => resolve(),
      });
    });
    expect(events).toEqual(['injected']);
    await closed(listener);
  });

  it('delivers bytes both ways unchanged, and closes gracefully', async () => {
    const listener = await listen((connection) => {
      connection.start({
        onData(bytes, start, end) {
          const echo = new OutputBuffer();
          echo.append(bytes, start, end);
          connection.send(echo);
        },
        onDrain() {},
        onEnd: () => connection.close(),
        onClose() {},
      });
    });
    const client = await connect(listener.address);
    const sent = Buffer.alloc(3_000_000, 'abcdefg');
    const received = collect(client);
    client.send(output(sent));
    client.close();
    // `close` drops what arrives after it: only the peer's orderly end is seen.
    await received;
    const second = await connect(listener.address);
    const echoed = new Promise<Buffer>((resolve) => {
      const pieces: Buffer[] = [];
      let length = 0;
      second.start({
        onData(bytes, start, end) {
          pieces.push(Buffer.from(bytes.slice(start, end)));
          length += end - start;
          if (length === sent.length) resolve(Buffer.concat(pieces));
        },
        onDrain() {},
        onEnd() {},
        onClose() {},
      });
    });
    second.send(output(sent));
    expect((await echoed).equals(sent)).toBe(true);
    second.destroy();
    await closed(listener);
  });

  it('reports a reset to the peer as ECONNRESET, and tolerates a second reset', async () => {
    const accepted = Promise.withResolvers<Connection>();
    const listener = await listen((connection) => accepted.resolve(connection));
    const client = await connect(listener.address);
    const server = await accepted.promise;
    const endOf = (connection: Connection, onData: () => void): Promise<string> =>
      new Promise((resolve) => {
        connection.start({
          onData,
          onDrain() {},
          onEnd: () => resolve('in order'),
          onClose: (error) => resolve(error?.code ?? 'closed'),
        });
      });
    const ends = [endOf(client, () => {}), endOf(server, () => client.reset())];
    client.send(output(Buffer.from('SET k old')));
    expect(await Promise.all(ends)).toEqual(['closed', 'ECONNRESET']);
    client.reset();
    await closed(listener);
  });

  it('delivers a last reply although unread input was left behind', async () => {
    const listener = await listen((connection) => {
      connection.start({
        onData() {
          connection.send(output(Buffer.from('-ERR go away\r\n')));
          connection.close();
        },
        onDrain() {},
        onEnd() {},
        onClose() {},
      });
    });
    const client = await connect(listener.address);
    const received = collect(client);
    for (let i = 0; i < 20; i++) client.send(output(Buffer.alloc(100_000, 'x')));
    expect((await received).toString()).toBe('-ERR go away\r\n');
    client.destroy();
    await closed(listener);
  });

  it('queues unread output, reports its size, and drains when the peer reads', async () => {
    const accepted = Promise.withResolvers<Connection>();
    const listener = await listen((connection) => accepted.resolve(connection));
    const client = await connect(listener.address);
    const server = await accepted.promise;
    const drained = Promise.withResolvers<void>();
    server.start({ onData() {}, onDrain: drained.resolve, onEnd() {}, onClose() {} });
    const sent = Buffer.alloc(16_000_000, 'z');
    server.send(output(sent));
    expect(server.bytesQueued).toBeGreaterThan(0);
    let length = 0;
    client.start({
      onData: (_bytes, start, end) => (length += end - start),
      onDrain() {},
      onEnd() {},
      onClose() {},
    });
    await drained.promise;
    expect(server.bytesQueued).toBe(0);
    server.close();
    await collect(client);
    expect(length).toBeLessThanOrEqual(sent.length);
    await closed(listener);
  });

  it('sends slow peers the correct bytes from one shared buffer, at any size', async () => {
    const servers: Connection[] = [];
    let accepted = Promise.withResolvers<void>();
    const listener = await listen((connection) => {
      connection.start({ onData() {}, onDrain() {}, onEnd() {}, onClose() {} });
      servers.push(connection);
      accepted.resolve();
    });
    const clients: Connection[] = [];
    for (let count = 0; count < 3; count++) {
      clients.push(await connect(listener.address));
      await accepted.promise;
      accepted = Promise.withResolvers<void>();
    }
    const received = clients.slice(0, 2).map(collect);
    const shared = new OutputBuffer(16 * 1024, 4 * 1024 * 1024);
    const sent = servers.map((): Buffer[] => []);
    for (let at = 0; at < 75; at++) {
      const length = Math.floor(1000 * 1.19 ** ((at * 7) % 50));
      const bytes = Buffer.alloc(length, `piece ${at}.`);
      sent[at % 3].push(bytes);
      shared.append(bytes);
      servers[at % 3].send(shared);
      shared.bytes.fill(0);
      if (at % 4 === 0) await new Promise(setImmediate);
    }
    received.push(collect(clients[2]));
    for (const server of servers) server.close();
    const all = await Promise.all(received);
    const areSame = all.map((bytes, at) => bytes.equals(Buffer.concat(sent[at])));
    expect(areSame).toEqual([true, true, true]);
    for (const client of clients) client.close();
    await closed(listener);
  });

  it('delivers nothing while paused, and the rest after resume', async () => {
    const accepted = Promise.withResolvers<Connection>();
    const listener = await listen((connection) => accepted.resolve(connection));
    const client = await connect(listener.address);
    const server = await accepted.promise;
    let length = 0;
    const all = Promise.withResolvers<void>();
    server.start({
      onData(_bytes, start, end) {
        length += end - start;
        if (length === 500_000) all.resolve();
      },
      onDrain() {},
      onEnd() {},
      onClose() {},
    });
    server.pause();
    client.send(output(Buffer.alloc(500_000, 'p')));
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(length).toBe(0);
    server.resume();
    await all.promise;
    client.destroy();
    await closed(listener);
  });

  it('reports the close once if a connection closed before it was started', async () => {
    const listener = await listen(() => {});
    const client = await connect(listener.address);
    client.destroy();
    await closed(listener);
    await new Promise((resolve) => setTimeout(resolve, 20));
    const calls: string[] = [];
    const reported = Promise.withResolvers<void>();
    client.start({
      onData: () => calls.push('data'),
      onDrain: () => calls.push('drain'),
      onEnd: () => calls.push('end'),
      onClose() {
        calls.push('close');
        reported.resolve();
      },
    });
    expect(calls).toEqual([]);
    await reported.promise;
    await new Promise((resolve) => setImmediate(resolve));
    expect(calls).toEqual(['close']);
  });

  it('reports ECONNREFUSED and EADDRINUSE', async () => {
    const listener = await listen(() => {});
    const taken = await new Promise<SystemError>((resolve, reject) => {
      network.listen(listener.address, {
        onListening: () => reject(new Error('listened twice on one port')),
        onConnection() {},
        onError: resolve,
      });
    });
    expect(taken.code).toBe('EADDRINUSE');
    await closed(listener);
    await expect(connect(listener.address)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });

  it('delivers input before overdue timers fire, as on a busy machine', async () => {
    const accepted = Promise.withResolvers<Connection>();
    const listener = await listen((connection) => accepted.resolve(connection));
    const client = await connect(listener.address);
    const server = await accepted.promise;
    const seen: string[] = [];
    const both = Promise.withResolvers<void>();
    const see = (what: string): void => {
      seen.push(what);
      if (seen.length === 2) both.resolve();
    };
    const ignore = { onDrain() {}, onEnd() {}, onClose() {} };
    client.start({ ...ignore, onData: () => see('data') });
    server.start({ ...ignore, onData() {} });
    const cancelled: Timer[] = [];
    timers.after(5, () => {
      for (const timer of cancelled) timer.cancel();
    });
    cancelled.push(timers.after(5, () => see('cancelled')));
    timers.after(5, () => see('timer'));
    server.send(output(Buffer.from('x')));
    // Stall the process while the data is in its socket buffer.
    const untilMs = performance.now() + 100;
    while (performance.now() < untilMs);
    await both.promise;
    expect(seen).toEqual(['data', 'timer']);
    client.destroy();
    await closed(listener);
  });
});
