import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Arguments, requestOf, type RequestArguments } from './request.ts';

function wordsOf(request: RequestArguments): string[] {
  const args = new Arguments().load(request);
  return Array.from({ length: args.count }, (_, at) => args.text(at));
}

test('a packed copy outlasts its source and all later copies', () => {
  const words = fc.array(fc.string({ maxLength: 100, size: 'max' }), {
    minLength: 2,
    maxLength: 5,
  });
  fc.assert(
    fc.property(fc.array(words, { minLength: 100, maxLength: 200 }), (requests) => {
      const copies = requests.map((each) => {
        const request = requestOf(each);
        const copy = new Arguments().load(request).from(1).keepPacked();
        request.argumentBytes.fill(0);
        return copy;
      });
      expect(copies.map((copy) => copy && wordsOf(copy))).toEqual(
        requests.map((each) => each.slice(1)),
      );
    }),
  );
});
