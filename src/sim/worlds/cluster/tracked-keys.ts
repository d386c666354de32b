/**
 * A stock client that keeps what it has read until it is told that it has changed: `CLIENT TRACKING` in
 * RESP3, one connection a node. It judges itself: no value is to be kept for longer after a newer one was
 * acknowledged than a node that was replaced may take to learn of it.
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
  /** All that there is to read now. */
  records(): readonly KeyRecord[];
}

const LOOK_MS = 20;
const RETRY_MS = 100;
/** A node looks ten times a second whether it still hears of everything; and messages take their time. */
const KEPT_US_MAX = LEASE_US_MAX + 300_000;

const isList = (reply: Reply): reply is Reply[] => Array.isArray(reply);

/** What is known by one connection: gone with it. */
class Line {
  readonly host: string;
  readonly kept = new Map<string, { readonly record: KeyRecord; readonly value: string }>();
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
    if (!isList(keys)) this.kept.clear();
    else for (const key of keys) this.kept.delete(replyText(key) ?? '');
  }
}

/** For a process of this name, where the scenario has clients track keys: those of the default tenant. */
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
  /** Who has answered for a key last. */
  readonly #hosts = new Map<string, string>();
  #next = 0;

  constructor(options: TrackedKeysOptions) {
    this.#options = options;
  }

  /** To be called in each life of its process. */
  run(runtime: Runtime): void {
    this.#lines.clear();
    for (const address of this.#options.nodes) this.#connect(runtime, address);
    this.#goOn(runtime);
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

  #goOn(runtime: Runtime): void {
    runtime.timers.after(LOOK_MS, () => {
      for (const { host, kept } of this.#lines.values()) {
        for (const { record, value } of kept.values()) this.#judge(host, record, value);
      }
      this.#readNext();
      this.#goOn(runtime);
    });
  }

  #readNext(): void {
    const records = this.#options.records();
    if (records.length === 0 || this.#lines.size === 0) return;
    this.#next += 1;
    const record = records[this.#next % records.length];
    const line = this.#lines.get(this.#hosts.get(record.key) ?? '') ?? [...this.#lines.values()][0];
    if (line.kept.has(record.key)) return;
    line.ask(readingOf(record.key, record.type), (reply) => {
      const value = valueIn(reply);
      if (reply instanceof ReplyError) {
        const { code, text } = reply;
        if (code === 'MOVED') this.#hosts.set(record.key, text.split(' ')[2].split(':')[0]);
      } else if (value !== undefined) {
        line.kept.set(record.key, { record, value });
        this.#options.simulation.reachable('cluster: a client keeps what it has read');
      }
    });
  }

  #judge(host: string, { key, writes }: KeyRecord, value: string): void {
    const { nowUs } = this.#options.simulation.queue;
    const at = writes.findIndex((write) => write.value === value);
    const newer = writes.slice(at + 1).find(({ returnedAtUs }) => returnedAtUs !== undefined);
    const keptUs = nowUs - (newer?.returnedAtUs ?? nowUs);
    if (keptUs <= KEPT_US_MAX) return;
    const sentence =
      `${this.#options.name} was not told by ${host} that ${key} has changed: ` +
      `it has kept '${value.slice(0, 20)}' for ${Math.round(keptUs / 1000)} ms too long`;
    throw new OracleViolation('told-of-changes', sentence);
  }
}
