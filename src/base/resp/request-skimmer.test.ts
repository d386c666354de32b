import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { REQUEST, RequestParser } from './request-parser.ts';
import { RequestSkimmer } from './request-skimmer.ts';
import { latin1, multibulk } from './test-support.ts';

const argument = fc.string({ unit: 'binary-ascii', maxLength: 1200 });
const requests = fc.array(fc.array(argument, { minLength: 1, maxLength: 24 }), { maxLength: 6 });

describe('a request skimmer', () => {
  it('finds the requests and keys that a parser finds', () => {
    fc.assert(
      fc.property(requests, fc.nat(8), (sent, spareBytes) => {
        const stream = latin1(
          sent.map((args) => multibulk(...args)).join('') + '*'.repeat(spareBytes),
        );
        const end = stream.length - spareBytes;
        const skimmer = new RequestSkimmer();
        const parser = new RequestParser();
        let at = 0;
        for (const args of sent) {
          expect(parser.parse(stream, at, end)).toBe(REQUEST);
          expect(skimmer.next(stream, at, end)).toBe(parser.position);
          expect(skimmer.keyStart).toBe(args.length === 1 ? -1 : parser.starts[1]);
          if (args.length > 1) expect(skimmer.keyLength).toBe(args[1].length);
          at = parser.position;
        }
        expect(skimmer.next(stream, at, end)).toBe(-1);
      }),
    );
  });

  it.each(['EVAL', 'evalsha', 'EVAL_RO', 'Fcall'])('finds the first key of %s', (name) => {
    const stream = latin1(multibulk(name, 'script', '2', 'first', 'second'));
    const skimmer = new RequestSkimmer();
    expect(skimmer.next(stream, 0, stream.length)).toBe(stream.length);
    const key = stream.subarray(skimmer.keyStart, skimmer.keyStart + skimmer.keyLength);
    expect(Buffer.from(key).toString()).toBe('first');
  });

  it('finds the further keys of MGET, and of no other command', () => {
    const stream = latin1(multibulk('mGet', 'a', 'bb', 'ccc') + multibulk('MSET', 'a', 'bb'));
    const skimmer = new RequestSkimmer();
    const next = skimmer.next(stream, 0, stream.length);
    const text = Buffer.from(stream).toString();
    expect([...skimmer.moreKeys.subarray(0, 2 * skimmer.moreKeyCount)]).toEqual([
      text.indexOf('bb'),
      2,
      text.indexOf('ccc'),
      3,
    ]);
    skimmer.next(stream, next, stream.length);
    expect(skimmer.moreKeyCount).toBe(0);
  });

  it('advances or stops on arbitrary bytes, and stays in bounds', () => {
    const byte = fc.constantFrom(...Buffer.from('*$\r\n0123459-:a'), 0, 255);
    const piece = fc.oneof(
      fc.constantFrom(
        '*2\r\n',
        '$3\r\nGET\r\n',
        '$1\r\nk\r\n',
        '$99999999999999999999\r\n',
        '$-5\r\n',
      ),
      byte.map((one) => String.fromCharCode(one)),
    );
    fc.assert(
      fc.property(fc.array(piece), fc.nat(5), (pieces, cut) => {
        const bytes = Buffer.from(pieces.join(''), 'latin1');
        const end = Math.max(0, bytes.length - cut);
        const skimmer = new RequestSkimmer();
        let at = 0;
        while (at !== -1) {
          const next = skimmer.next(bytes, at, end);
          expect(next === -1 || (next > at && next <= end)).toBe(true);
          if (next !== -1 && skimmer.keyStart !== -1) {
            expect(skimmer.keyStart + skimmer.keyLength).toBeLessThanOrEqual(end);
          }
          at = next;
        }
      }),
    );
  });
});
