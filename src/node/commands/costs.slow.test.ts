/**
 * What each command of the table costs on large values, directly and in a transaction or script: the
 * work that it does in one event loop turn, during which other tenants wait, and the working memory
 * that it reserves. Work is counted as elements that are visited, and as names that are hashed.
 */
import { expect, onTestFinished, test } from 'vitest';
import {
  COST_WAYS,
  costCases,
  loadRequests,
  manyKeysCases,
  manyKeysOf,
  resetRequests,
  smallValueRequests,
  type Words,
} from '../../../test/conformance/costs.ts';
import { IS_ALL, sampled } from '../../../test/harness/effort.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const SIZE = 6000;
/** A command may do this much in one turn, or half of all its work. */
const VISITS_A_TURN_MAX = SIZE * 0.55;
const LIMITED_BYTES_MAX = 320 * 1024;
/** At this cost per clock read, a step ends after two units of work, and a slice after two steps. */
const TICK_US = 1000;

/** `RENAME` visits a value only up to 64 KiB. A transaction estimates a result's size at once. */
const AT_ONCE = /^rename,|^([sz](inter|union|diff)store|bitop), \S+ many arguments, in a/;

class CostWorld extends NodeWorld {
  visitsMax = 0;
  visitsTotal = 0;
  readonly memory = this.cacheNode.workingMemory;
  #visits = 0;

  constructor() {
    super({ tickUs: TICK_US });
    const node = this.cacheNode;
    const beginBatch = node.beginBatch.bind(node);
    node.beginBatch = () => {
      this.#visits = 0;
      beginBatch();
    };
    const { hash, set, sortedSet, list, stream } = node.engine.collections;
    for (const cursor of [hash, set, sortedSet, list, stream]) this.#countCalls(cursor, 'read');
    this.#countCalls(list, 'insert');
    this.#countCalls(node.engine.hash, 'of');
  }

  /** Returns the last reply. */
  execute(requests: readonly Words[]): string {
    const { replies, received } = this.mainClient;
    this.visitsMax =
      this.visitsTotal =
      this.memory.bytesPeak =
      replies.length =
      received.length =
        0;
    this.send(...requests);
    for (let ms = 0; ms < 120_000 && replies.length < requests.length; ms += 2) this.run(2);
    return replies.length < requests.length ? 'no reply' : (replies.at(-1) ?? '');
  }

  /** Patches the class, because commands in steps get new cursors. */
  #countCalls(instance: object, method: string): void {
    const prototype = Object.getPrototypeOf(instance) as Record<
      string,
      (...args: unknown[]) => unknown
    >;
    const own = Object.getOwnPropertyDescriptor(prototype, method);
    const original = prototype[method];
    const count = (): void => {
      this.visitsTotal++;
      this.visitsMax = Math.max(this.visitsMax, ++this.#visits);
    };
    prototype[method] = function (...args) {
      count();
      return original.apply(this, args);
    };
    onTestFinished(() => {
      if (own === undefined) Reflect.deleteProperty(prototype, method);
      else Object.defineProperty(prototype, method, own);
    });
  }
}

test.each([...costCases(SIZE, SIZE)])(
  'the costs of commands on a large %s are bounded',
  (type, cases) => {
    const world = new CostWorld();
    world.execute([...loadRequests(type, SIZE)]);
    const excesses: string[] = [];
    let isChanged = true;
    let keysReset = 0;
    for (const [index, each] of cases.entries()) {
      for (const [way, requestsOf] of Object.entries(COST_WAYS)) {
        const isDirect = way === 'directly';
        if (!isDirect && !IS_ALL && index % 8 !== 0) continue;
        if (isChanged || each.keys.length > keysReset) {
          world.execute(resetRequests(each));
          keysReset = each.keys.length;
        }
        isChanged = each.isWrite;
        const reply = world.execute(requestsOf(each.words(), each.keys));
        const { visitsMax, visitsTotal, memory } = world;
        const report = (what: string): void => void excesses.push(`${each.title}, ${way}: ${what}`);
        if (
          /no reply|^OOM|failed in the server|wrong number|syntax|decode/.test(reply.slice(0, 80))
        )
          report(reply);
        if (memory.bytesUsed !== 0) report(`${memory.bytesUsed} bytes are still reserved`);
        if (each.shape === 'limited' && memory.bytesPeak > LIMITED_BYTES_MAX)
          report(`${memory.bytesPeak} bytes`);
        const isStalling = visitsMax > Math.max(VISITS_A_TURN_MAX, visitsTotal / 2);
        if (isStalling && !AT_ONCE.test(`${each.title}, ${way}`))
          report(`${visitsMax} of ${visitsTotal} visits in one turn`);
      }
    }
    expect(excesses).toEqual([]);
  },
);

test('the costs of commands on very many existing keys are bounded @all', () => {
  const world = new CostWorld();
  const keys = manyKeysOf(SIZE);
  const excesses: string[] = [];
  let loaded: string | undefined;
  for (const { title, type, isWrite, words } of manyKeysCases(keys)) {
    if (loaded !== type) world.execute([...smallValueRequests(type, keys)]);
    loaded = isWrite ? undefined : type;
    const reply = world.execute([words()]);
    const { visitsMax, visitsTotal, memory } = world;
    if (/no reply|^(-?ERR|OOM|CROSSSLOT|WRONGTYPE|NOGROUP)/.test(reply.slice(0, 80)))
      excesses.push(`${title}: ${reply}`);
    if (memory.bytesUsed !== 0) excesses.push(`${title}: memory is still reserved`);
    if (visitsMax > Math.max(VISITS_A_TURN_MAX, visitsTotal / 2))
      excesses.push(`${title}: ${visitsMax} of ${visitsTotal} visits in one turn`);
  }
  expect(excesses).toEqual([]);
});

/** Each is one and a half times the one before, so every size threshold lies between two of them. */
const COUNTS = [300, 450, 676, 1014, 1520, 2280, 3420, 5130];
const GROWING = new Set(['large count', 'many arguments']);

test.each(['string', 'hash', 'set', 'sorted-set', 'list', 'stream'])(
  'the work for each item of a request on a %s is continuous across the size thresholds',
  (type) => {
    const world = new CostWorld();
    world.execute([...loadRequests(type, 2 * SIZE)]);
    const sweeps = COUNTS.map((count) =>
      (costCases(2 * count, count).get(type) ?? []).filter(({ shape }) => GROWING.has(shape)),
    );
    const jumps = sampled([...sweeps[0].keys()], 5).flatMap((index) => {
      const costs = sweeps.map((cases, at) => {
        const each = cases[index];
        if (at === 0 || each.isWrite) world.execute(resetRequests(each));
        world.execute([each.words()]);
        return world.visitsTotal / COUNTS[at];
      });
      // A long request checks all its items before it runs them.
      const isContinuous = costs.every((cost, at) => at === 0 || cost <= 2 * costs[at - 1] + 1);
      return isContinuous ? [] : [`${sweeps[0][index].title}: ${costs.map(Math.round).join()}`];
    });
    expect(jumps).toEqual([]);
  },
);
