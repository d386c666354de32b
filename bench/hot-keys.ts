/**
 * Cost of hot-key detection, with GETs of random keys at pipeline 16.
 *
 *     npm run bench -- hot-keys [--rounds 3000] [--requests 4096]
 *
 * The two take turns of a few milliseconds, and change places after half of the rounds, so that neither
 * has the better memory. They run in this process, without a network, whose cost would hide the
 * difference; and each one's clock is the time that the processor has given it, so that what else runs
 * on the machine does not count. Printed are the medians of the turns, and of the rounds' ratios.
 */
import { parseArgs } from 'node:util';
import { median } from '../src/tools/load/index.ts';
import { CacheNode, NODE_SETTINGS } from '../src/node/index.ts';
import { MemoryNetwork } from '../src/node/warm-up/memory-network.ts';
import { encodeRequest } from '../src/base/resp/index.ts';
import {
  OutputBuffer,
  type Connection,
  type Timer,
  type Timers,
} from '../src/base/runtime/index.ts';
import { createRuntime } from '../src/base/runtime/node/index.ts';
import { describeMachine } from './support/redis-servers.ts';

const { values: flags } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3000' },
    requests: { type: 'string', default: '4096' },
  },
});
const [rounds, requests] = [flags.rounds, flags.requests].map(Number);
const KEYS = 100_000;
const VALUE = 'v'.repeat(100);
const PIPELINE = 16;
/** Different ones, sent over and over. */
const BATCHES = 8192;

/** Runs what is due when it is told to, by the time that the processor has spent on it. */
class ProcessorTime implements Timers {
  nowUs = 0;
  #deferred: Array<() => void> = [];
  readonly #due = new Map<() => void, number>();

  after(delayMs: number, callback: () => void): Timer {
    const run = (): void => callback();
    this.#due.set(run, this.nowUs + delayMs * 1000);
    return { cancel: () => this.#due.delete(run) };
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  turn(): void {
    for (const run of this.#deferred.splice(0)) run();
    for (const [run, atUs] of this.#due) {
      if (atUs > this.nowUs) continue;
      this.#due.delete(run);
      run();
    }
  }
}

function processUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

class Contender {
  readonly node: CacheNode;
  readonly #time = new ProcessorTime();
  readonly #output = new OutputBuffer();
  #connection: Connection | undefined;
  #replies = 0;

  constructor() {
    const time = this.#time;
    const startedAtUs = Date.now() * 1000;
    const clock = { monotonicUs: () => time.nowUs, wallUs: () => startedAtUs + time.nowUs };
    const network = new MemoryNetwork(time);
    const log = { write() {} };
    const listen = { host: '127.0.0.1', port: 7400 };
    const runtime = { ...createRuntime(), clock, timers: time, network, log };
    this.node = new CacheNode(runtime, { listen }, () => ({
      pid: 0,
      residentBytes: 0,
      userCpuUs: 0,
      systemCpuUs: 0,
      version: '',
    }));
    this.node.start(() => {});
    time.turn();
    network.connect(listen, {
      onConnect: (connection) => {
        this.#connection = connection;
        const onData = (bytes: Uint8Array, start: number, end: number): void => {
          // Only the beginning of a reply has one of these, in all that is answered here.
          for (let at = start; at < end; at++) {
            if (bytes[at] === 0x24 || bytes[at] === 0x2b) this.#replies++;
          }
        };
        connection.start({ onData, onDrain() {}, onEnd() {}, onClose() {} });
      },
      onError: (error) => {
        throw error;
      },
    });
    time.turn();
  }

  send(batch: Uint8Array): void {
    const wanted = this.#replies + PIPELINE;
    this.#output.append(batch);
    this.#connection?.send(this.#output);
    while (this.#replies < wanted) this.#time.turn();
  }

  /** Gives microseconds an operation. */
  serve(batches: readonly Uint8Array[]): number {
    const startedUs = processUs();
    for (const batch of batches) this.send(batch);
    const tookUs = processUs() - startedUs;
    this.#time.nowUs += tookUs;
    return tookUs / (batches.length * PIPELINE);
  }
}

function batchOf(request: (at: number) => readonly string[]): Uint8Array {
  const encoded = new OutputBuffer();
  for (let at = 0; at < PIPELINE; at++) encodeRequest(encoded, request(at));
  return encoded.view().slice();
}

const key = (number: number): string => `key:${String(number).padStart(12, '0')}`;
const contenders = [new Contender(), new Contender()];
for (let from = 0; from < KEYS; from += PIPELINE) {
  const batch = batchOf((at) => ['SET', key(from + at), VALUE]);
  for (const contender of contenders) contender.send(batch);
}
const batches = Array.from({ length: BATCHES }, () =>
  batchOf(() => ['GET', key(Math.floor(Math.random() * KEYS))]),
);

interface Turns {
  readonly offUs: number;
  readonly onUs: number;
}

/** Gives microseconds an operation, round by round. */
function compete([without, looking]: readonly Contender[], count: number): Turns[] {
  for (const [contender, samples] of [
    [without, 0],
    [looking, NODE_SETTINGS.hotKeySamples],
  ] as const) {
    contender.node.settings.hotKeySamples = samples;
    contender.node.settingsChanged();
  }
  const length = requests / PIPELINE;
  return Array.from({ length: count }, (_, round) => {
    const start = (round * length) % (BATCHES - length);
    const own = batches.slice(start, start + length);
    if (round % 2 === 0) return { offUs: without.serve(own), onUs: looking.serve(own) };
    const onUs = looking.serve(own);
    return { offUs: without.serve(own), onUs };
  });
}

compete(contenders, rounds / 10);
const halves = [contenders, contenders.toReversed()].map((both) => compete(both, rounds / 2));
const [off, on] = [
  median(halves.flat().map(({ offUs }) => offUs)),
  median(halves.flat().map(({ onUs }) => onUs)),
];
// Two turns that follow each other are compared: the machine is the same for both.
const ratios = halves.map((half) => median(half.map(({ offUs, onUs }) => onUs / offUs)));
const ratio = Math.sqrt(ratios[0] * ratios[1]);
const row = (...cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
console.log(`${describeMachine()}\n`);
row('', 'off', 'on', 'on / off');
row('---', '--:', '--:', '--:');
row('CPU µs/op', off.toFixed(3), on.toFixed(3), ratio.toFixed(4));
row('op/s', (1e6 / off).toFixed(0), (1e6 / on).toFixed(0), (1 / ratio).toFixed(4));
