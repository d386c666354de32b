/** A recording caller of the SDK's router, and scripted servers for it to call. */
import type { CachectlError } from '../model/index.ts';
import { REQUEST, RequestReader, type Reply } from '../base/resp/index.ts';
import { type Connection, OutputBuffer, type Runtime } from '../base/runtime/index.ts';
import { type CacheOptions, readOptions } from './options.ts';
import { Router } from './nodes/router.ts';

interface World {
  readonly runtime: Runtime;
  run(ms: number): void;
}

/** Settles with the result of `value` after a simulated delay, like a slow data source. */
export function answerAfter<T>(world: World, milliseconds: number, value: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    world.runtime.timers.after(milliseconds, () => {
      try {
        resolve(value());
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  });
}

/** The outcome of one call. */
export interface Outcome {
  readonly sinceUs: number;
  readonly deadlineUs: number;
  settledUs: number | undefined;
  /** How many times it was settled. */
  count: number;
  result: Reply | CachectlError | undefined;
}

export class Caller {
  readonly router: Router;
  readonly outcomes: Outcome[] = [];
  opened: CachectlError | 'open' | undefined;
  /** The events that the router has reported. */
  readonly told: string[] = [];
  readonly #world: World;

  constructor(world: World, options: Partial<CacheOptions> = {}, runtime = world.runtime) {
    this.#world = world;
    const settings = readOptions({ seeds: ['node:7400'], ...options });
    this.router = new Router(runtime, settings, {
      onLost: (node) => this.told.push(`lost ${node}`),
      onRegained: (node) => this.told.push(`regained ${node}`),
      onMapChanged: () => this.told.push('map'),
      onPush: () => this.told.push('push'),
      onLate: () => this.told.push('late'),
    });
    this.router.open((error) => {
      if (this.opened !== undefined) throw new Error('it was opened twice');
      this.opened = error ?? 'open';
    });
  }

  call(args: readonly string[], timeoutMs = 250): Outcome {
    const sinceUs = this.#nowUs();
    const outcome: Outcome = {
      sinceUs,
      deadlineUs: sinceUs + timeoutMs * 1000,
      settledUs: undefined,
      count: 0,
      result: undefined,
    };
    this.outcomes.push(outcome);
    const settle = (result: Reply | CachectlError): void => {
      outcome.count++;
      outcome.settledUs = this.#nowUs();
      outcome.result = result;
    };
    this.router.call(args[1], args, timeoutMs, settle, settle);
    return outcome;
  }

  /** Makes a call, and returns its result after `waitMs`. Undefined: it is still in flight. */
  resultAfter(waitMs: number, args: readonly string[]): Outcome['result'] {
    const outcome = this.call(args);
    this.#world.run(waitMs);
    return outcome.result;
  }

  #nowUs(): number {
    return this.#world.runtime.clock.monotonicUs();
  }
}

/** Wraps a runtime to count the timers that have neither fired nor been cancelled. */
export function countTimers(runtime: Runtime): { runtime: Runtime; running: () => number } {
  const timers = new Set<object>();
  const after: Runtime['timers']['after'] = (delayMs, callback) => {
    const timer = runtime.timers.after(delayMs, () => {
      timers.delete(timer);
      callback();
    });
    timers.add(timer);
    return {
      cancel: () => {
        timers.delete(timer);
        timer.cancel();
      },
    };
  };
  return {
    runtime: { ...runtime, timers: { after, defer: (callback) => runtime.timers.defer(callback) } },
    running: () => timers.size,
  };
}

export function codeOf(outcome: Outcome): string | undefined {
  return outcome.result instanceof Error && 'code' in outcome.result
    ? outcome.result.code
    : undefined;
}

export interface Script {
  readonly program: (runtime: Runtime) => void;
  readonly seen: {
    /** Totals of input chunks, requests and accepted connections, over all ports. */
    pieces: number;
    requests: number;
    connections: number;
    /** The open connections, by port. */
    readonly open: Map<number, Set<Connection>>;
  };
}

/** A server that replies to each request with the raw RESP from `answer`, after `delayMs`. */
export function scripted(
  answer: (args: readonly string[], port: number) => string,
  { ports = [7400], delayMs = (_port: number): number => 0 } = {},
): Script {
  const seen: Script['seen'] = { pieces: 0, connections: 0, requests: 0, open: new Map() };
  const serve = (runtime: Runtime, port: number): void => {
    const open = new Set<Connection>();
    seen.open.set(port, open);
    const onConnection = (connection: Connection): void => {
      seen.connections++;
      open.add(connection);
      const reader = new RequestReader();
      connection.start({
        onData(bytes, start, end) {
          seen.pieces++;
          reader.push(bytes, start, end);
          while (reader.next() === REQUEST) {
            seen.requests++;
            const reply = answer(argumentsOf(reader), port);
            const takesMs = delayMs(port);
            if (takesMs === 0) send(connection, reply);
            else runtime.timers.after(takesMs, () => send(connection, reply));
          }
          reader.finish();
        },
        onDrain() {},
        onEnd: () => connection.close(),
        onClose: () => open.delete(connection),
      });
    };
    const onError = (error: Error): void => {
      throw error;
    };
    runtime.network.listen({ host: 'node', port }, { onListening() {}, onConnection, onError });
  };
  const program = (runtime: Runtime): void => {
    for (const port of ports) serve(runtime, port);
  };
  return { seen, program };
}

function argumentsOf({ request }: RequestReader): string[] {
  const { argumentBytes, argumentCount, starts, ends } = request;
  return Array.from({ length: argumentCount }, (_, index) =>
    Buffer.from(argumentBytes.subarray(starts[index], ends[index])).toString(),
  );
}

function send(connection: Connection, text: string): void {
  const output = new OutputBuffer();
  output.append(Buffer.from(text));
  connection.send(output);
}

/** A `CLUSTER SLOTS` reply in which ports of `node` serve these ranges. */
export function slotsAt(
  ...ranges: ReadonlyArray<readonly [first: number, last: number, port: number]>
): string {
  const texts = ranges.map(
    ([first, last, port]) => `*3\r\n:${first}\r\n:${last}\r\n*2\r\n$4\r\nnode\r\n:${port}\r\n`,
  );
  return `*${ranges.length}\r\n${texts.join('')}`;
}

export function allSlotsAt(port: number): string {
  return slotsAt([0, 16_383, port]);
}

/** A `CLUSTER SLOTS` reply with the primary at port 7400, and replicas in separate zones. */
export function withCopies(...ports: readonly number[]): string {
  const copies = ports.map(
    (port) =>
      `*4\r\n$4\r\nnode\r\n:${port}\r\n$2\r\nid\r\n*2\r\n$17\r\navailability-zone\r\n$5\r\nz${port}\r\n`,
  );
  const primary = '*2\r\n$4\r\nnode\r\n:7400\r\n';
  return `*1\r\n*${3 + ports.length}\r\n:0\r\n:16383\r\n${primary}${copies.join('')}`;
}

export function answering(reply: string): (args: readonly string[]) => string {
  return ([name]) => (name === 'CLUSTER' ? allSlotsAt(7400) : reply);
}
