import { connect } from 'node:net';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { patternBytes, sizeSweep } from '../../test/harness/size-sweep.ts';
import { createRuntime } from '../base/runtime/node/index.ts';
import { type Connection, OutputBuffer, type Runtime } from '../base/runtime/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import {
  RpcClient,
  type RpcHandler,
  type RpcOutcome,
  RpcServer,
  type RpcSession,
} from './index.ts';
import { Echo, follower, Outcomes } from './test-support.ts';
import { PORT, RpcWorld } from '../../test/harness/simulated/rpc.ts';

/** A client that sends raw bytes and records what it receives. */
class RawClient {
  text = '';
  isClosed = false;
  connection: Connection | undefined;
  readonly #world: RpcWorld;

  constructor(world: RpcWorld, server: string, reads = true) {
    this.#world = world;
    world.add(`raw${world.simulation.processes.length}`, (runtime: Runtime) => {
      runtime.network.connect(
        { host: server, port: PORT },
        {
          onConnect: (connection) => {
            this.connection = connection;
            connection.start({
              onData: (bytes, start, end) => {
                this.text += Buffer.from(bytes.subarray(start, end)).toString('latin1');
              },
              onDrain() {},
              onEnd: () => (this.isClosed = true),
              onClose: () => (this.isClosed = true),
            });
            if (!reads) connection.pause();
          },
          onError(error) {
            throw error;
          },
        },
      );
    });
    world.run(5);
  }

  send(bytes: Uint8Array): void {
    const output = new OutputBuffer();
    output.append(bytes);
    this.connection?.send(output);
    this.#world.run(50);
  }

  request(...args: string[]): void {
    const output = new OutputBuffer();
    encodeRequest(output, args);
    this.send(output.view().slice());
  }
}

const bytesOf = (text: string) => new TextEncoder().encode(text);

describe('a server', () => {
  test('survives arbitrary input and keeps serving other clients', () => {
    const word = fc.constantFrom(
      'CALL',
      'AUTH',
      'PING',
      '1',
      'a.b',
      '{}',
      '*4\r\n',
      '$3\r\n',
      '\r\n',
    );
    const noise = fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      fc.array(word, { maxLength: 12 }).map((words) => bytesOf(words.join(''))),
      fc.array(word, { maxLength: 8 }).map((args) => {
        const output = new OutputBuffer();
        encodeRequest(output, args);
        return output.view().slice();
      }),
    );
    fc.assert(
      fc.property(fc.array(noise, { maxLength: 6 }), fc.boolean(), (pieces, hasToken) => {
        const world = new RpcWorld();
        const echo = new Echo();
        world.serve('m1', echo, hasToken ? { token: 'sesame' } : {});
        const raw = new RawClient(world, 'm1');
        for (const piece of pieces) raw.send(piece);
        if (hasToken) expect(echo.calls).toEqual([]);
        const client = world.client(['m1'], { token: hasToken ? 'sesame' : undefined });
        const outcomes = new Outcomes();
        client.call('still.there', 1, 500, outcomes.take);
        world.run(300);
        expect(outcomes.last).toMatchObject({ ok: true });
        client.close();
      }),
      { numRuns: 300 },
    );
  });

  test.each([
    ['GET / HTTP/1.1\r\n\r\n', 'not HTTP'],
    ['*1\r\n$3\r\nGET\r\n', 'this port is for CALL, AUTH and PING'],
    ['*4\r\n$4\r\nCALL\r\n$2\r\n-1\r\n$1\r\na\r\n$2\r\n{}\r\n', 'CALL takes a number'],
    ['*4\r\n$4\r\nCALL\r\n$1\r\n1\r\n$3\r\n../\r\n$2\r\n{}\r\n', 'CALL takes a number'],
  ])('replies to %j with an error and closes', (bytes, words) => {
    const world = new RpcWorld();
    world.serve('m1', new Echo());
    const raw = new RawClient(world, 'm1');
    raw.send(bytesOf(bytes));
    expect(raw.text).toMatch(/^-ERR /);
    expect(raw.text).toContain(words);
    expect(raw.isClosed).toBe(true);
  });

  test('answers an inline PING, and stays open after invalid JSON', () => {
    const world = new RpcWorld();
    world.serve('m1', new Echo());
    const raw = new RawClient(world, 'm1');
    raw.send(bytesOf('ping\r\n'));
    raw.request('CALL', '7', 'a', '{"x":');
    expect(raw.text).toMatch(
      /^\+PONG\r\n>4\r\n\$5\r\nreply\r\n\$1\r\n7\r\n\$18\r\nERR_CACHECTL_VALUE/,
    );
    expect(raw.isClosed).toBe(false);
  });

  test('allows one authentication attempt per connection', () => {
    const world = new RpcWorld();
    const echo = new Echo();
    world.serve('m1', echo, { token: 'sesame' });
    const raw = new RawClient(world, 'm1');
    raw.request('CALL', '1', 'a', '1');
    expect(raw.text).toContain('ERR_CACHECTL_AUTH');
    raw.request('AUTH', 'open');
    raw.request('AUTH', 'sesame');
    raw.request('CALL', '2', 'a', '1');
    expect(raw.text).toContain('-WRONGPASS');
    expect(raw.isClosed).toBe(true);
    expect(echo.calls).toEqual([]);
  });

  test('increasingly delays failed logins without delaying other clients', () => {
    const world = new RpcWorld();
    world.serve('m1', new Echo(), { token: 'sesame' });
    let answered = 0;
    const guesses = 20;
    const guess = (connection: Connection): void => {
      const output = new OutputBuffer();
      encodeRequest(output, ['AUTH', 'open']);
      connection.send(output);
      connection.start({ onData: () => void answered++, onDrain() {}, onEnd() {}, onClose() {} });
    };
    world.add('guesser', ({ network }) => {
      const handler = {
        onConnect: guess,
        onError(error: Error) {
          throw error;
        },
      };
      for (let at = 0; at < guesses; at++) network.connect({ host: 'm1', port: PORT }, handler);
    });
    world.run(100);
    expect(answered).toBe(10);
    const other = new RawClient(world, 'm1');
    other.request('AUTH', 'sesame');
    expect(other.text).toBe('+OK\r\n');
    world.run(1000);
    expect(answered).toBe(guesses);
  });

  test('rejects calls above the in-flight limit, and a duplicate call ID', () => {
    const world = new RpcWorld();
    const answers: Array<() => void> = [];
    const slow: RpcHandler = {
      onCall: (_session, _method, body, answer) => {
        answers.push(() => answer({ ok: true, body }));
      },
    };
    world.serve('m1', slow, { limits: { callsMax: 2 } });
    const raw = new RawClient(world, 'm1');
    for (const id of ['1', '2', '3']) raw.request('CALL', id, 'a', id);
    expect(answers).toHaveLength(2);
    expect(raw.text).toContain('ERR_CACHECTL_OVERLOADED');
    raw.request('CALL', '2', 'a', '2');
    expect(raw.text).toContain('call 2 is already in flight');
    // Replies after the close are ignored.
    for (const answer of answers) answer();
    expect(raw.isClosed).toBe(true);
  });

  test('disconnects a client that reads nothing', () => {
    const world = new RpcWorld();
    const sessions: RpcSession[] = [];
    const closed: RpcSession[] = [];
    const handler: RpcHandler = {
      onCall: (session, _method, _body, answer) => {
        sessions.push(session);
        answer({ ok: true, body: null });
      },
      onClose: (session) => closed.push(session),
    };
    world.serve('m1', handler, { limits: { outputBytesMax: 1024 * 1024 } });
    const raw = new RawClient(world, 'm1', false);
    raw.request('CALL', '1', 'a', '1');
    const text = 'x'.repeat(64 * 1024);
    let pushes = 0;
    while (closed.length === 0 && pushes < 1000) {
      sessions[0].push('flood', text);
      pushes++;
      world.run(1);
    }
    expect(pushes).toBeLessThan(100);
    sessions[0].push('flood', 1);
  });

  test('closes an idle session and keeps one that sends pings', () => {
    const world = new RpcWorld();
    const closed: number[] = [];
    const onClose = ({ id }: RpcSession) => closed.push(id);
    const echo = new Echo();
    const handler: RpcHandler = { onCall: echo.onCall.bind(echo), onClose };
    world.serve('m1', handler, { limits: { idleTimeoutMs: 2000 } });
    const raw = new RawClient(world, 'm1');
    const client = world.client(['m1']);
    world.run(10_000);
    expect(closed).toEqual([1]);
    expect(raw.isClosed).toBe(true);
    client.close();
  });

  test('replaces an oversized reply with an error', () => {
    const world = new RpcWorld();
    const body = 'x'.repeat(5000);
    world.serve(
      'm1',
      { onCall: (_session, _method, _body, answer) => answer({ ok: true, body }) },
      { limits: { messageBytesMax: 4096 } },
    );
    const client = world.client(['m1']);
    const outcomes = new Outcomes();
    client.call('a', 1, 500, outcomes.take);
    world.run(100);
    expect(outcomes.error?.code).toBe('ERR_CACHECTL_FAILED');
    client.close();
  });

  test('rejects a client above the session limit, and accepts one once there is space', () => {
    const world = new RpcWorld();
    world.serve('m1', new Echo(), { limits: { sessionsMax: 1 } });
    const first = new RawClient(world, 'm1');
    const second = new RawClient(world, 'm1');
    expect(second.text).toContain('the most allowed');
    first.connection?.destroy();
    world.run(20);
    const third = new RawClient(world, 'm1');
    third.request('PING');
    expect(third.text).toBe('+PONG\r\n');
  });
});

const runtime = createRuntime({ log: { level: 'silent' } });

async function serve(handler: RpcHandler): Promise<{ port: number; server: RpcServer }> {
  const server = new RpcServer(runtime, handler);
  const port = await new Promise<number>((resolve, reject) => {
    runtime.network.listen(
      { host: '127.0.0.1', port: 0 },
      {
        onListening: ({ address }) => resolve(address.port),
        onConnection: (connection) => server.accept(connection),
        onError: reject,
      },
    );
  });
  return { port, server };
}

describe('over the real network', () => {
  const callerOf = (port: number) => {
    const addresses = [{ host: '127.0.0.1', port }];
    const client = new RpcClient(runtime, { addresses, connectTimeoutMs: 5000 });
    onTestFinished(() => client.close());
    return (method: string, body: unknown) =>
      new Promise<RpcOutcome>((resolve) => client.call(method, body, 20_000, resolve));
  };

  test('bodies of any size arrive intact, in both directions', async () => {
    const { port, server } = await serve({
      onCall: (_session, _method, body, answer) => answer({ ok: true, body }),
    });
    const call = callerOf(port);
    for (const size of sizeSweep(1, 8 * 1024 ** 2)) {
      const body = patternBytes(size).toString('base64').slice(0, size);
      const outcome = await call('echo', body);
      expect(outcome.ok && outcome.body === body, `${size} bytes`).toBe(true);
    }
    server.close();
  });

  test('an exception in a handler closes only its connection', async () => {
    const { port, server } = await serve({
      onCall: (_session, method, body, answer) => {
        if (method === 'fail') throw new RangeError('injected');
        answer({ ok: true, body });
      },
    });
    const [failing, other] = [callerOf(port), callerOf(port)];
    expect(await other('echo', 1)).toEqual({ ok: true, body: 1 });
    expect((await failing('fail', 2)).ok).toBe(false);
    expect(await other('echo', 3)).toEqual({ ok: true, body: 3 });
    expect(await failing('echo', 4)).toEqual({ ok: true, body: 4 });
    server.close();
  });

  test('many calls, large bodies, a redirect', async () => {
    const leader = await serve(new Echo());
    const other = await serve(follower(() => `127.0.0.1:${leader.port}`));
    const client = new RpcClient(runtime, {
      addresses: [{ host: '127.0.0.1', port: other.port }],
      connectTimeoutMs: 5000,
    });
    const large = 'x'.repeat(8 * 1024 * 1024);
    const bodies = [large, ...Array.from({ length: 500 }, (_, index) => index)];
    const call = (body: unknown) =>
      new Promise<unknown>((resolve) => {
        client.call('echo', body, 20_000, (outcome) => {
          resolve(outcome.ok ? outcome.body : outcome.error);
        });
      });
    const answers = await Promise.all(bodies.map(call));
    expect(answers).toEqual(bodies.map((body) => ({ method: 'echo', body })));
    client.close();
    leader.server.close();
    other.server.close();
  });

  test('a client that half-closes still gets replies to in-flight calls', async () => {
    let answerNow = (): void => {};
    const asked = Promise.withResolvers<void>();
    const { port, server } = await serve({
      onCall: (_session, _method, body, answer) => {
        answerNow = () => answer({ ok: true, body });
        asked.resolve();
      },
    });
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    const output = new OutputBuffer();
    encodeRequest(output, ['CALL', '1', 'a', '"late"']);
    socket.end(output.view());
    await asked.promise;
    answerNow();
    const text = await new Promise<string>((resolve) => {
      let received = '';
      socket.on('data', (data) => (received += data.toString()));
      socket.on('end', () => resolve(received));
    });
    expect(text).toContain('"late"');
    server.close();
  });
});
