import fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonOf } from './arguments-key.ts';

test('different arguments have different keys, even if JSON cannot represent them', () => {
  const values = [
    ...[null, undefined, Number.NaN, Infinity, -Infinity, 0, '', 'undefined', {}, []],
    ...[new Set([1]), new Set([2]), new Set(['1']), new Map([['a', 1]]), new Map([['a', 2]])],
    ...[new Map([['a', new Set([1])]]), new Map([['a', new Set([2])]]), /a/, /b/, /a/i],
  ];
  for (const wrapped of [values, values.map((value) => [value]), values.map((v) => ({ a: [v] }))]) {
    expect(new Set(wrapped.map((value) => jsonOf([value]))).size).toBe(values.length);
  }
});

test('the key of JSON-serializable arguments is their JSON', () => {
  fc.assert(
    fc.property(fc.array(fc.jsonValue()), (args) => {
      // Parsing it back turns -0, which has a key of its own, into 0.
      const json = JSON.stringify(args);
      expect(jsonOf(JSON.parse(json) as unknown[])).toBe(json);
    }),
  );
  const mixed = [{ at: new Date(0), none: undefined }, 7, Buffer.from('a')];
  expect(jsonOf(mixed)).toBe(JSON.stringify(mixed));
  expect(() => jsonOf([1n])).toThrow(/to form a key/);
});

class User {
  readonly id: number;
  constructor(id: number) {
    this.id = id;
  }
}
class Team extends User {}
class Redacted extends User {
  toJSON(): string {
    return 'user';
  }
}
class Session {
  readonly kind = 'session';
  readonly #user: string;
  constructor(user: string) {
    this.#user = user;
  }
  user(): string {
    return this.#user;
  }
}

/** No two of these are the same argument, although JSON merges most of them with another. */
const LOOKALIKES: readonly unknown[] = [
  ...[0, -0, 1, '1', true, 'true', null, 'null', Number.NaN, '\uD800', '\uDC00', '\uFFFD'],
  ...[new Date(0), new Date(0).toISOString(), new Date(Number.NaN), new Date(1)],
  ...[new URL('http://a/'), 'http://a/', new URL('http://b/')],
  ...[new URLSearchParams('user=ada'), new URLSearchParams('user=bob'), [['user', 'ada']]],
  ...[new Headers({ user: 'ada' }), new Headers({ user: 'bob' }), new Map([['user', 'ada']])],
  ...[Buffer.of(1), Buffer.of(1).toJSON(), Uint8Array.of(1), Int8Array.of(1), { 0: 1 }, [1]],
  ...[Uint8Array.of(1).buffer, Uint8Array.of(2).buffer, Object.assign([1], { more: 1 })],
  ...[new User(1), new User(2), new Team(1), { id: 1 }, new Redacted(1), new Redacted(2), 'user'],
  ...[{}, { '\0kind': 'NaN' }, Object.create({ id: 1 }) as object, JSON.parse('{"__proto__":1}')],
];

test('different arguments never share a key, however they are nested', () => {
  const containers = fc.constantFrom<(value: unknown) => unknown>(
    (value) => [value],
    (value) => ({ value }),
    (value) => new Map([[1, value]]),
    (value) => new Set([[value]]),
    (value) => Object.assign(new User(1), { value }),
    (value) => ({ toJSON: () => value }),
  );
  const property = fc.property(fc.array(containers, { maxLength: 3 }), (nest) => {
    const keys = LOOKALIKES.flatMap((value) => {
      try {
        return [jsonOf([nest.reduce((inner, wrap) => wrap(inner), value)])];
      } catch {
        return [];
      }
    });
    // Only the object without own fields is rejected.
    expect(new Set(keys).size).toBe(LOOKALIKES.length - 1);
  });
  fc.assert(property);
});

test('an argument whose state cannot be read is refused', () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const hidden = Object.defineProperty({}, 'user', { value: 'ada' });
  const opaque = [
    ...[() => 1, Symbol('a'), 1n, circular, hidden, { [Symbol.for('gt')]: 1 }, new Session('ada')],
    ...[new Error('a'), Promise.resolve(1), new WeakMap(), new Blob(['a']), Object(1), Object('a')],
    ...[new Request('http://a/'), [1].values(), AbortSignal.abort()],
  ];
  for (const value of opaque.flatMap((one: unknown) => [one, { nested: [one] }])) {
    expect(() => jsonOf([value])).toThrow(expect.objectContaining({ code: 'ERR_CACHECTL_VALUE' }));
  }
});
