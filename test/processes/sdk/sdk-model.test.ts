/**
 * The SDK and each adapter against a model, on a full node with the default policy. Two instances
 * of an application read, change and invalidate items, while keys are evicted and the cache fails.
 *
 * A miss is always allowed. A read must return its own item, in a version that is no older than
 * the last invalidation before it: any that succeeded, or one that its own instance attempted.
 */
import assert from 'node:assert/strict';
import { setImmediate as tick, setTimeout as sleep } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { startLocalNode } from '../../../src/memory/local-node.ts';
import { clientRuntime } from '../../../src/base/runtime/node/client.ts';
import { crypto } from '../../../src/base/runtime/node/crypto.ts';
import { createDisk } from '../../../src/base/runtime/node/disk.ts';
import { idleTimers } from '../../../src/base/runtime/node/idle-timers.ts';
import { Calls } from '../../../src/sdk/calls.ts';
import { CacheClient } from '../../../src/sdk/index.ts';
import { keysOf } from '../../../src/sdk/keys-of.ts';
import { readOptions } from '../../../src/sdk/options.ts';
import { until } from '../../harness/until.ts';
import { EFFORT } from '../../harness/effort.ts';
import { type Instance, ITEMS, SUBJECTS, type Subject } from '../../harness/sdk-subjects.ts';

const MEMORY_BYTES = 2 * 1024 ** 2;
const FILLER = 'x'.repeat(4000);
const FILLERS_PER_NODE = Math.ceil(MEMORY_BYTES / FILLER.length);
const TIMEOUT_MS = 60_000;

const below = (count: number) => fc.nat({ max: count - 1 });
const kind = <Kind extends string>(name: Kind) => fc.constant(name);
/** Most steps concern one item, so that they interact. */
const who = { instance: below(2), item: fc.oneof(fc.constant(0), fc.constant(0), below(ITEMS)) };
const steps = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: kind('read'), ...who }) },
  { weight: 2, arbitrary: fc.record({ kind: kind('read slowly'), ...who }) },
  { weight: 2, arbitrary: fc.record({ kind: kind('finish a load'), index: below(3) }) },
  { weight: 4, arbitrary: fc.record({ kind: kind('change'), ...who, way: below(4) }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('write other keys') }) },
  { weight: 3, arbitrary: fc.record({ kind: kind('evict'), mask: below(2 ** 16) }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('outage'), steps: below(4) }) },
);
type Step = typeof steps extends fc.Arbitrary<infer One> ? One : never;

/** A real node in this process, which is filled until it evicts. */
class FullNode {
  readonly #local = startLocalNode(
    {
      ...{ clock: clientRuntime.clock, random: clientRuntime.random, timers: idleTimers },
      ...{ disk: createDisk('.'), crypto, processor: { usedUs: () => 0 } },
    },
    { settings: { memoryBytes: MEMORY_BYTES } },
  );
  readonly network = this.#local.network;
  readonly #runtime = { ...clientRuntime, network: this.network };
  readonly #options = { seeds: ['memory:7400'], timeout: TIMEOUT_MS };
  #written = 0;

  connect(hasNearCache = false): Promise<CacheClient> {
    const near = hasNearCache ? { near: { maxBytes: '1mb' } } : {};
    return CacheClient.connect(this.#runtime, { ...this.#options, ...near }, true);
  }

  async writeOtherKeys(count: number): Promise<void> {
    await using cache = await this.connect();
    const keys = Array.from({ length: count }, () => `other:${this.#written++}`);
    await cache.setMany(keys.map((key) => [key, FILLER] as const));
  }

  async keys(): Promise<Buffer[]> {
    const listener = { onRegained() {}, onPush() {}, onLate() {} };
    const calls = new Calls(this.#runtime, readOptions(this.#options), listener);
    await new Promise((resolve) => calls.router.open(resolve));
    const keys: Uint8Array[] = [];
    const [node] = calls.router.primaries;
    for await (const some of keysOf(calls.router, node, '', TIMEOUT_MS)) keys.push(...some);
    await calls.close();
    return keys.map((key) => Buffer.from(key)).toSorted((a, b) => a.compare(b));
  }

  /** Removes a subset of the subject's keys, as a policy might. */
  async evict(mask: number): Promise<void> {
    await using cache = await this.connect();
    const own = (await this.keys()).filter((key) => !String(key).startsWith('other:'));
    await cache.deleteMany(own.filter((_key, at) => (mask >> (at % 16)) % 2 === 1));
  }
}

class Run {
  hits = 0;
  readonly #versions = Array.from({ length: ITEMS }, () => 0);
  /** By instance and item: the oldest version that a read may return. */
  readonly #oldest = [[...this.#versions], [...this.#versions]];
  readonly #reads: Array<Promise<void>> = [];
  readonly #slowLoads: Array<() => void> = [];
  readonly #node: FullNode;
  readonly #subject: Subject;
  readonly #caches: readonly CacheClient[];
  readonly #instances: readonly Instance[];
  #outageSteps: number | undefined;

  constructor(node: FullNode, subject: Subject, caches: CacheClient[], instances: Instance[]) {
    this.#node = node;
    this.#subject = subject;
    this.#caches = caches;
    this.#instances = instances;
  }

  async perform(step: Step): Promise<void> {
    if (this.#outageSteps !== undefined && this.#outageSteps-- === 0) await this.#restore();
    const isUp = this.#outageSteps === undefined;
    switch (step.kind) {
      case 'read':
      case 'read slowly':
        this.#read(step.instance, step.item, step.kind === 'read slowly');
        break;
      case 'finish a load':
        this.#slowLoads.splice(step.index % this.#slowLoads.length, 1)[0]?.();
        break;
      case 'change':
        await this.#change(step.instance, step.item, step.way);
        break;
      case 'write other keys':
        if (isUp) await this.#node.writeOtherKeys(FILLERS_PER_NODE / 4);
        break;
      case 'evict':
        if (isUp) await this.#node.evict(step.mask);
        break;
      case 'outage':
        this.#node.network.cut(true);
        this.#outageSteps = step.steps;
        break;
    }
    await this.#settle();
  }

  /** Every instance reads every item, and failed invalidations reach the other instance. */
  async finish(): Promise<void> {
    await this.#restore();
    await this.#finishLoads();
    for (const [item, version] of this.#versions.entries()) {
      const current = `${item}@${version}`;
      await until(`${current} is read`, async () => {
        const reads = this.#instances.map((instance) => instance.read(item, async () => current));
        return (await Promise.all(reads)).every((value) => value === current);
      });
    }
  }

  #read(instance: number, item: number, isSlow: boolean): void {
    const oldest = this.#oldest[instance][item];
    let isHit = true;
    const load = async (): Promise<string> => {
      isHit = false;
      const value = `${item}@${this.#versions[item]}`;
      if (isSlow) await new Promise<void>((resolve) => this.#slowLoads.push(resolve));
      return value;
    };
    const reading = this.#instances[instance].read(item, load).then((value) => {
      const [owner, version] = value.split('@').map(Number);
      assert.equal(owner, item, `a read of item ${item} returned ${value}`);
      assert.ok(version >= oldest, `${value} was returned after version ${oldest} invalidated it`);
      if (isHit) this.hits++;
    });
    // `#finishLoads` reports it.
    reading.catch(() => {});
    this.#reads.push(reading);
  }

  async #change(instance: number, item: number, way: number): Promise<void> {
    if (this.#subject.isUnfenced === true) await this.#finishLoads();
    const version = ++this.#versions[item];
    try {
      await this.#instances[instance].invalidate(item, way);
      for (const oldest of this.#oldest) oldest[item] = version;
    } catch (error) {
      if (this.#outageSteps === undefined) throw error;
      this.#oldest[instance][item] = version;
    }
  }

  /** Lets messages arrive. Reads that wait for a slow load stay in progress. */
  async #settle(): Promise<void> {
    for (let turn = 0; turn < 100; turn++) await tick();
  }

  async #finishLoads(): Promise<void> {
    const all = Promise.all(this.#reads).then(() => true);
    do for (const finish of this.#slowLoads.splice(0)) finish();
    while (!(await Promise.race([all, sleep(1, false)])));
  }

  async #restore(): Promise<void> {
    this.#outageSteps = undefined;
    this.#node.network.cut(false);
    for (const cache of this.#caches) {
      await until('it has reconnected', () => cache.ttl('none'));
    }
  }
}

test.concurrent.each(SUBJECTS)('$name returns no stale or foreign value', async (subject) => {
  const node = new FullNode();
  let hits = 0;
  const history = fc.array(steps, { minLength: 30, maxLength: 60 });
  const property = fc.asyncProperty(history, fc.boolean(), async (all, hasNearCache) => {
    node.network.cut(false);
    await node.evict(2 ** 16 - 1);
    await node.writeOtherKeys(FILLERS_PER_NODE);
    assert.ok((await node.keys()).length < FILLERS_PER_NODE, 'the node has evicted keys');
    await using first = await node.connect(hasNearCache);
    await using second = await node.connect(hasNearCache);
    const instances = [await subject.start(first), await subject.start(second)];
    const run = new Run(node, subject, [first, second], instances);
    for (const step of all) await run.perform(step);
    await run.finish();
    hits += run.hits;
  });
  const numRuns = 12 * EFFORT;
  await fc.assert(property, { numRuns, endOnFailure: true });
  // A cache that always misses would satisfy the model.
  expect(hits).toBeGreaterThan(2 * numRuns);
});
