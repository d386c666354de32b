/**
 * Consistency of cache and source with write-behind, while processes and nodes are killed.
 *
 *     npm run bench -- write-behind [--minutes 10]
 *
 * Three processes write, half of the keys all of them, one after another. A journal each outlives them,
 * and writes wait for a replica of the cache. After each round the source has to have the last write of
 * each key within 20 seconds, and so do all readers. Who alone writes a key has to read its last write at any time.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';

const PROCESSES = 3;
const KEYS = 24;
const ROUND_MS = 10_000;
const FAILURES = 0.1;
const SETTLE_MS = 20_000;

const messageSchema = z.object({
  kind: z.string(),
  id: z.number().default(0),
  verb: z.string().optional(),
  key: z.string().default(''),
  value: z.number().optional(),
  error: z.string().optional(),
  writes: z.array(z.tuple([z.string(), z.number().nullish()])).default([]),
});
type Message = z.infer<typeof messageSchema>;
type Value = number | undefined;

const { values: flags } = parseArgs({ options: { minutes: { type: 'string', default: '10' } } });
const minutes = Number(flags.minutes);
if (!(minutes > 0)) {
  console.error('usage: npm run bench -- write-behind [--minutes N]');
  process.exit(2);
}

const source = new Map<string, Value>();
const counts = {
  writes: 0,
  reads: 0,
  processesKilled: 0,
  nodesKilled: 0,
  nodesFrozen: 0,
  failedSaves: 0,
};
const wrong: string[] = [];

/** Slow, and it fails now and then: sometimes after it has done what it was asked. */
async function answer({ verb, key, writes }: Message): Promise<{ value?: Value; error?: string }> {
  await sleep(Math.random() * 5);
  const hasFailed = Math.random() < FAILURES;
  if (verb === 'load') {
    const value = source.get(key);
    await sleep(Math.random() * 5);
    return hasFailed ? { error: 'the source has failed' } : { value };
  }
  if (!hasFailed || Math.random() < 0.3) {
    for (const [name, value] of writes) source.set(name, value ?? undefined);
  }
  if (hasFailed) counts.failedSaves++;
  await sleep(Math.random() * 5);
  return hasFailed ? { error: 'the source has failed' } : {};
}

class Service {
  readonly #args: readonly string[];
  readonly #orders = new Map<number, (message: Message | undefined) => void>();
  #child: ChildProcess | undefined;
  #nextId = 1;
  #life = 0;

  constructor(args: readonly string[]) {
    this.#args = args;
  }

  /** Changes with each start. */
  get life(): number {
    return this.#life;
  }

  async start(): Promise<void> {
    const child = fork(join(import.meta.dirname, 'support/write-behind-service.ts'), this.#args);
    this.#child = child;
    const ready = new Promise<void>((resolve) => {
      child.on('message', (given) => {
        const message = messageSchema.parse(given);
        if (message.kind === 'ready') resolve();
        if (message.kind === 'done') this.#end(message.id, message);
        if (message.kind !== 'question') return;
        void answer(message).then((said) => {
          // It may have been killed meanwhile.
          if (child.connected) child.send({ kind: 'source', id: message.id, ...said }, () => {});
        });
      });
    });
    await ready;
    this.#life++;
  }

  /** Undefined: the process has died before it was done. */
  ask(verb: string, key = '', value?: Value): Promise<Message | undefined> {
    const id = this.#nextId++;
    return new Promise((resolve) => {
      this.#orders.set(id, resolve);
      const onSent = (error?: Error | null): void => {
        if (error instanceof Error) this.#end(id, undefined);
      };
      if (this.#child?.connected === true) {
        this.#child.send({ kind: 'order', id, verb, key, value }, onSent);
      } else {
        this.#end(id, undefined);
      }
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
    for (const id of this.#orders.keys()) this.#end(id, undefined);
  }

  #end(id: number, message: Message | undefined): void {
    this.#orders.get(id)?.(message);
    this.#orders.delete(id);
  }
}

/** Uses one key until the round ends. */
async function useKey(
  key: string,
  untilMs: number,
  owner: Service | undefined,
): Promise<ReadonlySet<Value>> {
  // What the source may have: several where a process has died in the middle of a write.
  let allowed = new Set<Value>([undefined]);
  let writer: { readonly service: Service; readonly life: number } | undefined;
  while (Date.now() < untilMs) {
    const draw = Math.random();
    const any = services[Math.floor(Math.random() * PROCESSES)];
    const service = draw < 0.5 ? (owner ?? any) : any;
    const { life } = service;
    if (draw < 0.5) {
      const value = draw < 0.35 ? ++counts.writes : undefined;
      const done = await service.ask(value === undefined ? 'delete' : 'set', key, value);
      const isDone = done !== undefined && done.error === undefined;
      allowed = new Set(isDone ? [value] : [...allowed, value]);
      writer = isDone ? { service, life } : undefined;
    } else {
      counts.reads++;
      const found = await service.ask('get', key);
      const isOwn = owner === service && writer?.service === service && writer.life === life;
      if (isOwn && found !== undefined && found.error === undefined && !allowed.has(found.value)) {
        wrong.push(`${key}: its writer reads ${found.value}, and wrote ${[...allowed].join()}`);
      }
    }
    if (Math.random() < 0.3) await sleep(Math.random() * 20);
  }
  return allowed;
}

async function killSome(round: number): Promise<void> {
  await sleep(ROUND_MS * (0.2 + Math.random() * 0.3));
  const service = services[round % PROCESSES];
  await service.kill();
  counts.processesKilled++;
  await sleep(Math.random() * 500);
  await service.start();
  const node = cluster.nodes[round % cluster.nodes.length];
  if (round % 2 === 0) {
    cluster.freeze(node);
    counts.nodesFrozen++;
    // Shorter and longer than it takes to replace it.
    await sleep(Math.random() * 4_000);
    cluster.resume(node);
    // The others are to notice before the round is judged.
    await sleep(2_000);
    return;
  }
  await cluster.kill(node);
  counts.nodesKilled++;
  await sleep(3_000);
  await cluster.start(node);
}

/** What is wrong with a key now. */
async function faultOf(key: string, allowed: ReadonlySet<Value>): Promise<string | undefined> {
  for (const service of services) {
    const found = await service.ask('get', key);
    const saved = source.get(key);
    if (!allowed.has(saved)) return `${key}: the source has ${saved}, not ${[...allowed].join()}`;
    if (found?.error !== undefined) return `${key}: ${found.error}`;
    if (found?.value === saved) continue;
    const about = await service.ask('describe', key);
    return `${key}: read ${found?.value}, the source has ${saved}; ${about?.error}`;
  }
  return undefined;
}

/** What the cache could not be told while nodes were away it gets to know within seconds. */
async function check(key: string, allowed: ReadonlySet<Value>): Promise<void> {
  const untilMs = Date.now() + SETTLE_MS;
  let fault = await faultOf(key, allowed);
  while (fault !== undefined && Date.now() < untilMs) {
    await sleep(500);
    fault = await faultOf(key, allowed);
  }
  if (fault !== undefined) wrong.push(fault);
}

const directory = mkdtempSync(join(tmpdir(), 'cachectl-behind-'));
await using cluster = await ClusterProcesses.start({
  nodes: 3,
  replicas: 1,
  nodeFlags: ['--memory', '64mb'],
});
await cluster.cachectl('tenant', 'update', 'default', '--ack', 'replica');
const seeds = cluster.nodes.map(({ port }) => `${cluster.host}:${port}`).join();
const services = Array.from(
  { length: PROCESSES },
  (_, index) => new Service([seeds, join(directory, `${index}`)]),
);
await Promise.all(services.map((service) => service.start()));
const endMs = Date.now() + minutes * 60_000;
for (let round = 0; Date.now() < endMs; round++) {
  const untilMs = Date.now() + ROUND_MS;
  const killing = killSome(round);
  const keys = Array.from({ length: KEYS }, (_, index) => `${round}:${index}`);
  const outcomes = await Promise.all(
    keys.map((key, index) =>
      useKey(key, untilMs, index % 2 === 0 ? services[index % PROCESSES] : undefined),
    ),
  );
  await killing;
  await cluster.untilHealthy();
  await Promise.all(services.map((service) => service.ask('flush')));
  await Promise.all(keys.map((key, index) => check(key, outcomes[index])));
  process.stderr.write(`round ${round + 1}: ${wrong.length} wrong\n`);
  for (const words of wrong.slice(0, 5)) process.stderr.write(`  ${words}\n`);
}
for (const service of services) await service.kill();
rmSync(directory, { recursive: true });
console.log(
  Object.entries({ ...counts, wrong: wrong.length })
    .map((pair) => pair.join(' '))
    .join(', '),
);
process.exitCode = wrong.length === 0 ? 0 : 1;
