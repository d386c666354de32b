import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

/** A Redis 8.8 dump: four entries, one added with `IDMP`; two pending, one after `XNACK`. */
const STREAM =
  '1b011000000000000000010000000000000001c33b404711470000001900040100010101816102000102200a05000181' +
  '620204200a0001e0010a4017a0150ef4c30ff6bba201000009dfff028163202900ff0481000001a2bbf60fc400010100' +
  '000401016702010202000000000000000100000000000000010000000000000000010000000000000002000000000000' +
  '0001d70ff6bba201000001010163d70ff6bba2010000d70ff6bba2010000010000000000000002000000000000000101' +
  '0000000000000001000000000000000140644064010470726f6401036f6e6581000001a2bbf60fc40001000e00dc74d2' +
  'ecf09db21c';
const ARRAY = '1c0100000301780e00ad568e0397628e9c';

test("RESTORE keeps a Redis 8.8 stream's released entries, and rejects an array by name", () => {
  const ask = new NodeWorld().mainClient.asker(10);
  expect(ask('RESTORE', 's', '0', Buffer.from(STREAM, 'hex'))).toBe('+OK\r\n');
  expect(ask('XLEN', 's')).toBe(':4\r\n');
  expect(ask('XPENDING', 's', 'g')).toMatch(/^\*4\r\n:2\r\n\$3\r\n1-1\r\n\$3\r\n2-1\r\n/);
  expect(ask('XCLAIM', 's', 'g', 'other', '1000', '1-1', 'JUSTID')).toBe('*1\r\n$3\r\n1-1\r\n');
  expect(ask('RESTORE', 'a', '0', Buffer.from(ARRAY, 'hex'))).toContain('is a Redis array');
});
