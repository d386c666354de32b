import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Engine } from './engine.ts';
import { PREFETCHED_MAX } from './prefetched-keys.ts';

const engine = new Engine({
  memoryBytes: 1024 ** 2,
  random: { uint32: () => 7, bytes: (count) => new Uint8Array(count) },
});
const { hash } = engine;
const domain = engine.addDomain(0, 'lru');
const range = fc.tuple(fc.nat(63), fc.nat(20));

function prefetchedIn(bytes: Uint8Array, ranges: ReadonlyArray<readonly [number, number]>) {
  const { prefetched } = engine;
  prefetched.begin(bytes);
  for (const [start, length] of ranges) prefetched.add(domain, start, length);
  return prefetched;
}

describe('prefetched keys', () => {
  it('return the correct hash in any lookup order', () => {
    fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 84, maxLength: 84 }),
        fc.array(range, { maxLength: PREFETCHED_MAX }),
        fc.array(range, { maxLength: 80 }),
        (bytes, reported, asked) => {
          const prefetched = prefetchedIn(bytes, reported);
          for (const [start, length] of [...reported, ...asked, ...reported]) {
            expect(prefetched.hashOf(bytes, start, length)).toBe(hash.of(bytes, start, length));
          }
        },
      ),
    );
  });

  it('reflect writes, removals and flushes made after the prefetch', () => {
    // Few distinct keys at many offsets, so a change at one affects lookups at others.
    const bytes = Uint8Array.from({ length: 84 }, (_, at) => (at % 5 === 0 ? 1 : 0));
    const spaces = [domain, engine.addDomain(1, 'lru')];
    const key = fc.record({
      start: fc.nat(20),
      length: fc.integer({ min: 1, max: 3 }),
      space: fc.constantFrom(0, 0, 1),
    });
    const change = fc.record({
      key,
      what: fc.constantFrom('none', 'none', 'set', 'grow', 'remove', 'flush'),
    });
    // A client may switch tenants in between, so the lookup and prefetch domains can differ.
    const reported = fc.array(fc.record({ key, asked: fc.constantFrom(undefined, 0, 1), change }), {
      maxLength: PREFETCHED_MAX,
    });
    fc.assert(
      fc.property(fc.array(key, { maxLength: 20 }), reported, (first, then) => {
        const model = new Map<string, number>();
        const nameOf = ({ start, length, space }: (typeof first)[number]) =>
          `${space} ${String(bytes.subarray(start, start + length))}`;
        const set = (of: (typeof first)[number], valueLength: number) => {
          engine.set(spaces[of.space], bytes, of.start, of.length, bytes, 0, valueLength, 0);
          model.set(nameOf(of), valueLength);
        };
        for (const space of spaces) engine.flush(space);
        for (const of of first) set(of, 8);
        const { prefetched } = engine;
        prefetched.begin(bytes);
        for (const { key: of } of then) prefetched.add(spaces[of.space], of.start, of.length);
        prefetched.lookUp();
        for (const { key: toldOf, asked, change: made } of then) {
          const of = { ...toldOf, space: asked ?? toldOf.space };
          const found = engine.find(spaces[of.space], bytes, of.start, of.length);
          const valueLength = found === 0 ? undefined : engine.arena.valueLength(found);
          expect(valueLength).toBe(model.get(nameOf(of)));
          const space = spaces[made.key.space];
          if (made.what === 'set') set(made.key, 8);
          if (made.what === 'grow') set(made.key, 40);
          if (made.what === 'remove') {
            const ref = engine.find(space, bytes, made.key.start, made.key.length);
            if (ref !== 0) engine.remove(space, ref);
            model.delete(nameOf(made.key));
          }
          if (made.what === 'flush') {
            engine.flush(space);
            for (const name of model.keys()) {
              if (name.startsWith(`${made.key.space} `)) model.delete(name);
            }
          }
        }
      }),
    );
  });

  it('do not reuse the records of an earlier prefetch', () => {
    const bytes = Uint8Array.from([1, 1, 1, 2, 2, 2]);
    engine.set(domain, bytes, 0, 3, bytes, 0, 3, 0);
    const { prefetched } = engine;
    prefetchedIn(bytes, [[0, 3]]).lookUp();
    expect(engine.find(domain, bytes, 0, 3)).not.toBe(0);
    prefetched.begin(bytes);
    prefetched.add(domain, 3, 3);
    expect(engine.find(domain, bytes, 3, 3)).toBe(0);
  });

  it('apply only to their own buffer, and only until they are forgotten', () => {
    const bytes = Uint8Array.from({ length: 64 }, (_, index) => index);
    const others = bytes.map((byte) => byte ^ 1);
    const prefetched = prefetchedIn(bytes, [[8, 16]]);
    expect(prefetched.hashOf(others, 8, 16)).toBe(hash.of(others, 8, 16));
    prefetched.forget();
    bytes.set(others);
    expect(prefetched.hashOf(bytes, 8, 16)).toBe(hash.of(bytes, 8, 16));
  });
});
