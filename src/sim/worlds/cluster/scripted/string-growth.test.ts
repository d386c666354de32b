/** A full primary extends a large string. A replica of 0.2.0 needs room for both of its records. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { keysOf, MIB, roomy, VALUE } from '../../../../../test/harness/simulated/locked-memory.ts';
import { evalOf, FIRST, World } from '../../../../../test/harness/simulated/suspended-work.ts';

const LENGTH = 8 * MIB;
const WRITES = {
  APPEND: [['APPEND', FIRST, VALUE]],
  SETRANGE: [['SETRANGE', FIRST, `${LENGTH}`, VALUE]],
  SETBIT: [['SETBIT', FIRST, `${8 * (LENGTH + VALUE.length) - 1}`, '1']],
  BITFIELD: [['BITFIELD', FIRST, 'SET', 'u8', `#${LENGTH + VALUE.length - 1}`, '1']],
  'APPEND in MULTI': [['MULTI'], ['APPEND', FIRST, VALUE], ['EXEC']],
  'APPEND in a script': [evalOf(`redis.call('APPEND', KEYS[1], ('x'):rep(${VALUE.length}))`)],
};

describe.each([3, 4])('at feature version %i', (version) => {
  test.each(Object.entries(WRITES))('%s evicts what its replicas need', (_, requests) => {
    const world = new World(roomy);
    const writer = world.connect('slow');
    for (const key of keysOf(250)) world.ask(writer, ['SET', key, VALUE]);
    world.ask(writer, ['SETRANGE', FIRST, `${LENGTH - 1}`, 'x']);
    world.untilReplicated();
    const { cluster = assert.fail() } = world.node();
    const domain = cluster.tenants.numbered(1) ?? assert.fail();
    const { evicted } = domain;
    assert(evicted > 0);
    cluster.featureVersion = version;
    world.ask(writer, ...requests);
    expect(world.ask(writer, ['STRLEN', FIRST])).toBe(`${LENGTH + VALUE.length}`);
    expect((domain.evicted - evicted) * VALUE.length > LENGTH).toBe(version === 3);
    world.untilReplicated();
    world.expectReplicated();
  });
});
