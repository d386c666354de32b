import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connectionsFor, fitToMachine, memoryFault } from './machine-fit.ts';

const MIB = 1024 ** 2;

test('the default memory fits on any machine that can run a node', () => {
  fc.assert(
    fc.property(fc.integer({ min: 110, max: 100_000 }), (allowedMib) => {
      const { memory = 0 } = fitToMachine({}, allowedMib * MIB);
      expect(memoryFault(memory, allowedMib * MIB)).toBeUndefined();
    }),
  );
  const roomy = { memory: 256 * MIB, 'max-unread': 256 * MIB, 'max-input': 256 * MIB };
  expect(fitToMachine({}, 8192 * MIB)).toEqual(roomy);
  const tight = { memory: 46 * MIB, 'max-unread': 32 * MIB, 'max-input': 32 * MIB };
  expect(fitToMachine({}, 200 * MIB)).toEqual(tight);
});

test('explicit settings are not adjusted', () => {
  const given = { memory: 256 * MIB, 'max-unread': 5 * MIB, 'max-input': 7 * MIB };
  expect(fitToMachine(given, 200 * MIB)).toEqual(given);
});

test('too large a --memory is reported with what it needs and a value that fits', () => {
  const message = memoryFault(256 * MIB, 200 * MIB);
  expect(message).toContain('--memory 256mb needs up to 395mb');
  expect(message).toContain('the limit here is 200mb');
  expect(message).toMatch(/--memory 46mb$/);
});

test('the client limit reserves file descriptors, and is at least one', () => {
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 1_000_000 }), (files) => {
      const clients = connectionsFor(files);
      expect(clients).toBeGreaterThan(0);
      expect(clients).toBeLessThan(files);
    }),
  );
});
