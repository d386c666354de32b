import { expect, test } from 'vitest';
import { asEpoch } from '../../model/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { idOf } from '../cluster/test-support.ts';
import { writeOnce } from './encoded-slots.ts';
import { loneTopology, type Topology } from './topology.ts';

test('slots are encoded once per format, and again after any topology change', () => {
  const topology = loneTopology(idOf('a'), { host: 'a', port: 7400 });
  let written = 0;
  const encoded = (of: Topology, form = 'plain'): string => {
    const out = new OutputBuffer();
    writeOnce(of, form, out, (to) => to.append(Buffer.from(`<${++written}>`)));
    return Buffer.from(out.view()).toString();
  };
  expect([encoded(topology), encoded({ ...topology }), encoded(topology, 'other')]).toEqual([
    '<1>',
    '<1>',
    '<2>',
  ]);
  // The topology of a namespace with all its keys in one shard.
  const home = { ...topology, map: { ...topology.map } };
  expect([encoded(home), encoded(topology)]).toEqual(['<3>', '<1>']);
  const later = { ...topology, map: { ...topology.map, epoch: asEpoch(2) } };
  expect(encoded(later)).toBe('<4>');
  expect(encoded({ ...later, nodes: new Map(later.nodes) })).toBe('<5>');
  expect(encoded({ ...later, replicas: new Map(later.replicas) })).toBe('<6>');
});
