import { fail } from 'node:assert/strict';
import { expect, it, onTestFinished } from 'vitest';
import { OutputBuffer, type Connection, type Listener } from '../../base/runtime/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { writeFrame } from './frames.ts';
import { PacedFrames } from './paced-frames.ts';

const FRAMES = 500;
const A_TURN_MAX = 64;
const ALL = Array.from({ length: FRAMES }, (_, number) => number);

/** Receives frames of this name. Returns their numbers, grouped by the turn that handled them. */
async function taken(name: string, isCutOff = false, padding = ''): Promise<readonly number[][]> {
  const { network, timers, clock } = createRuntime({ log: { level: 'silent' } });
  const listener = await new Promise<Listener>((resolve, reject) => {
    const onConnection = (connection: Connection): void => {
      const out = new OutputBuffer(1024);
      for (const number of ALL) writeFrame(out, [name, number, padding]);
      connection.start({ onData() {}, onDrain() {}, onEnd() {}, onClose() {} });
      connection.send(out);
      connection.close();
    };
    const handler = { onListening: resolve, onConnection, onError: reject };
    network.listen({ host: '127.0.0.1', port: 0 }, handler);
  });
  onTestFinished(() => listener.close(() => {}));
  const connection = await new Promise<Connection>((onConnect, onError) => {
    network.connect(listener.address, { onConnect, onError });
  });
  onTestFinished(() => connection.destroy());

  let isOver = false;
  /** Each byte of padding takes a microsecond. */
  let nowUs = 0;
  const turns: number[][] = [];
  const count = (): void => {
    turns.push([]);
    if (!isOver) timers.defer(count);
  };
  count();
  await new Promise<void>((resolve, reject) => {
    const timed = { ...clock, monotonicUs: () => nowUs };
    const frames = new PacedFrames({ timers, clock: timed }, connection, {
      isOpen: () => true,
      take: (frame) => {
        nowUs += padding.length;
        turns.at(-1)?.push(frame.number(1));
        return undefined;
      },
      takeLong: () => fail('no frame is long'),
      endWait() {},
      frameContinues() {},
      lose: (message) => reject(new Error(message)),
      fail: reject,
    });
    connection.start({
      onData: (bytes, start, end) => {
        frames.push(bytes, start, end);
        if (!isCutOff) return;
        frames.end();
        resolve();
      },
      onDrain() {},
      onEnd: resolve,
      onClose() {},
    });
  });
  isOver = true;
  return turns;
}

it('a burst of full sync frames is handled in order, a limited number per turn', async () => {
  const turns = await taken('ITEMS');
  expect(turns.flat()).toEqual(ALL);
  expect(Math.max(...turns.map((turn) => turn.length))).toBeLessThanOrEqual(A_TURN_MAX);
});

it('a backlog of stream frames is handled in order, for a limited time in each turn', async () => {
  const turns = await taken('DATA', false, 'x'.repeat(1000));
  expect(turns.flat()).toEqual(ALL);
  expect(Math.max(...turns.map((turn) => turn.length))).toBeLessThan(80);
});

it.each([
  ['what a primary writes', 'DATA', false],
  ['what came before a connection was lost', 'ITEMS', true],
])('%s is handled in one turn', async (_, name, isCutOff) => {
  const turns = await taken(name, isCutOff);
  expect(turns.filter((turn) => turn.length > 0)).toEqual([ALL]);
});
