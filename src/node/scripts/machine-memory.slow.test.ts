import fc from 'fast-check';
import { expect, it } from 'vitest';
import { nodeOptions, SimWorld } from '../../../test/harness/simulated/world.ts';

const MIB = 1024 ** 2;
const FILL = "local t = {} for i = 1, ARGV[1] + 0 do t[i] = string.rep('x', 2^20 - i) end";
const WRITE = "redis.call('SET', 'k', ARGV[2])";
const ECHO = 'return ARGV[2]';

/** Each script, how many MiB it fills, and whether it returns. All but the last discard their machine. */
const SCRIPTS = [
  [`${FILL} ${ECHO}`, 40, true],
  [`${FILL} ${ECHO}`, 70, false],
  [`${WRITE} ${FILL} return redis.call('GET', 'k')`, 70, true],
  [ECHO, 0, true],
] as const;

/** Overwrites what is released, so that any later use shows. */
function startWorld(hasScriptTime = false) {
  const world = new SimWorld();
  const releasedTo = new Map<ArrayBuffer, number>();
  const release = (buffer: ArrayBuffer, from: number, to: number): void => {
    expect(from).toBe(releasedTo.get(buffer) ?? 0);
    expect(to - from).toBeLessThanOrEqual(8 * MIB);
    new Uint8Array(buffer).fill(0xff, from, to);
    releasedTo.set(buffer, to);
  };
  world.add('node', (runtime) => {
    world.runNode('node', { ...runtime, pages: { filled() {}, release } }, nodeOptions('node'), {
      hasScriptTime,
    });
  });
  world.run(10);
  return { world, releasedTo };
}

it('releases the memory of each discarded machine whole, in steps, and after its last use', () => {
  const turns = fc.tuple(fc.constantFrom(...SCRIPTS), fc.constantFrom(20, 1500));
  const aborted: [(typeof SCRIPTS)[number], 20] = [SCRIPTS[1], 20];
  fc.assert(
    fc.property(fc.array(turns, { minLength: 2, maxLength: 4 }), (all) => {
      const { world, releasedTo } = startWorld();
      const client = world.connect('node');
      world.run(10);
      for (const [at, [[script, mib, returns], waitMs]] of all.entries()) {
        const reply = client.asker(waitMs)('EVAL', script, '0', `${mib}`, `reply ${at}`);
        expect(reply).toContain(returns ? `reply ${at}` : 'memory');
      }
      world.run(1500);
      for (const [buffer, to] of releasedTo) expect(to).toBeGreaterThanOrEqual(buffer.byteLength);
      const large = all.filter(([[, mib]]) => mib > 0);
      expect(releasedTo.size).toBe(large.length);
    }),
    { numRuns: 4, examples: [[[aborted, aborted]]] },
  );
});

it('releases the machine at SCRIPT FLUSH, but not before its suspended script has ended', () => {
  const { world, releasedTo } = startWorld(true);
  const [client, other] = [world.connect('node'), world.connect('node')];
  world.run(10);
  client.ask(['EVAL', ECHO, '0', '0', 'reply'], ['SCRIPT', 'FLUSH']);
  expect(releasedTo.size).toBe(1);
  client.send(['EVAL', `for _ = 1, 2e6 do end ${ECHO}`, '0', '0', 'intact']);
  world.stepUntil(0.1, () => world.cacheNodes.get('node')?.suspensions.isUsed === true);
  expect(other.asker(200)('SCRIPT', 'FLUSH')).toBe('+OK\r\n');
  expect(releasedTo.size).toBe(1);
  expect(client.take(5000)).toContain('intact');
  expect(releasedTo.size).toBe(2);
});
