/**
 * A client-side cache using `CLIENT TRACKING` in RESP3, with one connection per node. It checks
 * itself: once a newer value is acknowledged, the old one may stay cached only for as long as a
 * replaced primary can take to notice that it was replaced.
 */
import { readingOf, valueIn } from './key-commands.ts';
import {
  encodeRequest,
  PUSH,
  REPLY,
  ReplyError,
  ReplyParser,
  replyText,
  type Reply,
  isList,
} from '../../../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type Runtime,
} from '../../../base/runtime/index.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { DataClient, KeyRecord } from './client.ts';
import { nodeAddress } from './parts.ts';
import { isNode, LEASE_US_MAX, type ClusterScenario } from './scenario.ts';

interface TrackedKeysOptions {
  readonly simulation: Simulation;
  readonly name: string;
  readonly nodes: readonly Address[];
  readonly mode: 'default' | 'broadcast';
  /** The keys that can currently be read. */
  records(): readonly KeyRecord[];
}

const POLL_MS = 20;
const RETRY_MS = 100;
/** The slack covers the node's 100 ms check interval and message latency. */
const STALE_US_MAX = LEASE_US_MAX + 300_000;

/** A connection with its cached values, which are dropped when it closes. */
class Line {
  readonly host: string;
  readonly cached = new Map<string, { readonly record: KeyRecord; readonly value: string }>();
  readonly #parser = new ReplyParser();
  readonly #waiting: Array<(reply: Reply) => void> = [];
  readonly #connection: Connection;
  readonly #out = new OutputBuffer(1024);

  constructor(host: string, connection: Connection, onClose: () => void) {
    this.host = host;
    this.#connection = connection;
    connection.start({
      onData: (bytes, start, end) => this.#take(bytes, start, end),
      onDrain: () => {},
      onEnd: () => connection.destroy(),
      onClose,
    });
  }

  ask(args: readonly string[], done: (reply: Reply) => void): void {
    this.#waiting.push(done);
    encodeRequest(this.#out, args);
    this.#connection.send(this.#out);
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    this.#parser.push(bytes, start, end);
    for (;;) {
      const code = this.#parser.next();
      if (code === PUSH) this.#forget(this.#parser.reply);
      else if (code === REPLY) this.#waiting.shift()?.(this.#parser.reply);
      else return;
    }
  }

  #forget(push: Reply): void {
    if (!isList(push) || replyText(push[0]) !== 'invalidate') return;
    const [, keys] = push;
    if (!isList(keys)) this.cached.clear();
    else for (const key of keys) this.cached.delete(replyText(key) ?? '');
  }
}

/**
 * The tracking client of a process, if the scenario has tracking. It reads the default tenant's
 * keys.
 */
export function trackedKeysOf(
  simulation: Simulation,
  { options, peers }: ClusterScenario,
  name: string,
  clients: readonly DataClient[],
): TrackedKeys | undefined {
  const { tracking: mode } = options;
  if (mode === undefined) return undefined;
  const nodes = peers.filter((peer) => isNode(peer.name)).map((peer) => nodeAddress(peer.name));
  const keys = Array.from({ length: options.keys }, (_, key) => key);
  const records = (): KeyRecord[] =>
    clients
      .filter(({ account }) => account.number === 0)
      .flatMap((client) => keys.flatMap((key) => client.recordOf(key) ?? []));
  return new TrackedKeys({ simulation, name, nodes, mode, records });
}

export class TrackedKeys {
  readonly #options: TrackedKeysOptions;
  readonly #lines = new Map<string, Line>();
  /** The last known node for each key. */
  readonly #hosts = new Map<string, string>();
  #next = 0;

  constructor(options: TrackedKeysOptions) {
    this.#options = options;
  }

  /** Called on every start of the process. */
  run(runtime: Runtime): void {
    this.#lines.clear();
    for (const address of this.#options.nodes) this.#connect(runtime, address);
    this.#poll(runtime);
  }

  #connect(runtime: Runtime, address: Address): void {
    const again = (): void => {
      this.#lines.delete(address.host);
      runtime.timers.after(RETRY_MS, () => this.#connect(runtime, address));
    };
    runtime.network.connect(address, {
      onConnect: (connection) => {
        const line = new Line(address.host, connection, again);
        const mode = this.#options.mode === 'broadcast' ? ['BCAST'] : [];
        line.ask(['HELLO', '3'], () => {});
        line.ask(['CLIENT', 'TRACKING', 'ON', ...mode], (reply) => {
          if (reply instanceof ReplyError) connection.destroy();
          else this.#lines.set(address.host, line);
        });
      },
      onError: again,
    });
  }

  #poll(runtime: Runtime): void {
    runtime.timers.after(POLL_MS, () => {
      for (const { host, cached } of this.#lines.values()) {
        for (const { record, value } of cached.values()) this.#checkCached(host, record, value);
      }
      this.#readNext();
      this.#poll(runtime);
    });
  }

  #readNext(): void {
    const records = this.#options.records();
    if (records.length === 0 || this.#lines.size === 0) return;
    this.#next += 1;
    const record = records[this.#next % records.length];
    const line = this.#lines.get(this.#hosts.get(record.key) ?? '') ?? [...this.#lines.values()][0];
    if (line.cached.has(record.key)) return;
    line.ask(readingOf(record.key, record.type), (reply) => {
      const value = valueIn(reply);
      if (reply instanceof ReplyError) {
        const { code, text } = reply;
        if (code === 'MOVED') this.#hosts.set(record.key, text.split(' ')[2].split(':')[0]);
      } else if (value !== undefined) {
        line.cached.set(record.key, { record, value });
        this.#options.simulation.reachable('cluster: a client keeps what it has read');
      }
    });
  }

  #checkCached(host: string, { key, writes }: KeyRecord, value: string): void {
    const { nowUs } = this.#options.simulation.queue;
    const at = writes.findIndex((write) => write.value === value);
    const newer = writes.slice(at + 1).find(({ returnedAtUs }) => returnedAtUs !== undefined);
    const staleUs = nowUs - (newer?.returnedAtUs ?? nowUs);
    if (staleUs <= STALE_US_MAX) return;
    const sentence =
      `${this.#options.name} got no invalidation of ${key} from ${host}: ` +
      `it has kept '${value.slice(0, 20)}' for ${Math.round(staleUs / 1000)} ms too long`;
    throw new OracleViolation('told-of-changes', sentence);
  }
}
