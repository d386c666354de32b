/** Commands that draw random keys, also just after nearly all keys have expired. */
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const COUNT = 8000;

function begin() {
  const world = new NodeWorld();
  const ask = world.mainClient.asker(100);
  const pairs = Array.from({ length: COUNT }, (_, at) => [`{t}${at}`, '1']).flat();
  expect(ask('MSETEX', `${COUNT}`, ...pairs, 'PX', '1000')).toBe(':1\r\n');
  ask('SET', 'live', '1');
  return { world, ask, engine: world.cacheNode.engine };
}

test.each(['INFO', 'RANDOMKEY'])('%s removes only a few of the expired keys', (name) => {
  const { world, ask, engine } = begin();
  // Active expiry is behind.
  engine.sweep.run = () => 0;
  world.run(1000);
  const reply = ask(name);
  expect(reply).toContain(name === 'INFO' ? 'db0:keys=' : 'live');
  expect(Number(ask('DBSIZE').slice(1))).toBeGreaterThanOrEqual(COUNT - 1000);
});

test('RANDOMKEY finds the one unexpired key while expiry is paused', () => {
  const { world, ask } = begin();
  ask('CLIENT', 'PAUSE', '60000', 'WRITE');
  world.run(1000);
  for (let left = 5; left > 0; left--) expect(ask('RANDOMKEY')).toBe('$4\r\nlive\r\n');
});

test('RANDOMKEY returns nil if only expired keys are stored', () => {
  const { world, ask } = begin();
  ask('DEL', 'live');
  ask('CLIENT', 'PAUSE', '60000', 'WRITE');
  world.run(1000);
  expect([ask('RANDOMKEY'), ask('DBSIZE')]).toEqual(['$-1\r\n', `:${COUNT}\r\n`]);
});

test('RANDOMKEY reaches all keys', () => {
  const [count, draws] = [600, 20_000];
  const { world, ask } = begin();
  ask('FLUSHALL');
  ask('MSET', ...Array.from({ length: count }, (_key, at) => [`{t}k${at}`, '1']).flat());
  const { replies } = world.connect('node', ...Array.from({ length: draws }, () => ['RANDOMKEY']));
  world.until(() => replies.length === draws);
  expect(new Set(replies).size).toBe(count);
});

test('RANDOMKEY varies when all its draws miss', () => {
  const { world, ask, engine } = begin();
  const { replies } = world.connect('node', ...Array.from({ length: 100 }, () => ['RANDOMKEY']));
  engine.drawRecord = () => 0;
  world.until(() => replies.length === 100);
  expect(new Set(replies).size).toBeGreaterThan(80);
  expect(ask('EXISTS', replies[0])).toBe(':1\r\n');
});

test('the fallback of RANDOMKEY stops soon after its first key', () => {
  const { ask, engine } = begin();
  engine.drawRecord = () => 0;
  const scan = vi.spyOn(engine, 'scan');
  expect(ask('RANDOMKEY')).toMatch(/^\$\d/);
  expect(scan.mock.calls.length).toBeLessThan(COUNT / 5);
});
