/**
 * A node process and a real `redis-server`, which are sent the same scripts. Redis has no script
 * timeout, so it is restarted after a script that does not finish.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { startCachectl, type Started } from '../harness/cachectl.ts';
import { startRedisServer, type RedisServer } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import type { ScriptOfCalls } from './script-calls.ts';

const SCRIPT_MS_MAX = 200;
/** How long a node may stay unresponsive, in its CPU time. */
const SILENT_MS_MAX = 50;
/** Redis is restarted after this time. */
const TIMEOUT_MS = 3000;

const ENDED = /^-ERR (the script (took longer|is nested|has used)|not enough memory)/;
const BROKEN = 'the script crashed the Lua interpreter';

/** Errors of `struct`, which checks the format and the data alternately. */
const FORMAT_ERROR =
  /integral size [^"]*|bad argument #\d to '\?' \((?:data string|invalid format)[^"]*/g;

/** Ignores which of two bad arguments is reported, the sign of NaN, and number formatting. */
function kindOf(reply: string): string {
  return reply
    .replace(/^\$\d+/, '')
    .replaceAll(/(bad argument) #\d( to [^(]*\(\w+ expected), got [^)]*/g, '$1$2')
    .replaceAll('-nan', 'nan')
    .replaceAll(/(?<=")-?[\d.]{17,}(?:e[-+]\d+)?(?=")/g, (digits) => `${Number(digits)}`)
    .replaceAll(FORMAT_ERROR, 'wrong format')
    .replaceAll(/(Unknown Redis command) '.*?'(?= called)/gs, '$1')
    .replaceAll(', "ignore_error_stats_update"=true', '')
    .replaceAll(
      'redis.set_repl() requires two arguments',
      'redis.set_repl() requires one argument',
    );
}

export class ScriptServers implements AsyncDisposable {
  readonly #node: Started;
  readonly #ours: WireClient;
  /** A second client, which must be served while scripts run. */
  readonly #other: WireClient;
  #server: RedisServer;
  #redis: WireClient;
  /** The node's longest turn since the last comparison. */
  #silentMs = 0;

  private constructor(
    node: Started,
    clients: readonly [WireClient, WireClient, WireClient],
    server: RedisServer,
  ) {
    this.#node = node;
    [this.#ours, this.#other, this.#redis] = clients;
    this.#server = server;
    node.process.stdout?.on('data', (lines: Buffer) => {
      const turnsMs = Array.from(String(lines).matchAll(/a turn took (\d+)/g), ([, ms]) =>
        Number(ms),
      );
      this.#silentMs = Math.max(this.#silentMs, ...turnsMs);
    });
  }

  static async start(): Promise<ScriptServers> {
    const flags = ['--log-level', 'error', '--script-timeout', `${SCRIPT_MS_MAX}ms`];
    const node = startCachectl(['node', 'start', '--listen', '127.0.0.1:0', ...flags], {
      NODE_OPTIONS: `--import ${new URL('turn-watch.ts', import.meta.url).href}`,
    });
    const [, nodePort] = await node.line(/ serves 127\.0\.0\.1:(\d+)/);
    const server = await startRedisServer();
    const clients = [nodePort, nodePort, server.port].map((port) => WireClient.to(Number(port)));
    const [ours, other, redis] = await Promise.all(clients);
    // The long turns of start-up and of loading the interpreter do not count.
    await ours.ask('EVAL', 'return 1', '0');
    node.process.kill('SIGUSR2');
    await node.line(/watching turns/);
    return new ScriptServers(node, [ours, other, redis], server);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of [this.#ours, this.#other, this.#redis])
      await client[Symbol.asyncDispose]();
    await this.#node[Symbol.asyncDispose]();
    await this.#server.stop();
  }

  /** Describes the failure; undefined if there is none. */
  async compare({ script, isEndless }: ScriptOfCalls): Promise<string | undefined> {
    const request = ['EVAL', script, '1', 'k'];
    await Promise.all([this.#ours, this.#redis].map((client) => client.ask('FLUSHALL')));
    const [ours, pong, theirs] = await Promise.all([
      this.#ours.ask(...request).then(String),
      this.#other.ask('PING').then(String),
      isEndless ? undefined : this.#askRedis(request),
    ]);
    const silentMs = this.#silentMs;
    this.#silentMs = 0;
    if (pong !== '+PONG\r\n') return `the node has ended: ${(await this.#node.ended()).stderr}`;
    if (silentMs > SILENT_MS_MAX) return `the node was silent for ${silentMs} ms`;
    if (ours.includes(BROKEN)) return `ours:  ${ours}`;
    if (theirs === undefined || ENDED.test(ours) || kindOf(ours) === kindOf(theirs))
      return undefined;
    return `redis: ${theirs}\nours:  ${ours}`;
  }

  /** Returns undefined if Redis hangs or has crashed. */
  async #askRedis(request: readonly string[]): Promise<string | undefined> {
    const asked = this.#redis.ask(...request).then(String);
    const reply = await Promise.race([asked, sleep(TIMEOUT_MS, undefined, { ref: false })]);
    if (reply !== undefined && reply !== '(closed)') return reply;
    await this.#server.stop();
    this.#server = await startRedisServer();
    this.#redis = await WireClient.to(this.#server.port);
    return undefined;
  }
}

export async function checkScripts(
  servers: ScriptServers,
  scripts: fc.Arbitrary<ScriptOfCalls>,
  parameters: { numRuns: number; seed?: number; path?: string },
): Promise<void> {
  const property = fc.asyncProperty(scripts, async (given) => {
    const found = await servers.compare(given);
    if (found !== undefined) throw new Error(found);
  });
  await fc.assert(property, { ...parameters, includeErrorInReport: true });
}
