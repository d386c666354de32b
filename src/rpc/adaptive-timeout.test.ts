import { describe, expect, test } from 'vitest';
import { Echo, Outcomes } from './test-support.ts';
import { RpcWorld } from '../../test/harness/simulated/rpc.ts';

interface Setup {
  readonly handshakeMs?: number;
  readonly token?: string;
  /** Whether the client knows no other server. */
  readonly isSole?: boolean;
}

/** A client that has completed one call. */
function served({ handshakeMs = 0, token, isSole = false }: Setup = {}) {
  const world = new RpcWorld();
  const server = world.serve('m1', new Echo(), { token }, handshakeMs);
  const client = world.client(isSole ? ['m1'] : ['m1', 'gone'], { token });
  const ask = (): Outcomes => {
    const outcomes = new Outcomes();
    client.call('a', 1, 10_000, outcomes.take);
    return outcomes;
  };
  /** Whether a call succeeds although the server pauses for `silenceMs`. */
  const outlasts = (silenceMs: number): boolean => {
    server.pause();
    const outcomes = ask();
    world.run(silenceMs);
    server.resume();
    world.run(300);
    ask();
    world.run(100);
    return outcomes.last?.ok === true;
  };
  const holdUpClient = (): void => {
    const process = world.simulation.processNamed('client1');
    for (let round = 0; round < 8; round++) {
      process?.starve();
      world.run(600);
      process?.resume();
      world.run(10);
    }
  };
  /** The server answers pings late, but within the timeout. */
  const slowServer = (): void => {
    for (let round = 0; round < 16; round++) {
      server.pause();
      world.run(240);
      server.resume();
      world.run(10 + 20 * (round % 6));
    }
  };
  expect(outlasts(0)).toBe(true);
  return { world, server, ask, outlasts, slowServer, holdUpClient };
}

describe('a client', () => {
  test('keeps the normal timeout for a slow server if it is not lagging itself', () => {
    const { outlasts, slowServer } = served();
    slowServer();
    expect(outlasts(900)).toBe(false);
  });

  test('extends the timeout for a slow server if it knows no other', () => {
    const { outlasts, slowServer } = served({ isSole: true });
    slowServer();
    expect(outlasts(900)).toBe(true);
  });

  test('resumes a late handshake instead of starting another', () => {
    const world = new RpcWorld();
    world.serve('m1', new Echo(), { token: 'secret' }, 1500);
    const outcomes = new Outcomes();
    world.client(['m1'], { token: 'secret' }).call('a', 1, 10_000, outcomes.take);
    world.run(2500);
    expect(outcomes.last?.ok).toBe(true);
  });

  test('keeps the normal timeout for a fast server even if it is lagging itself', () => {
    const { outlasts, holdUpClient } = served();
    holdUpClient();
    expect(outlasts(1200)).toBe(false);
  });

  test('extends the timeout, up to a limit, if both sides are lagging', () => {
    const { outlasts, slowServer, holdUpClient } = served();
    holdUpClient();
    slowServer();
    expect([outlasts(1800), outlasts(3500)]).toEqual([true, false]);
  });

  test('completes a handshake that takes two time slices if both sides are lagging', () => {
    const { world, server, ask, slowServer, holdUpClient } = served({
      handshakeMs: 10,
      token: 'secret',
    });
    holdUpClient();
    slowServer();
    server.kill();
    server.start();
    world.run(1);
    const outcomes = ask();
    for (let turn = 0; turn < 4; turn++) {
      server.pause();
      world.run(700);
      server.resume();
      world.run(5);
    }
    expect(outcomes.last?.ok).toBe(true);
  });

  test('restores the normal timeout after a period without lag', () => {
    const { world, outlasts, slowServer, holdUpClient } = served();
    holdUpClient();
    slowServer();
    world.run(11_000);
    holdUpClient();
    expect(outlasts(1200)).toBe(false);
  });
});
