import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withConstantBindings } from './constant-bindings.ts';
import { withPlainFields } from './plain-fields.ts';

function outputOf(files: Iterable<readonly [string, string]>, ...flags: string[]): string {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'cachectl-optimize-'));
  for (const [name, code] of files) writeFileSync(join(folder.path, name), code);
  return execFileSync(process.execPath, [...flags, join(folder.path, 'main.mjs')], {
    encoding: 'utf8',
  });
}

test('private members of related and nested classes do not collide', () => {
  const code = `
    // µ and 😀 shift the positions of bytes.
    class Base {
      #own; #maybe; own; static #made = 0;
      constructor(own) { this.#own = own; this.own = '#own'; if (own > 5) this.#maybe = 1; Base.#made++; }
      #name() { return 'base'; }
      describe() {
        const outer = this;
        class Inner { #own = 'inner'; both = [this.#own, outer?.#name()]; }
        return [this.#own, this.own, this.#maybe, Base.#made, new Inner().both];
      }
    }
    class Derived extends Base {
      #own;
      constructor() { super(1); this.#own = 2; }
      get #name() { return 'derived'; }
      describe() { return [super.describe(), this.#own, this.#name]; }
    }
    console.log(new Derived().describe().join());`;
  const plain = withPlainFields(code);
  expect(outputOf([['main.mjs', plain]])).toBe('1,#own,,1,inner,base,2,derived\n');
  expect(plain).toMatch(/class Base \{\s+maybe\$Base = [^;]*;\s+static/);
});

test('fields keep their values, and a total that outgrows 2^31 keeps its shape', () => {
  const code = `
    class Counts {
      bytesRead = 0; #sinceUs = 0; small = 0; #step = 2; twice = this.#step * 2; unset; #given;
      constructor(given) { this.#given = given; }
      add(by) { this.bytesRead += by; this.#sinceUs += by; }
      all() { return [this.bytesRead, this.#sinceUs, this.twice, this.unset, this.#given].join(); }
    }
    const [idle, busy] = [new Counts('a'), new Counts('b')];
    busy.add(2 ** 31);
    const isSame = () => eval('%HaveSameMap(idle, busy)');
    const afterTotal = isSame();
    busy.small += 2 ** 31;
    console.log(afterTotal, isSame(), idle.all(), busy.all());`;
  expect(outputOf([['main.mjs', withPlainFields(code)]], '--allow-natives-syntax')).toBe(
    'true false 0,0,4,,a 2147483648,2147483648,4,,b\n',
  );
});

test('code that cannot be rewritten fails the build', () => {
  expect(() => withPlainFields('class A { #a; has = #a in this; }')).toThrow('not supported');
  expect(() => withPlainFields('new (class { #a; })()')).toThrow('needs a name');
});

test('constants are copied, while hoisting, names and live bindings are preserved', () => {
  const library = `
    const early = hoisted(3), unused = 0;
    function hoisted(n) { return n === 0 ? 1 : n * hoisted(n - 1); }
    async function* generator() {}
    var Kind = class { static of() { return new Kind(); } };
    let count = 0;
    function lazy() { ({ lazy } = { lazy: () => 'again' }); count++; return 'first'; }
    export { early, hoisted as a, hoisted as default, generator, Kind, count, lazy };`;
  const main = `
    import first, { early, a as b, generator, Kind, count, lazy } from './library.mjs';
    import { sep } from 'node:path/posix';
    console.log([early, b(4), first === b, generator.name, Kind.of().constructor.name, lazy(), lazy(), count, sep].join());`;
  const chunks = withConstantBindings(
    new Map(Object.entries({ 'main.mjs': main, 'library.mjs': library })),
  );
  expect(outputOf(chunks)).toBe('6,24,true,generator,Kind,first,again,1,/\n');
  expect(chunks.get('main.mjs')?.match(/(?<=const )\w+/g)).toEqual(['b', 'generator', 'Kind']);
});
