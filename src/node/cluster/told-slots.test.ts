import { expect, test } from 'vitest';
import { asEpoch } from '../../model/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { idOf } from './test-support.ts';
import { writeOnce } from './told-slots.ts';
import { loneTopology, type Topology } from './topology.ts';

test('slots are written once for each form, and anew when anything of the map has changed', () => {
  const topology = loneTopology(idOf('a'), { host: 'a', port: 7400 });
  let written = 0;
  const told = (of: Topology, form = 'plain'): string => {
    const out = new OutputBuffer();
    writeOnce(of, form, out, (to) => to.append(Buffer.from(`<${++written}>`)));
    return Buffer.from(out.view()).toString();
  };
  expect([told(topology), told({ ...topology }), told(topology, 'other')]).toEqual([
    '<1>',
    '<1>',
    '<2>',
  ]);
  // That of a namespace with all keys in one shard.
  const home = { ...topology, map: { ...topology.map } };
  expect([told(home), told(topology)]).toEqual(['<3>', '<1>']);
  const later = { ...topology, map: { ...topology.map, epoch: asEpoch(2) } };
  expect(told(later)).toBe('<4>');
  expect(told({ ...later, nodes: new Map(later.nodes) })).toBe('<5>');
  expect(told({ ...later, replicas: new Map(later.replicas) })).toBe('<6>');
});
